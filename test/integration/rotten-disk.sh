#!/usr/bin/env bash
# A snapshot that has rotted on the disk, while the kernel still has a good copy in its cache, is found by `dkvctl snapshot`.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/disk.sh"
own_world "$@"
NODES=1 REPLICAS=1 SHARDS=1
cluster_init "$@"
cluster_plan
disk_begin 250M
cluster_start

has_taken() { (($(times_logged n1 snapshot_taken) == $1)); }
expect_out OK ctl put city Ulm
expect 0 ctl snapshot
wait_until 10 "snapshots of the shard and of group 0" has_taken 2

say "the disk changes under the cache, which hides it"
file=$(compgen -G "$DIR/n1/snapshots/0001-*.snap")
cp "$file" "$DIR/good"
disk_rot n1 "$file"
cmp "$file" "$DIR/good" || fail "the cache has not kept the file: this shows nothing"

say "it is found all the same, and the file written anew"
expect 0 ctl snapshot
wait_until 10 "that of the shard once more" has_taken 3

say "so the node starts when the cache is gone"
disk_cut_power
node_start n1
cluster_wait_ready
expect_out Ulm ctl get city
node_stop n1
