#!/usr/bin/env bash
# Each of two nodes has the only replica of its shards. Whoever does what a node says about its damaged files gets back all
# that they still have.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=2 REPLICAS=1 SHARDS=2
cluster_init "$@"
cluster_start

expect_out OK ctl put "${KEY_OF[1]}" one
expect_out OK ctl put "${KEY_OF[2]}" two
expect 0 ctl snapshot
expect_logged n2 'event=snapshot_taken shard=2'

has_all() {
    cluster_wait_ready
    expect_out one ctl get "${KEY_OF[1]}"
    expect_out two ctl get "${KEY_OF[2]}"
}

refuses_with() { # WORDS
    node_start n2
    node_wait n2 20
    [[ $EXIT_CODE == 4 && $(tail -n 1 "$DIR/n2.log") == *"$1"* ]] || fail "exit code $EXIT_CODE: $(tail -n 2 "$DIR/n2.log")"
}

say "a damaged map is removed, and nothing is lost"
node_stop n2
tagged="{${KEY_OF[1]}}" # what has a tag of n1's shard does not need n2
expect_out OK ctl put "${tagged}a" 1
expect_out "${tagged}a" ctl scan "$tagged" --keys-only
expect_out 1 ctl delete --prefix "$tagged" --yes
echo rubbish >"$DIR/n2/snapshots/map"
refuses_with 'if no other node has its data, move that file away'
rm "$DIR/n2/snapshots/map"
node_start n2
has_all

say "without its journal the directory is to be kept, and recover asks whose it is"
node_stop n2
rm -r "$DIR/n2/journal"
refuses_with 'move the directory away, and bring the node back with: dkvctl member replace n2; if no other node'
expect 2 ctl member replace n2
[[ $ERR == *'see dkvctl recover'* ]] || fail "it says: $ERR"
node_stop n1
expect 3 ctl recover --plan "$DIR/n1" "$DIR/n2"
[[ $ERR == *'NAME=DIR'* ]] || fail "it says: $ERR"
expect 2 ctl recover --plan "$DIR/n1" "n3=$DIR/n2"
expect 2 ctl recover --plan "$DIR/n1" "n1=$DIR/n2"
expect 2 ctl recover --plan "n2=$DIR/n1"

say "if the map is lost, too, that of a start with an empty directory does"
rm "$DIR/n2/snapshots/map"
expect 3 ctl recover --plan "$DIR/n1" "n2=$DIR/n2"
[[ $ERR == *'writes into an empty directory'* ]] || fail "it says: $ERR"
node_start n2 --data-dir "$DIR/empty"
wait_until 10 "a map" test -e "$DIR/empty/snapshots/map"
node_stop n2
cp "$DIR/empty/snapshots/map" "$DIR/n2/snapshots"

say "told whose the directory is, it saves the snapshots, and says that later writes may be lost"
expect 9 ctl recover --plan "n1=$DIR/n1" "n2=$DIR/n2"
[[ $ERR == *'1 of 2 shards may lose'* && $ERR != *'ALL KEYS'* ]] || fail "it says: $ERR"
expect 0 ctl recover --apply --yes "$DIR/n1" "n2=$DIR/n2"
read -r -a flags < <(grep -- --initial-cluster <<<"$OUT")
for name in n1 n2; do
    node_start "$name" --data-dir "$DIR/$name.recovered" "${flags[@]}"
done
has_all
