#!/usr/bin/env bash
# A chaos run waits for the replicas to be compared as long as that gets on, however many shards there are.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"

say "three nodes that each compare a shard a second need more for 48 than the 10 s that the run has for one"
SHARDS=48
NODE_FLAGS=(--drift-check 8s)
cluster_start
expect 0 ctl chaos run --seconds 5 --clients 2 --faults none --out "$DIR/out"
[[ $OUT == *'replicas: equal'* ]] || fail "$OUT"
