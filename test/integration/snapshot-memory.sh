#!/usr/bin/env bash
# A node that comes back by snapshots needs memory for a second copy of one shard, not of all: what its old states leave
# is used for the new ones, though other threads build them.
# Plain: a sanitizer has an allocator of its own.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
need_plain_build
cluster_start

keys=8192
value_kb=16

has_started_again() { (($(times_logged n3 started) == 2)); }

note_written() {
    shard_table >"$DIR/written" && [[ $(grep -cE '^[0-9]+ n[0-9] [0-9]+$' "$DIR/written") == "$SHARDS" ]]
}

# For each shard the log tells of such an event that covers all that was written.
has_logged_all() { # NAME EVENT-PATTERN
    local shard commit index
    nodes_are_alive
    while read -r shard _ commit; do
        index=$(sed -nE "s/.*event=($2) shard=$shard index=([0-9]+) .*/\2/p" "$DIR/$1.log" | tail -n 1)
        ((${index:-0} >= commit)) || return 1
    done <"$DIR/written"
}

# All keys are written, and these nodes, which are all that are up, have them in snapshots.
write_all() { # EXIT-CODE-OF-SNAPSHOT NAME...
    local name key
    expect 0 ctl -t 60s bench --op get --clients 2 --fill --keys $keys --value-size $((value_kb << 10)) --seconds 0
    wait_until 60 "the commit index of every shard" note_written
    for name in "${@:2}"; do
        for key in "${KEY_OF[@]}"; do
            wait_until 60 "$name to have the shard of $key" serves_itself "$name" "$key"
        done
    done
    expect "$1" ctl -t 60s snapshot
    [[ ${OUT//$'\n'/ } == "${*:2}" ]] || fail "snapshots are taken by $OUT"
    for name in "${@:2}"; do
        wait_until 60 "the snapshots of $name" has_logged_all "$name" 'snapshot_taken|snapshot_installed'
    done
}

every_put_is_ok "at first"
write_all 0 n1 n2 n3
node_stop n3
write_all 5 n1 n2

say "n3 loads its old states while the others stand still, and then hears from them"
node_signal STOP n1
node_signal STOP n2
node_start n3
wait_until 60 "n3 to start" has_started_again
before_kb=$(memory_peak n3)
node_signal CONT n1
node_signal CONT n2
wait_until 60 "n3 to take over all shards" has_logged_all n3 snapshot_installed
after_kb=$(memory_peak n3)
say "with $((keys * value_kb >> 10)) MiB of values n3 took $((before_kb >> 10)) MiB to start, and $((after_kb >> 10)) to catch up"
((before_kb < 2 * keys * value_kb)) || fail "the start alone had room for a second copy: nothing was shown"
((after_kb < before_kb + keys * value_kb / 2)) || fail "that is room for a second copy of more than half of them"
