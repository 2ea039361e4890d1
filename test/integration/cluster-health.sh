#!/usr/bin/env bash
# A cluster may be ill though the node that is asked, or each of them, is well by itself: dkvctl health --cluster tells.
source "$(dirname "$0")/../lib/cluster.sh"
REPLICAS=1 SHARDS=1 # at n1, so n3 has nothing but its part in group 0
cluster_init "$@"
cluster_start

say "group 0, which keeps the map, lacks a voter: one more lost disk, and no node could be replaced"
node_kill n3
rm -r "$DIR/n3"
wait_until 20 "a new life for n3" quiet ctl_at n1 member replace n3
names_group_0() { [[ $(ctl_at n1 health --cluster) == *"only 2 of shard 0's 3 replicas vote"* ]]; }
wait_until 10 "health to tell of group 0" names_group_0
node_start n3
wait_until 20 "health" quiet ctl_at n1 health --cluster

says() { [[ $(ctl_at "$1" health --cluster) == "$2" ]]; } # NAME WORDS

say "the heartbeat of a node is too slow for the election timeout of another"
node_stop n2
node_start n2 --heartbeat 300ms --election-timeout 5s
node_stop n3
node_start n3 --election-timeout 900ms
misfit='not healthy: node n3 has an --election-timeout of 900ms, too short for the --heartbeat of n2, 300ms'
for name in "${NAMES[@]}"; do
    wait_until 30 "$name to tell of it" says "$name" "$misfit"
done
node_stop n3
node_start n3 --election-timeout 901ms
wait_until 30 "settings that differ, and fit, to be healthy" says n1 healthy

say "what only one node knows of itself is told by the others, too"
head -c 1000000 /dev/zero | ctl put large - >/dev/null
node_stop n1
node_start n1 --max-memory 1M
tells_of_n1() { [[ $(ctl_at "$1" health --cluster) == "not healthy: $2node n1 holds "*' make room' ]]; } # NAME WORDS
wait_until 30 "n2 to tell of it" tells_of_n1 n2 'node n1 says: '
wait_until 30 "n1 to tell of it once" tells_of_n1 n1 ''
[[ $(ctl_at n1 health --cluster) != *says* ]] || fail "n1 told it twice"

say "leaders of many shards rest for one heartbeat more, and others have to allow for that"
cluster_kill_all
rm -r "$DIR"/n[1-3]
SHARDS=257
node_start n1 --election-timeout 5s
node_start n2 --heartbeat 300ms --election-timeout 5s
node_start n3 --election-timeout 1200ms
wait_until 30 "n1 to tell of it" says n1 "${misfit/900ms/1200ms}"
node_stop n3
node_start n3 --election-timeout 1201ms
wait_until 30 "settings that fit to be healthy" says n1 healthy
