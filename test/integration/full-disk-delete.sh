#!/usr/bin/env bash
# The way out of a disk that dkv itself has filled: deletes are taken, make room, and puts are taken again, without a
# restart and without a larger disk.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/disk.sh"
own_world "$@"
NODES=1 REPLICAS=1 SHARDS=2
cluster_init "$@"
cluster_plan
disk_begin 250M
cluster_start

say "puts until the disk is below its floor"
head -c 1000000 /dev/urandom >"$DIR/value"
fill() { local i; for ((i = 0; i < 200; i++)); do ctl put "k$i" "@$DIR/value" || return; done; }
expect 8 fill
[[ $ERR == *--disk-floor* ]] || fail "said: $ERR"

say "deletes are taken; a snapshot that did not fit may be in their way for a moment"
deleted() { ctl delete --prefix k --yes >/dev/null 2>&1; }
wait_until 10 "deletes to be taken" deleted
expect_out 0 ctl scan --count k

say "and make room"
put_is_taken() { ctl -t 1s put after "@$DIR/value" >/dev/null 2>&1; }
timed wait_until 20 "puts to be taken again" put_is_taken
say "after $TOOK ms"
wait_until 20 "a healthy node" quiet ctl health

say "a disk without inodes is full, too"
mkdir "$DIR/n1/many"
(cd "$DIR/n1/many" && seq "$(df --output=iavail . | tail -n 1)" | xargs touch)
lacks_inodes() { [[ $(ctl health 2>&1) == *'no inode is free'* ]]; }
wait_until 10 "health to say so" lacks_inodes
rm -r "$DIR/n1/many"
wait_until 20 "a healthy node" quiet ctl health
nodes_are_alive
node_stop n1
