#!/usr/bin/env bash
# A node that is alone has nobody to tell it what it lost. It acknowledges nothing into a journal that was removed, and does
# not start with less than its snapshots show that it had: they may be the only copy, and stay.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=1 REPLICAS=1 SHARDS=1
cluster_init "$@"
cluster_start

expect_out OK ctl put city Ulm
node_stop n1
cp -r "$DIR/n1/journal" "$DIR/older"
node_start n1
cluster_wait_ready
expect_out OK ctl put city Augsburg
expect 0 ctl snapshot
wait_until 10 "a snapshot" quiet compgen -G "$DIR/n1/snapshots/*1-*.snap"
node_stop n1
mv "$DIR/n1/journal" "$DIR/journal"

refuses_with() { # WORDS [FLAGS...]
    : >"$DIR/n1.log"
    node_start n1 "${@:2}"
    node_wait n1 20
    [[ $EXIT_CODE == 4 ]] || fail "exit code $EXIT_CODE: $(tail -n 2 "$DIR/n1.log")"
    [[ $(tail -n 1 "$DIR/n1.log") == *"$1"* ]] || fail "it says: $(tail -n 2 "$DIR/n1.log")"
}

recovers() { # DIRECTORY CITY; it runs afterwards, with flags
    expect 0 ctl recover --apply --yes "$1"
    read -r -a flags < <(grep -- --initial-cluster <<<"$OUT")
    node_start n1 --data-dir "$1.recovered" "${flags[@]}"
    cluster_wait_ready
    expect_out "$2" ctl get city
}

refused() {
    refuses_with 'snap has what the journal lacks'
    rm -r "$DIR/n1/journal"
}

say "an older journal beside newer snapshots is refused"
cp -r "$DIR/older" "$DIR/n1/journal"
refused

say "so are snapshots with neither journal nor map"
mv "$DIR/n1/snapshots/map" "$DIR/map"
refused

say "with its own files back, it has everything"
mv "$DIR/journal" "$DIR/n1/journal"
mv "$DIR/map" "$DIR/n1/snapshots/map"
node_start n1
cluster_wait_ready
expect_out Augsburg ctl get city

say "a damaged map is no loss, and it says so"
node_stop n1
echo rubbish >"$DIR/n1/snapshots/map"
refuses_with 'move that file away'
rm "$DIR/n1/snapshots/map"
node_start n1
cluster_wait_ready
expect_out Augsburg ctl get city

say "snapshots that are removed under the running node are written again on request, though nothing is new"
has_taken() { (($(times_logged n1 snapshot_taken) == $1)); }
expect 0 ctl snapshot
wait_until 10 "snapshots of the shard and of group 0" has_taken 2
rm "$DIR"/n1/snapshots/*.snap
expect 0 ctl snapshot
wait_until 10 "both once more" has_taken 4
node_stop n1
node_start n1
cluster_wait_ready
expect_out Augsburg ctl get city

say "the node tells what is still to be written, the map too; if that fails it goes on, for it may have the only copy"
is_pending() { [[ $(ctl metrics | awk '/^dkv_snapshots_pending/ { print $NF }') == "$1" ]]; }
expect 0 ctl snapshot
wait_until 10 "nothing to be pending" is_pending 0
has_three_files() { files=("$DIR"/n1/snapshots/*) && ((${#files[@]} == 3)); }
wait_until 10 "former snapshots to be removed" has_three_files
rm "${files[@]}"
mkdir "${files[@]}" # they are in the way
expect 0 ctl snapshot
wait_until 10 "two snapshots and the map to be pending" is_pending 3
wait_until 10 "the map to fail" grep -q event=map_not_written "$DIR/n1.log"
rmdir "${files[@]}"
expect 0 ctl snapshot
wait_until 30 "nothing to be pending" is_pending 0
[[ -s $DIR/n1/snapshots/map ]] || fail "the map was not written"
node_kill n1
node_start n1
cluster_wait_ready
expect_out Augsburg ctl get city

say "a snapshot that is lost costs nothing while the journal has the whole log"
node_stop n1
cp -r "$DIR/n1" "$DIR/young"
rm "$DIR"/young/snapshots/*.snap
refuses_with 'dkvctl recover' --data-dir "$DIR/young"
expect 0 ctl recover --plan "$DIR/young"
recovers "$DIR/young" Augsburg
node_stop n1

say "but all keys if the log begins behind it, and that is told"
rm "$DIR"/young.recovered/snapshots/*.snap
expect 9 ctl recover --plan "$DIR/young.recovered"
[[ $OUT == *no-snapshot* && $ERR == *'ALL KEYS of 1 of 1'* ]] || fail "printed '$OUT', said '$ERR'"
node_start n1
cluster_wait_ready

say "a write into a journal that was removed is not acknowledged"
rm "$DIR"/n1/journal/*
! quiet ctl -t 2s put city Munich || fail "it was acknowledged"
node_wait n1 20
[[ $EXIT_CODE == 4 ]] || fail "exit code $EXIT_CODE: $(tail -n 2 "$DIR/n1.log")"

say "recover does not take an older journal's word that nothing is lost, and goes on from the snapshot"
cp "$DIR"/older/* "$DIR/n1/journal"
expect 9 ctl recover --plan "$DIR/n1"
[[ $ERR == *'newer than its journal'* ]] || fail "it says: $ERR"
recovers "$DIR/n1" Augsburg

say "of a journal that is damaged it saves what was written before that place; without one, the snapshots"
expect_out OK ctl put city Bremen
expect_out OK ctl put city Zwickau
expect_out OK ctl put later yes
node_stop n1
mv "$DIR/n1.recovered" "$DIR/damaged"
cp -r "$DIR/damaged" "$DIR/bare"
rm "$DIR"/bare/journal/*
perl -0777 -pi -e 's/Zwickau/Zwickaw/' "$DIR"/damaged/journal/*.seg
refuses_with 'dkvctl recover' --data-dir "$DIR/damaged" "${flags[@]}"

saves() { # DIRECTORY CITY
    expect 9 ctl recover --plan "$1"
    recovers "$1" "$2"
    expect 3 ctl get later
    node_stop n1
}
saves "$DIR/damaged" Bremen
saves "$DIR/bare" Augsburg
