#!/usr/bin/env bash
# With two of three nodes dead a stale read is answered at once, a linearizable one is refused with exit 5, and a write
# is never reported as done. A watch waits, and goes on with the quorum.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
cluster_start

key=${KEY_OF[1]}
survivor=n2
expect_out OK ctl put "$key" before
# The survivor has certainly applied it once it has served it itself.
expect_out before ctl_at "$survivor" get "$key"
"$BIN/dkvctl" -e "$ENDPOINTS" -t 1s -o json watch "$key" >"$DIR/events" 2>"$DIR/watch.err" &
OTHERS+=("$!")
watch_shows() { grep -q "^{\"event\":\"PUT\",\"key\":\"$key\",\"value\":\"$1\"," "$DIR/events"; } # VALUE
wait_until 20 "the watch to begin" eval 'quiet ctl put "$key" before && watch_shows before'
node_kill n1
expect 0 ctl_at "$survivor" status
[[ $ERR != *'cut off'* ]] || fail "with a majority, status says: $ERR"
node_kill n3

say "stale reads work without any quorum"
timed expect_out before ctl_at "$survivor" -c stale get "$key"
((TOOK < 2000)) || fail "the stale read took $TOOK ms"

say "a linearizable read is refused"
expect 5 ctl_at "$survivor" -t 1s get "$key"

say "a put is not acknowledged"
code=0
ctl_at "$survivor" -t 1s put "$key" after >"$DIR/out" 2>&1 || code=$?
[[ $code == 5 || $code == 6 ]] || fail "a put without quorum left with exit code $code: $(<"$DIR/out")"

say "a load finds out soon, and is no success"
timed expect 5 ctl_at "$survivor" -t 1s bench --op get --clients 2 --seconds 1
((TOOK < 8000)) || fail "with a timeout of 1 s it took $TOOK ms"

say "health says so with exit 9, and so does the log; who is missing is in every refusal"
expect 9 ctl_at "$survivor" -t 2s health
missing='(missing: n1, n3)'
[[ $OUT == "not healthy: only 1 of 3 nodes can be reached $missing" ]] || fail "health says: $OUT"
for command in status 'shard list' 'shard show 1' 'leader list'; do
    # shellcheck disable=SC2086  # its words
    expect 0 ctl_at "$survivor" $command
    [[ $ERR == *"n2 hears 1 of 3 nodes; if it is cut off"* ]] || fail "$command says: $ERR"
done
expect 5 ctl_at "$survivor" -t 1s put "$key" after
[[ $ERR == *"no leader that can be reached $missing"* ]] || fail "the refusal says: $ERR"
complaints() { grep -cF "event=unhealthy reason=\"only 1 of 3 nodes can be reached $missing\"" "$DIR/$survivor.log"; }
wait_until 20 "the log to say so" eval '(($(complaints) == 1))'

wait_until 30 "the watch to tell that it waits" grep -q '; trying again$' "$DIR/watch.err"

say "a survivor that starts again alone still serves what it knew"
node_stop "$survivor"
node_start "$survivor"
wait_until 10 "the stale value at $survivor after its restart" \
    eval '[[ $(ctl_at "$survivor" -t 1s -c stale get "$key" 2>/dev/null) == before ]]'

wait_until 20 "its log to say so again" eval '(($(complaints) == 2))'

say "with the quorum back, everything works again"
node_start n1
node_start n3
cluster_wait_ready
expect 0 ctl get "$key"
[[ $OUT == before || ($OUT == after && $code == 6) ]] || fail "the value is '$OUT' after a put that left with $code"
expect_out OK ctl put "$key" again
expect_out again ctl get "$key"
wait_until 30 "the watch to go on" watch_shows again
wait_until 20 "the log of $survivor to say that it is well" grep -q 'event=healthy ' "$DIR/$survivor.log"

say "a client gets past a node that is cut off and an endpoint where nobody is"
node_stop n1
node_start n1 --peer "$(peer_of n4)" # where the others do not look for it
wait_until 20 "n1 to answer" quiet ctl_at n1 -t 1s -c stale get "$key"
expect_out OK "$BIN/dkvctl" -v -e "$(client_of n1),$(client_of n4),$(client_of n3)" -t 20s put "$key" past
[[ $ERR == *'was answered at attempt '* && $ERR != *"by $(client_of n1)"* ]] || fail "n1 was not cut off: $ERR"
