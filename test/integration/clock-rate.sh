#!/usr/bin/env bash
# The holder of a lock has a slow clock, and loses its network: its command has ended before that of the next holder begins.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/clock.sh"
command -v strace >/dev/null || { say "NOT SHOWN: needs strace" && exit 77; }
NODES=1
REPLICAS=1
SHARDS=1
cluster_init "$@"
clock_begin
cluster_start

# Half of what clocks may differ: half a second too late without a margin, and as much too early with it. Only its greeting
# and its question for the lock get out. The sleep is no wait: a command that outlasts the lease.
ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 clock_run_at 0.95 strace -o /dev/null -e inject=sendto:error=ENETUNREACH:when=3+ \
    "$BIN/dkvctl" -e "$ENDPOINTS" lock job --ttl 10s -- sh -c 'echo $$ >"$0"; exec sleep 100' "$DIR/job" &
holder=$!
OTHERS+=("$holder")
wait_until 20 "a holder" test -s "$DIR/job"

wait_until 30 "the next holder" quiet ctl lock job --wait 0s -- sh -c '! kill -0 "$0" || touch "$1"' "$(<"$DIR/job")" "$DIR/both"
[[ ! -e $DIR/both ]] || fail "the next command began while that of the former holder ran"
code=0
wait "$holder" || code=$?
[[ $code == 4 ]] || fail "a lock that was lost left with $code"
say "a holder with a slow clock gave up in time"
