#!/usr/bin/env bash
# A bit of a value flips in one node's memory: it is found, the node serves nothing of that shard until its state is
# made anew from the others', and a leader hands over first. Nobody reads the wrong value after it was found.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=2
NODE_FLAGS=(--drift-check 500ms)
cluster_init "$@"
grep -q DKV_TEST_FLIP "$BIN/dkvd" || { say "needs a build with --enable-debug"; exit 77; }
export DKV_TEST_FLIP=fragile
cluster_start

has_more() { (($(times_logged "$1" "$2") > $3)); } # NAME EVENT COUNT
shard_row() { ctl -t 2s status -o json | sed 's/{"id":/\n&/g' | grep "^{\"id\":$SHARD,"; }

# All three have hashed the state of one and the same index, and it is the same hash.
all_equal() {
    [[ $(shard_row | grep -oE '"quarantined":false,"index":[1-9][0-9]*,"hash":"[0-9a-f]{16}"' | sort | uniq -c |
        awk '{ print $1 }') == 3 ]]
}

expect_out OK ctl put fragile intact
SHARD=$(shard_of fragile)
wait_until 20 "the first check of shard $SHARD" all_equal

# Until the finding the wrong value can be read, so reads count from the log's line on: each is begun after it.
flip_at() { # NAME
    local node=$1 found repaired
    found=$(times_logged "$node" drift_found)
    repaired=$(times_logged "$node" drift_repaired)
    node_signal USR2 "$node"
    wait_until 20 "$node to find it" has_more "$node" drift_found "$found"
    : >"$DIR/reads"
    until has_more "$node" drift_repaired "$repaired"; do
        read_everywhere
    done
    read_everywhere
    (($(grep -c intact "$DIR/reads") > 0)) || fail "nobody could read"
    ! grep -vq intact "$DIR/reads" || fail "a wrong value was read after it was found: $(sort "$DIR/reads" | uniq -c)"
    wait_until 20 "all replicas to be equal again" all_equal
    say "$node: found and repaired, $(wc -l <"$DIR/reads") reads meanwhile, all of them right"
}

others() { # SIGNAL: to all nodes but $node
    local name
    for name in "${NAMES[@]}"; do
        [[ $name == "$node" ]] || node_signal "$1" "$name"
    done
}

read_everywhere() {
    local name
    for name in "${NAMES[@]}"; do
        ctl_at "$name" -t 5s -c stale get fragile >>"$DIR/reads" 2>/dev/null || true
        ctl_at "$name" -t 5s get fragile >>"$DIR/reads" 2>/dev/null || true
    done
}

leader=$(leader_of fragile)
for name in "${NAMES[@]}"; do
    [[ $name == "$leader" ]] || follower=$name
done

say "a follower's memory fails"
flip_at "$follower"

say "the leader's memory fails"
leader=$(leader_of fragile)
lost=$(times_logged "$leader" "leader_lost shard=$SHARD ")
flip_at "$leader"
(($(times_logged "$leader" "leader_lost shard=$SHARD ") > lost)) || fail "$leader led on"
expect_out OK ctl put fragile "written again"
for name in "${NAMES[@]}"; do
    wait_until 20 "$name to serve it" serves_itself "$name" fragile
    expect_out "written again" ctl_at "$name" get fragile
done

# Between the finding and the repair there is a second at least, because the leader has no snapshot that is new enough.
# If all of that second went by on a busy machine, it is tried again.
say "a node that cannot be repaired yet says so, and comes back in quarantine"
for ((try = 1; try <= 5; try++)); do
    leader=$(leader_of fragile)
    node=$(replicas_of fragile | tr ' ' '\n' | grep -v "$leader" | head -n 1)
    found=$(times_logged "$node" drift_found)
    repaired=$(times_logged "$node" drift_repaired)
    node_signal USR2 "$node"
    wait_until 20 "$node to find it" has_more "$node" drift_found "$found"
    others STOP
    [[ $(ctl_at "$node" -t 5s health 2>&1) != *quarantined* ]] || break
    wait_until 10 "$node, which is not in quarantine, to have been repaired" has_more "$node" drift_repaired "$repaired"
    others CONT
    wait_until 20 "all replicas to be equal again" all_equal
done
((try <= 5)) || fail "$node was repaired too soon, five times"
ctl_at "$node" -t 5s status -o json | grep -q "\"quarantined\":\[\"$node\"\]" || fail "$(ctl_at "$node" status -o json)"
ctl_at "$node" -t 5s status -o table | grep -q "quarantined:$node" || fail "$(ctl_at "$node" status)"
expect 9 ctl_at "$node" -t 5s health
[[ $OUT == *"shard $SHARD is quarantined here"* ]] || fail "$OUT"
expect 5 ctl_at "$node" -t 2s -c stale get fragile
remembered=$(times_logged "$node" drift_remembered)
node_kill "$node"
node_start "$node"
wait_until 20 "$node to remember" has_more "$node" drift_remembered "$remembered"
repaired=$(times_logged "$node" drift_repaired)
expect 5 ctl_at "$node" -t 2s -c stale get fragile
others CONT
wait_until 60 "$node to be repaired" has_more "$node" drift_repaired "$repaired"
wait_until 20 "all replicas to be equal again" all_equal
wait_until 20 "$node to serve it" serves_itself "$node" fragile
expect_out "written again" ctl_at "$node" get fragile

say "two replicas that differ cannot tell which is right: a backup warns"
expect 0 ctl backup --rate 0 "$DIR/backup"
[[ $ERR != *differ* ]] || fail "a backup of equal replicas said $ERR"
node_kill "$node"
cluster_wait_ready
leader=$(leader_of fragile)
node_signal USR2 "$leader"
is_undecided() { [[ $(shard_row) == *'"undecided":true'* ]]; }
wait_until 30 "the shard to be undecided" is_undecided
expect 0 ctl backup --rate 0 "$DIR/backup"
[[ $ERR == *"the replicas of shard $SHARD differ"* ]] || fail "the backup said $ERR"
