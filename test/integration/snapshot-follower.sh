#!/usr/bin/env bash
# A node that was away while more was overwritten than the others keep of the log comes back by snapshots, serves what was
# written meanwhile, and starts from them again after a kill -9.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=4
NODE_FLAGS=(--snapshot-bytes 1M)
cluster_init "$@"
cluster_start

has_taken() { (($(times_logged "$1" snapshot_taken) > $2)); } # NAME COUNT

keys=4000
values() {
    head -c $((keys * 3072)) /dev/urandom | base64 -w 4096 | awk '{ printf "key-%05d\t%s\n", NR, $0 }'
}

for shard in "${!KEY_OF[@]}"; do
    expect_out OK ctl put "${KEY_OF[$shard]}" "while all were here"
done
node_kill n3
say "n3 is away while 16 MiB are overwritten until the others let go of their logs"
for ((round = 1; round <= 12; round++)); do
    values >"$DIR/values"
    expect 0 ctl -t 120s import "$DIR/values"
    if has_taken n1 "$((2 * SHARDS))" && has_taken n2 "$((2 * SHARDS))"; then
        break
    fi
done
has_taken n1 "$((2 * SHARDS))" || fail "n1 took $(times_logged n1 snapshot_taken) snapshots in $round rounds"
for shard in "${!KEY_OF[@]}"; do
    expect_out OK ctl put "${KEY_OF[$shard]}" "while n3 was away"
done

node_start n3
for shard in "${!KEY_OF[@]}"; do
    wait_until 60 "n3 to serve shard $shard itself" serves_itself n3 "${KEY_OF[$shard]}"
    expect_out "while n3 was away" ctl_at n3 get "${KEY_OF[$shard]}"
done
expect_logged n3 event=snapshot_installed
say "after $round rounds n3 came back by $(times_logged n3 snapshot_installed) snapshots"
ctl_at n3 -t 60s scan key- >"$DIR/scanned" || fail "cannot scan at n3"
cmp "$DIR/values" "$DIR/scanned" || fail "n3 has other values than were written"

say "n3 is killed and starts from them"
node_kill n3
node_start n3
for shard in "${!KEY_OF[@]}"; do
    wait_until 60 "n3 to serve shard $shard itself" serves_itself n3 "${KEY_OF[$shard]}"
    expect_out "while n3 was away" ctl_at n3 get "${KEY_OF[$shard]}"
done

say "one whose snapshot is damaged does not start, and says why"
node_stop n3
file=$(find "$DIR/n3/snapshots" -name '0001-*.snap' | head -n 1)
printf 'damaged!' | dd of="$file" bs=1 seek=200 conv=notrunc 2>/dev/null
node_start n3
node_wait n3 20
[[ $EXIT_CODE == 4 ]] || fail "n3 left with exit code $EXIT_CODE"
grep -q "$(basename "$file") is damaged.*dkvctl member replace n3" "$DIR/n3.log" || fail "$(tail -n 1 "$DIR/n3.log")"
