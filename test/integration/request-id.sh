#!/usr/bin/env bash
# A write can be asked again with the same identity, at any node and after the leader's death: it is applied once, and
# every asking hears the same answer.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=1
LEAKS=1
cluster_init "$@"
cluster_start

mine=00112233445566778899aabbccddeeff
incr() { ctl_at "$1" --request-id "$mine:$2" incr visits; } # NAME NUMBER

say "at every node"
for name in "${NAMES[@]}"; do
    expect_out 1 incr "$name" 1
done
[[ $ERR == *'was applied before'* ]] || fail "a repetition said '$ERR'"
expect_out 2 incr n2 2

say "after the death of the leader"
leader=$(leader_of visits)
node_kill "$leader"
for name in "${NAMES[@]}"; do
    [[ $name != "$leader" ]] || continue
    expect_out 2 incr "$name" 2
    expect_out 1 incr "$name" 1
done
node_start "$leader"
cluster_wait_ready
expect_out 3 incr "$leader" 3
expect_out 3 ctl get visits

say "the writes of one run count on"
expect_out 3 ctl --request-id "$mine:3" incr visits
expect 0 ctl --request-id "$mine:10" <<<$'incr visits\nincr visits'
[[ $OUT == $'4\n5' ]] || fail "two in one run: $OUT"
expect_out 5 ctl --request-id "$mine:11" incr visits

expect 0 ctl <<<"incr visits --request-id $mine:11"$'\nincr visits\nget visits'
[[ $OUT == $'5\n6\n6' ]] || fail "an identity of one line: $OUT"

say "among commands that fail, an unknown outcome decides the exit code"
mkfifo "$DIR/commands"
ctl_at n1 -t 1s --keep-going <"$DIR/commands" >"$DIR/heard" 2>&1 &
run=$!
exec {commands}>"$DIR/commands"
echo 'put visits 0 --if-absent' >&"$commands"
wait_until 20 "the first failure" grep -q 'line 1 failed' "$DIR/heard"
for name in "${NAMES[@]}"; do node_signal STOP "$name"; done
echo 'incr other' >&"$commands"
exec {commands}>&-
code=0
wait "$run" || code=$?
for name in "${NAMES[@]}"; do node_signal CONT "$name"; done
[[ $code == 6 ]] || fail "it left with $code: $(<"$DIR/heard")"
cluster_wait_ready

say "what is no identity"
for bad in '' "$mine" "$mine:" "$mine:0" "$mine:x" "${mine#0}:1" "${mine}0:1" "${mine%f}g:1" ":1" \
    00000000000000000000000000000000:1; do
    expect 2 ctl --request-id "$bad" incr visits
done
