#!/usr/bin/env bash
# A cluster is not healthy while group 0, which keeps the map, lacks a voter: one more lost disk, and no node could be replaced.
source "$(dirname "$0")/../lib/cluster.sh"
REPLICAS=1 SHARDS=1 # at n1, so n3 has nothing but its part in group 0
cluster_init "$@"
cluster_start

node_kill n3
rm -r "$DIR/n3"
wait_until 20 "a new life for n3" quiet ctl_at n1 member replace n3
names_group_0() { [[ $(ctl_at n1 health --cluster) == *"only 2 of shard 0's 3 replicas vote"* ]]; }
wait_until 10 "health to tell of group 0" names_group_0
node_start n3
wait_until 20 "health" quiet ctl_at n1 health --cluster
