#!/usr/bin/env bash
# Transactions of Redis clients: what python3-redis does with MULTI, EXEC, DISCARD and WATCH is done, all of it or nothing;
# clients that count together with WATCH are right to the last one while leaders are killed.
source "$(dirname "$0")/../lib/cluster.sh"
need_redis_py
SHARDS=4
cluster_init "$@"
cluster_start

"$PYTHON" "$(dirname "${BASH_SOURCE[0]}")/resp-multi.py" "$DIR/stop" "$(client_port n1)" "$(client_port n2)" \
    "$(client_port n3)" >"$DIR/python.out" 2>&1 &
clients=$!
OTHERS+=("$clients")
wait_until 20 "the clients in Python" grep -qs '^working' "$DIR/python.out"
sum() { ctl get '{m}sum' 2>/dev/null || echo 0; }
counted_past() { (($(sum) > $1)); } # N
for _ in 1 2 3; do
    leader=$(leader_of '{m}sum')
    node_kill "$leader"
    wait_until 20 "writes without $leader" quiet ctl_but "$leader" -t 1s put '{m}after' 1
    node_start "$leader"
    cluster_wait_ready
    wait_until 60 "the clients to go on" counted_past $(($(sum) + 100))
done
touch "$DIR/stop"
code=0
wait "$clients" || code=$?
[[ $code == 0 ]] || fail "the clients in Python: $(tail -n 20 "$DIR/python.out")"
while read -r line; do
    say "$line"
done <"$DIR/python.out"
for name in n1 n2 n3; do
    node_stop "$name"
done
