#!/usr/bin/env bash
# Directories that have lost the file of the cluster map are taken over, and the level rises when all nodes know more; a
# damaged map keeps a node from starting.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=2
cluster_init "$@"
cluster_start

says() { ctl -t 2s member list -o json | grep -q "\"$1\":$2[,}]"; } # FIELD VALUE
map_of() { echo "$DIR/$1/snapshots/map"; }                              # NAME

says feature_level 3 || fail "a new cluster: $(ctl member list -o json)"
says epoch 1 || fail "a new cluster: $(ctl member list -o json)"
expect_out OK ctl put city Ulm

say "a damaged map: exit 4, and the message names the way out"
node_stop n3
cp "$(map_of n3)" "$DIR/map.good"
"$BIN/flips" turn "$(map_of n3)" $((8 * 20)) # in the cluster's id, which may be any: only the checksum can tell
: >"$DIR/n3.log"
node_start n3
node_wait n3 20
[[ $EXIT_CODE == 4 ]] || fail "n3 left with exit code $EXIT_CODE: $(tail -n 3 "$DIR/n3.log")"
grep -q 'map.*dkvctl member replace n3' "$DIR/n3.log" || fail "no way out is named: $(tail -n 3 "$DIR/n3.log")"
cp "$DIR/map.good" "$(map_of n3)"
node_start n3
wait_until 30 "n3 to serve" serves_itself n3 city

say "no map on any node: they start, and agree again on what their log says"
cluster_kill_all
for name in "${NAMES[@]}"; do
    rm "$(map_of "$name")"
done
cluster_restart_all
wait_until 20 "level 3" says feature_level 3
expect_out Ulm ctl get city

say "a map of another cluster: exit 3"
node_stop n3
"$BIN/dkvd" --name n4 --data-dir "$DIR/n4" --client "$(client_of n4)" --peer "$(peer_of n4)" \
    --initial-cluster "n4=$(peer_of n4)" --replicas 1 >>"$DIR/n4.log" 2>&1 </dev/null &
PIDS[n4]=$!
wait_until 20 "the map of n4" test -e "$(map_of n4)"
node_kill n4
cp "$(map_of n4)" "$(map_of n3)"
: >"$DIR/n3.log"
node_start n3
node_wait n3 20
[[ $EXIT_CODE == 3 ]] || fail "n3 left with exit code $EXIT_CODE: $(tail -n 3 "$DIR/n3.log")"
