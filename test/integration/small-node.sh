#!/usr/bin/env bash
# A node has far less memory than the others. It leads nothing, and yet it is not filled beyond its --max-memory; nor does it
# hold up the others when it is frozen.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=1 # led by n1
cluster_init "$@"
cluster_start
limit=$((24 << 20))
node_stop n3
node_start n3 --max-memory $limit
cluster_wait_ready
cluster_wait_spread

held() { curl -fsS "$(http_of n3)/metrics" | awk '/^dkv_memory_bytes/ { print $2 }'; }
put_one() { head -c 500000 /dev/zero | ctl_at n1 put "$1" - >/dev/null; }
has() { quiet ctl_at n3 -c stale exists "$1"; }

# Each put waits for n3, which on a busy machine could fall far behind, and tell too late.
fill() {
    local i
    for ((i = 0; i < 100; i++)); do
        put_one "k$i" || return
        wait_until 30 "n3 to have k$i" has "k$i"
    done
}

say "puts until they are refused"
expect 8 fill
[[ $ERR == *"node n3 holds "*" and may hold $limit (--max-memory)"* ]] || fail "said: $ERR"
say "n3 holds $(held) bytes of $limit"
(($(held) < limit * 5 / 4)) || fail "that is too much"

say "full whatever it does with its log, and then frozen"
node_stop n3
node_start n3 --max-memory 1M
is_refused() { [[ $(ctl_at n1 put more v 2>&1) == *'node n3 holds '* ]]; }
wait_until 30 "a refusal" is_refused
node_signal STOP n3
wait_until 30 "puts without n3" quiet ctl_at n1 put more v
node_signal CONT n3
