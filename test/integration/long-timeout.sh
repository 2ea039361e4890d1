#!/usr/bin/env bash
# A long election timeout is the price of a silent leader, and of nothing else: not of a node that has missed the election,
# nor of one that is told to end.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=4 SHARDS=1 NODE_FLAGS=(--election-timeout 5s)
cluster_init "$@"
cluster_start
key=${KEY_OF[1]}
outsider=n4
[[ $(replicas_of "$key") != *$outsider* ]] || fail "$outsider has a replica"

put_at() { curl -sS -o /dev/null -w '%{http_code}' -X PUT -d v "http://$(http_of "$1")/v1/kv/$key"; } # NAME; asks no other
takes_writes() { [[ $(put_at "$1") == 200 ]]; }                                                       # NAME

say "a node without the shard still takes a frozen one for its leader"
expect_out 200 put_at "$outsider"
frozen=$(leader_of "$key")
[[ $frozen == n1 ]] && other=n2 || other=n1
node_signal STOP "$frozen"
wait_until 40 "a write through the successor of $frozen" takes_writes "$other"
expect_out 200 put_at "$outsider"
node_signal CONT "$frozen"

say "a leader is told to end just when its heirs have frozen"
cluster_wait_spread
leader=$(leader_of "$key")
for name in "${NAMES[@]}"; do
    [[ $name == "$leader" ]] || node_signal STOP "$name"
done
begin=$(now_ms)
node_stop "$leader"
took=$(($(now_ms) - begin))
((took < 4500)) || fail "it took $took ms"
