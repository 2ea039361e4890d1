#!/usr/bin/env bash
# A lock has one holder at a time, in the order in which they came, also while its leader is killed; a holder that cannot keep
# it is told to end, one that died is succeeded, and a write with an old fencing token is refused.
source "$(dirname "$0")/../lib/cluster.sh"
LEAKS=1
cluster_init "$@"
cluster_start
cluster_wait_spread

lock='{x}lock' other=''
for shard in "${!KEY_OF[@]}"; do
    [[ $shard == "$(shard_of "$lock")" ]] || other=${KEY_OF[$shard]}
done

# Exit codes: the command's own, 126 and 127 as env(1), 4 busy, 2 usage.
expect 7 ctl lock "$lock" -- sh -c 'echo "$DKV_LOCK"; exit 7'
[[ $OUT == "$lock" ]] || fail "DKV_LOCK is '$OUT'"
expect_out 'one two' ctl -q lock "$lock" -- echo one two
expect 127 ctl lock "$lock" -- /nonexistent
expect 126 ctl lock "$lock" -- /dev/null
expect 2 ctl lock "$lock"
expect 2 ctl lock "$lock" --ttl 0s -- true

# Among commands a line each, its 3 is no missing key.
expect 3 ctl <<<"lock $lock -- sh -c 'exit 3'"$'\n''put never yes'
expect 3 ctl get never

# Under nohup a hangup ends neither the holder nor its command.
expect_out alive sh -c 'HOLDER=$$ exec nohup "$@"' - "$BIN/dkvctl" -e "$ENDPOINTS" -q lock "$lock" -- \
    sh -c 'kill -HUP $HOLDER $PPID $$; echo alive'

# A parent may leave SIGCHLD blocked or ignored; the end of the command is heard of all the same.
for left in --block-signal --ignore-signal=CHLD; do
    expect 7 timeout -s KILL 30 env "$left" "$BIN/dkvctl" -e "$ENDPOINTS" lock "$lock" -- sh -c 'exit 7'
done

# Each holder writes two lines; between them no other may.
hold() { # WHO
    for _ in {1..8}; do
        ctl -t 20s lock "$lock" --ttl 5s --wait 60s -- sh -c "echo begin $1 >>'$DIR/held'; sleep 0.1; echo end $1 >>'$DIR/held'"
    done
}
held() { (($(wc -l <"$DIR/held") >= $1)); }
touch "$DIR/held"
holders=()
for who in 1 2 3; do
    hold "$who" &
    holders+=("$!")
    OTHERS+=("$!")
done
wait_until 60 "holders" held 10
victim=$(leader_of "$lock")
node_kill "$victim"
say "killed $victim, which led the shard of the lock"
for pid in "${holders[@]}"; do
    wait "$pid" || fail "a holder failed with $?"
done
node_start "$victim"
awk '$1 == "begin" { if (who != "") bad = 1; who = $2 } $1 == "end" { if (who != $2) bad = 1; who = "" } END { exit bad }' \
    "$DIR/held" || fail "holders overlapped: $(tr '\n' ';' <"$DIR/held")"
[[ $(wc -l <"$DIR/held") == 48 ]] || fail "3 holders of 8 times each wrote $(wc -l <"$DIR/held") lines"
say "24 holders one after the other"

# Waiters are served in turn, also by another leader. One that gives up or is told to end leaves at once, one that dies is
# passed over, and a holder that is back at once stands last.
waiting_are() { expect 4 ctl lock "${2:-turns}" --wait 1ms -- true && [[ $ERR == *"waiting before this: $1" ]]; }
turn() { exec "$BIN/dkvctl" -e "$ENDPOINTS" -t 20s lock turns --wait 60s -- sh -c "echo $1 >>'$DIR/turns'; ${2:-}"; }
mkfifo "$DIR/go"
turn 0 "read -r _ <'$DIR/go'" &
waiters=("$!")
OTHERS+=("$!")
wait_until 20 "a holder" test -s "$DIR/turns"
for who in 1 2 3 4 5; do
    turn "$who" &
    waiters+=("$!")
    OTHERS+=("$!")
    wait_until 20 "$who waiters" waiting_are "$who"
    waiting_are "$who" || fail "one that gave up has kept its place"
done
"$BIN/dkvctl" -e "$ENDPOINTS" --session "$DIR/seen" lock turns --wait 60s -- true &
OTHERS+=("$!")
wait_until 20 "6 waiters" waiting_are 6
ends_at_sigterm "$!" "a waiter"
waiting_are 5 || fail "one that was told to end has kept its place"
[[ -s $DIR/seen ]] || fail "one that was told to end has not saved its session"
kill -9 "${waiters[2]}"
unset 'waiters[2]'
victim=$(leader_of turns)
node_kill "$victim"
echo 1<>"$DIR/go" # which does not wait for a holder that is gone
wait "${waiters[0]}" || fail "the first holder failed with $?"
turn again &
waiters[0]=$!
OTHERS+=("$!")
for pid in "${waiters[@]}"; do
    wait "$pid" || fail "a waiter failed with $?"
done
node_start "$victim"
[[ $(paste -s -d ' ' "$DIR/turns") == '0 1 3 4 5 again' ]] || fail "the turns were $(paste -s -d ' ' "$DIR/turns")"

# A signal that comes with the question for a free lock, or with its answer, runs no command and leaves the lock free. The
# first of each call is of the greeting.
if command -v strace >/dev/null; then
    for call in sendto recvfrom; do
        ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 expect 143 strace -o /dev/null -e "inject=$call:signal=TERM:when=2" \
            "$BIN/dkvctl" -e "$(client_of "$(leader_of free)")" lock free -- touch "$DIR/ran"
        [[ ! -e $DIR/ran ]] || fail "a command ran after a signal at $call"
        expect 0 ctl lock free --wait 0s -- true
    done
else
    say "NOT SHOWN: needs strace"
fi

# A command that is ended ends whole, before the lock is free. Its shell does not wait for the job, nor pass anything on.
cat >"$DIR/job" <<'EOF'
trap "$2" TERM
echo $$ >"$1"
while [ -e "$1" ]; do sleep 0.1; done
EOF
hold_with_job() { # WHAT-THE-JOB-DOES-AT-SIGTERM [FLAG...]; sets holder and job
    rm -f "$DIR/job.pid"
    "$BIN/dkvctl" -e "$ENDPOINTS" lock "$lock" "${@:2}" -- sh -c 'echo $DKV_FENCE >"$0"; setsid sh "$@"; exit 9' \
        "$DIR/fence" "$DIR/job" "$DIR/job.pid" "$1" &
    holder=$!
    OTHERS+=("$holder")
    wait_until 20 "a holder" test -s "$DIR/job.pid"
    job=$(<"$DIR/job.pid")
}
hold_with_job "touch '$DIR/job.told'"
kill "$holder"
wait_until 5 "SIGTERM for the job" test -e "$DIR/job.told"
expect 4 ctl lock "$lock" --wait 0s -- true
code=0
wait "$holder" || code=$?
[[ $code == 143 ]] || fail "a holder that was told to end left with $code"
process_is_gone "$job" || fail "the lock was given back while a job of its command went on"
expect 0 ctl lock "$lock" --wait 0s -- true

# What a command leaves that ends unasked is left alone; also if it has told its parent that it is ready, which the keeper
# hears before it hears of the end.
rm "$DIR/job.pid"
expect_out alive ctl -q lock "$lock" -- sh -c 'sh "$@" >&- 2>&- & kill -USR1 $PPID; echo alive' - "$DIR/job" "$DIR/job.pid" exit
wait_until 20 "a daemon" test -s "$DIR/job.pid"
kill "$(<"$DIR/job.pid")" || fail "the daemon of a command was ended"

# When nothing is left of a command, no other process is looked at: among thousands, that starved other holders.
if command -v strace >/dev/null; then
    looks_around() { # COMMAND, which ends by SIGTERM
        ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 expect 143 strace -f -o "$DIR/calls" \
            "$BIN/dkvctl" -e "$ENDPOINTS" lock "$lock" -- sh -c "$1"
        grep -qF "/proc/$$/stat" "$DIR/calls"
    }
    looks_around "sh '$DIR/job' '$DIR/job.pid' exit & kill \$\$" || fail "strace does not show how a job is looked for"
    ! looks_around 'kill $$' || fail "other processes were looked at, though the command had left nothing"
else
    say "NOT SHOWN: needs strace"
fi

# A holder that dies takes all that with it, and is succeeded when its lease is over.
mine=00112233445566778899aabbccddeeff
expect 0 ctl --request-id "$mine:1" lock "$lock" -- true
hold_with_job : --ttl 2s
expect 4 ctl lock "$lock" --wait 0s -- true
expect 4 ctl --request-id "$mine:1" lock "$lock" --wait 0s -- touch "$DIR/ran" # it had the lock once
[[ ! -e $DIR/ran ]] || fail "a repeated request ran its command while another held the lock"
expect 4 ctl --request-id "$mine:9" lock "$lock" --wait 1ms -- true
kill -9 "$holder"
wait_until 3 "the end of the job of a holder that was killed" process_is_gone "$job"
timed expect 0 ctl lock "$lock" --wait 30s -- sh -c 'echo "$DKV_FENCE"'
old=$(<"$DIR/fence")
((OUT > old)) || fail "the token $OUT is not above its predecessor's, $old"
say "a holder that was killed was succeeded after $TOOK ms"
expect 0 ctl --request-id "$mine:9" lock "$lock" -- true # it had given up

# An answer that comes late is confirmed; but a confirmation that outlasts the lease proves nothing either.
"$PYTHON" - "$(client_port n1)" "$DIR/slow" <<'EOF' &
import socket, sys, time
door = socket.create_server(("127.0.0.1", 0))
with open(sys.argv[2], "w") as told:
    told.write(f"127.0.0.1:{door.getsockname()[1]}")
client, node = door.accept()[0], socket.create_connection(("127.0.0.1", int(sys.argv[1])))
delays = [0.4, 1.1]
while request := client.recv(9999):
    node.sendall(request)
    answer = node.recv(9999)
    time.sleep(delays.pop(0) if delays and b"late" in request else 0)
    client.sendall(answer)
EOF
OTHERS+=("$!")
wait_until 20 "a slow way to n1" test -s "$DIR/slow"
expect 4 "$BIN/dkvctl" -e "$(<"$DIR/slow")" -t 30s lock late --ttl 1s -- touch "$DIR/ran"
[[ ! -e $DIR/ran ]] || fail "a command ran after its lease was over"

# Nor does it begin when a slow disk under the session's file has used up the lease. And a holder that stands still in its
# first renewal, while the lease and then its command end, does not say that all was well.
if command -v strace >/dev/null; then
    stands_still() { # CALL WHICH ARGS...
        ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 expect 4 strace -o /dev/null -e "inject=$1:delay_enter=3s:when=$2" \
            "$BIN/dkvctl" -e "$(client_of "$(leader_of slow)")" lock slow --ttl 1s "${@:3}"
    }
    stands_still fsync 1 --session "$DIR/seen" -- touch "$DIR/ran"
    [[ ! -e $DIR/ran ]] || fail "a command ran after its lease was over, as a disk was slow"
    stands_still sendto 3 -- sleep 2 # no wait: a command that outlasts the lease, but not the standstill
else
    say "NOT SHOWN: needs strace"
fi

# Within another lock the command hears of the inner one.
expect_out inner ctl lock outer -- "$BIN/dkvctl" -e "$ENDPOINTS" lock inner -- sh -c 'echo "$DKV_LOCK"'

# The fence: right, old, of another shard.
ctl lock "$lock" --ttl 10s -- sh -c "'$BIN/dkvctl' -e '$ENDPOINTS' put --fence '$lock':\$DKV_FENCE '{x}key' new" >"$DIR/fenced" ||
    fail "the holder's own write failed"
expect 4 ctl put --fence "$lock:$old" '{x}key' late
for write in 'cas {x}new --version 0 late' 'incr {x}new' 'touch {x}key --ttl 1ms' 'delete {x}key'; do
    DKVCTL_FENCE=$lock:$old expect 4 ctl <<<"$write"
done
expect_out 1 ctl lock "$lock" -- sh -c "'$BIN/dkvctl' -e '$ENDPOINTS' incr --fence '$lock':\$DKV_FENCE '{x}new'"
for write in txn 'mput -' import 'restore /dev/null' 'delete --prefix {x} --yes'; do
    read -r -a words <<<"$write"
    DKVCTL_FENCE=$lock:$old expect 2 ctl "${words[@]}" </dev/null
    [[ $ERR == *'no fence'* ]] || fail "$write said: $ERR"
done
expect_out new ctl get '{x}key'
expect 2 ctl put --fence "$lock:$old" "$other" late
[[ $ERR == *tag* ]] || fail "a fence of another shard was refused without the way out: $ERR"

# Without a quorum it cannot be kept: the command gets SIGTERM, and SIGKILL when it does not mind.
rm "$DIR/job.pid"
stubborn="trap 'echo told >>$DIR/told' TERM; sh '$DIR/job' '$DIR/job.pid' : & while :; do sleep 0.1; done"
"$BIN/dkvctl" -e "$ENDPOINTS" lock "$lock" --ttl 2s -- sh -c "$stubborn" &
holder=$!
OTHERS+=("$holder")
wait_until 20 "a holder" test -s "$DIR/job.pid"
"$BIN/dkvctl" -e "$ENDPOINTS" -t 60s lock "$lock" --wait 60s -- true 2>"$DIR/said" &
waiter=$!
OTHERS+=("$waiter")
wait_until 20 "a waiter" waiting_are 1 "$lock"
node_kill n1
node_kill n2
code=0
wait "$holder" || code=$?
[[ $code == 4 ]] || fail "a lock that was lost left with $code"
[[ $(<"$DIR/told") == told ]] || fail "the command was not told to end"
process_is_gone "$(<"$DIR/job.pid")" || fail "a job of the command went on without the lock"
say "a holder that lost its lock was ended"

# A waiter does not outlast a signal for its whole --timeout, and says what it leaves; nothing, if it has reached no node.
ends_at_sigterm "$waiter" "a waiter without a quorum"
[[ $(<"$DIR/said") == *'lock: no answer; '* ]] || fail "a waiter without a quorum said: $(<"$DIR/said")"
"$BIN/dkvctl" -e "$(client_of n1)" -t 60s lock "$lock" -- true 2>"$DIR/said" &
OTHERS+=("$!")
wait_until 20 "a question" process_hears_ctrl_c "$!"
ends_at_sigterm "$!" "one that reached no node"
[[ ! -s $DIR/said ]] || fail "one that reached no node said: $(<"$DIR/said")"
