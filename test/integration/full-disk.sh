#!/usr/bin/env bash
# A node whose disk fills up goes on: its leaders go elsewhere and no write is refused; when all disks are full, writes
# are refused with exit code 8 and reads are served; room back is writes back within 10 s, without a restart.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/disk.sh"
own_world "$@"
SHARDS=4
NODE_FLAGS=(--disk-floor 9M --snapshot-bytes 16M)
cluster_init "$@"
cluster_plan
disk_begin 100M
cluster_start
cluster_wait_spread

say "the disk of n1 falls below its floor: its leaders go, and no write fails meanwhile"
disk_leave n1 5000000
for ((i = 0; i < 20; i++)); do
    every_put_is_ok "while-$i"
done
wait_until 10 "n1 to lead nothing" leads_nothing n1
expect 9 ctl_at n1 health
[[ $OUT$ERR == *'below its floor'* ]] || fail "health says: $OUT $ERR"
none_is_slow() { [[ $(ctl_at n2 health || true)$(ctl_at n3 health || true) != *'is slow'* ]]; }
wait_until 30 "ten seconds without a slow write of this machine" none_is_slow
expect 0 ctl_at n2 health
expect 9 ctl_at n2 health --cluster
[[ $OUT == 'not healthy: node n1 has a full disk' ]] || fail "health of the cluster says: $OUT"
expect 0 ctl status
[[ $OUT == *'the disk of node n1 is full'* ]] || fail "status says: $OUT"

say "and it stores what the others lead"
wait_until 10 "n1 to have what was put" serves_itself n1 "${KEY_OF[1]}"

say "nor does it end when it cannot store any more"
disk_free n1
disk_leave n1 0
for ((i = 0; i < 20; i++)); do
    ctl bench --clients 4 --seconds 1 --value-size 50000 --keys 50 >/dev/null || fail "the others do not take writes"
    ! grep -q event=journal_crowded "$DIR/n1.log" || break
done
expect_logged n1 event=journal_crowded
every_put_is_ok "without n1"
nodes_are_alive
disk_free n1
wait_until 30 "n1 to go on storing" serves_itself n1 "${KEY_OF[1]}"

say "all disks are full to the last byte: writes are refused, reads are served"
disk_leave n2 0
disk_leave n3 0
disk_leave n1 0
refused() {
    local code=0
    ctl -t 2s put "${KEY_OF[1]}" no >/dev/null 2>"$DIR/refused" || code=$?
    [[ $code == 8 ]] && grep -q -- --disk-floor "$DIR/refused"
}
wait_until 10 "writes to be refused" refused
expect 0 ctl get "${KEY_OF[1]}"
nodes_are_alive

say "a node is killed and starts again on its full disk, and votes"
node_kill n2
node_start n2
wait_until 20 "n2 to serve again" serves_itself n2 "${KEY_OF[1]}"

say "room is back: so are writes"
for name in "${NAMES[@]}"; do
    disk_free "$name"
done
timed wait_until 10 "writes to be taken" every_shard_takes_writes
say "after $TOOK ms"
every_put_is_ok after
nodes_are_alive
for name in "${NAMES[@]}"; do
    wait_until 10 "$name to have caught up" serves_itself "$name" "${KEY_OF[1]}"
done
for name in "${NAMES[@]}"; do
    node_stop "$name"
done
