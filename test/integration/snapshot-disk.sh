#!/usr/bin/env bash
# However long the same 10,000 keys are overwritten, a node's directory stays below three times the live data and 128 MiB,
# and after a kill -9 it starts from its snapshots with all that was acknowledged.
# Plain: it moves so much that most of its time with sanitizers would be theirs.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=4
cluster_init "$@"
cluster_start

keys=10000
value=1024
rounds=16 # 160 MiB of log at each node, which does not compress
live=$((keys * (value + 16)))
bound=$((3 * live + 128 * 1024 * 1024))

# Files are renamed and removed meanwhile, at which du fails.
used() { find "$DIR/$1" -ignore_readdir_race -printf '%s\n' | awk '{ n += $1 } END { printf "%.0f\n", n }'; } # NAME

# Random bytes as base64: 6 bits of noise in each byte, and nothing that repeats.
values() { # ROUND
    head -c $((keys * value * 3 / 4)) /dev/urandom | base64 -w "$value" | awk '{ printf "key-%05d\t%s\n", NR, $0 }' |
        sed "1s/\t.*/\tround $1/"
}

most=0
for ((round = 1; round <= rounds; round++)); do
    values "$round" >"$DIR/values"
    expect 0 ctl -t 120s import "$DIR/values"
    for name in "${NAMES[@]}"; do
        now=$(used "$name")
        ((now <= bound)) || fail "round $round: $name takes $now bytes, more than $bound"
        ((now <= most)) || most=$now
    done
done
nodes_are_alive
for name in "${NAMES[@]}"; do
    taken=$(times_logged "$name" snapshot_taken)
    ((taken >= SHARDS)) || fail "$name took $taken snapshots only"
done
say "$rounds times $((live >> 20)) MiB were written; at most $((most >> 20)) of $((bound >> 20)) MiB were used"

say "all nodes are killed and start again: nothing is missing"
cluster_kill_all
cluster_restart_all
expect_out "$keys" ctl -t 60s scan key- --count
expect_out "round $rounds" ctl get key-00001
ctl -t 60s scan key- >"$DIR/scanned" || fail "cannot scan"
cmp "$DIR/values" "$DIR/scanned" || fail "the values are not those of the last round"
