#!/usr/bin/env bash
# A data directory is set back to an older copy. A watch with a cursor of the time between is told so, and the cursor that it
# prints then misses nothing.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=1 REPLICAS=1 SHARDS=2
cluster_init "$@"
cluster_start

put_many() { # PREFIX
    for i in {1..30}; do
        expect_out OK ctl put k "$1$i"
    done
}
sees_a_put() { ctl put k seen >/dev/null && [[ -s $DIR/events ]]; }

node_stop n1
cp -a "$DIR/n1" "$DIR/older"
node_start n1
cluster_wait_ready
put_many lost
"$BIN/dkvctl" -e "$ENDPOINTS" -o jsonl watch k >"$DIR/events" 2>/dev/null &
OTHERS+=("$!")
wait_until 20 "an event" sees_a_put
cursor=$(head -n 1 "$DIR/events" | json_field cursor)

node_stop n1
rm -r "$DIR/n1"
mv "$DIR/older" "$DIR/n1"
node_start n1
cluster_wait_ready
expect 1 ctl watch k --since "$cursor"
cursor=$(sed -nE 's/.*--since ([A-Za-z0-9_-]+) goes on.*/\1/p' <<<"$ERR")
put_many new
put_many newer
expect 7 ctl watch k --since "$cursor" -- sh -c 'cat; exit 7'
[[ $OUT == new1 ]] || fail "going on began with: $OUT"
say "the cursor that it printed lay before the former one, and led to the first new event"
