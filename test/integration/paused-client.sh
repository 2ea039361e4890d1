#!/usr/bin/env bash
# The time in which dkvctl itself stands still, after Ctrl-Z or while nobody reads what it prints, is no node's fault, and
# fails no request. All of them stand still together, for longer than their timeout.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=1
cluster_init "$@"
cluster_start

declare -A RUNS
begin() { # ARGS... of dkvctl
    "$BIN/dkvctl" -e "$ENDPOINTS" -t 4s "$@" 7<&- 8<&- &
    RUNS[$1]=$!
    OTHERS+=("$!")
}

has_socket() { [[ $(readlink "/proc/$1/fd/"* 2>/dev/null) == *socket:* ]]; } # PID

mkfifo "$DIR/values" "$DIR/complaints"
exec 7<>"$DIR/values" 8<>"$DIR/complaints"
wait_until 10 "the pipe to be full" fills_up "$DIR/complaints"

expect 0 ctl put long "$(printf '%0100000d' 0)"
begin get long long long >"$DIR/values"
wait_until 20 "the get to wait for its reader" waits_for_reader "$!"

printf 'before\tx\nno value\nbehind\tx\n' >"$DIR/lines"
begin import --keep-going --format tsv "$DIR/lines" >/dev/null 2>"$DIR/complaints"
wait_until 20 "the import to wait for its reader" waits_for_reader "$!"

# A transfer first asks for the status: its second request has what is left of the command's time.
kill -STOP "${PIDS[@]}"
for command in 'put suspended x' 'leader transfer 1'; do
    # shellcheck disable=SC2086  # words
    begin $command >/dev/null 2>>"$DIR/said"
    wait_until 20 "$command to connect" has_socket "$!"
    kill -STOP "$!"
done
kill -CONT "${PIDS[@]}"

sleep 4.5 # the fault, not a wait
kill -CONT "${RUNS[@]}"
cat <&7 >/dev/null &
OTHERS+=("$!")
cat <&8 >/dev/null &
OTHERS+=("$!")

for command in put leader get; do
    wait "${RUNS[$command]}" || fail "$command left with $?: $(<"$DIR/said")"
done
wait_until 20 "the import to end" process_is_gone "${RUNS[import]}"
expect_out 3 ctl exists before behind suspended
