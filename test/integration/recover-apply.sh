#!/usr/bin/env bash
# dkvctl recover --apply: what is left after a lost quorum becomes a new cluster that has every write of the chosen logs
# and serves at once; the old directories stay as they were, and no old member can come in.
# Plain: it moves so much that most of its time with sanitizers would be theirs.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=5
NODE_FLAGS=(--snapshot-bytes 1M)
cluster_init "$@"

# Index and term of every shard in the plan of these directories: "SHARD CHOSEN-LAST" of all that have one.
lasts() {
    "$BIN/dkvctl" recover --plan -o json "$@" 2>/dev/null | sed 's/{"shard":/\n&/g' |
        sed -nE 's/^\{"shard":([0-9]+),.*"term":([0-9]+),"last":([0-9]+),[^}]*"state":"chosen".*/\1 \2 \3/p' |
        awk '$1 > 0'
}
sum() { find "$@" -type f ! -name LOCK -exec sha256sum {} + | sort; }

# Fill a cluster of NODES; what it has is in $DIR/before when its processes are dead.
fill() {
    cluster_start
    "$BIN/hammer" -e "$ENDPOINTS" --for 1s --value-bytes 2K >"$DIR/hammer.out" 2>&1 || fail "$(<"$DIR/hammer.out")"
    expect 0 ctl snapshot
    wait_until 20 "a shard's snapshot at n1" grep -q 'event=snapshot_taken shard=[1-9]' "$DIR/n1.log"
    for ((s = 1; s <= SHARDS; s++)); do
        expect_out OK ctl put "${KEY_OF[$s]}" "of shard $s"
    done
    ctl export 2>/dev/null | sort >"$DIR/before"
    dirs=("${NAMES[@]/#/$DIR/}")
    cluster_kill_all
}

# Recover from these nodes, the others' directories are elsewhere; start what it says, as it says.
recover_and_start() { # NAME...
    local name here=("${@/#/$DIR/}")
    lasts "${dirs[@]}" >"$DIR/lasts"
    ! lasts "${here[@]}" | grep -vxF -f "$DIR/lasts" || fail "the nodes left were behind: nothing to compare"
    before=$(sum "${here[@]}")
    expect 2 "$BIN/dkvctl" recover --apply "${here[@]}"
    [[ $ERR == *'nothing was written'* ]] || fail "said: $ERR"
    compgen -G "$DIR/*.recover*" && fail "written without --yes"
    mkdir "${here[-1]}.recovered"
    expect 1 "$BIN/dkvctl" recover --apply --yes "${here[@]}"
    rmdir "${here[-1]}.recovered"
    expect 1 bash -c 'ulimit -f 4 && exec "$@"' - "$BIN/dkvctl" recover --apply --yes "${here[@]}"
    [[ $ERR == *'the new directories cannot be written'* ]] || fail "said: $ERR"
    expect 1 bash -c 'exec "$@" >/dev/full' - "$BIN/dkvctl" recover --apply --yes "${here[@]}"
    compgen -G "$DIR/*.recover*" && fail "left by attempts that failed"
    expect 0 "$BIN/dkvctl" recover --apply --yes "${here[@]}"
    [[ $(sum "${here[@]}") == "$before" ]] || fail "the old directories were changed"
    read -r -a FLAGS < <(grep -- --initial-cluster <<<"$OUT")
    expect 1 "$BIN/dkvctl" recover --apply --yes "${here[@]}"
    [[ $ERR == *"$DIR/$1.recovered is in the way"* ]] || fail "said: $ERR"
    NAMES=("$@")
    ENDPOINTS=
    for name in "$@"; do
        mv "$DIR/$name" "$DIR/$name.old"
        mv "$DIR/$name.recovered" "$DIR/$name"
        node_start "$name" "${FLAGS[@]}"
        ENDPOINTS+=${ENDPOINTS:+,}$(client_of "$name")
    done
    cluster_wait_ready
}

# The same but for what was written since.
has_rest() { ctl export 2>/dev/null | grep -v '"key":"after"' | sort | cmp -s - "$DIR/before"; }

has_all() {
    ctl export 2>/dev/null | sort | cmp - "$DIR/before" || fail "$1: not what the old cluster had"
}

NODES=3
fill
recover_and_start n2
has_all "one of three"
expect_out OK ctl put after recovery
expect 0 ctl lock after -- sh -c 'echo "$DKV_FENCE"'
((OUT > 1 << 32)) || fail "the token $OUT may have been given out by the nodes that are missing"
say "one node of three is left: as a cluster of one it has every write and takes new ones"

# It dials the nodes of the old cluster; the one that is there is of the new.
: >"$DIR/n3.log"
node_start n3
wait_until 20 "the old member to be refused" grep -qE ' warn .*(REFUSE|cluster)' "$DIR/n3.log"
code=0
quiet ctl_at n3 -t 1s put after theirs || code=$?
[[ $code == [56] ]] || fail "a put at the old member left with exit code $code"
expect_out recovery ctl_at n2 get after
node_kill n3
say "an old member that comes back is refused, and what is put there changes nothing"
cluster_kill_all
expect 0 env -C "$DIR/n2" "$BIN/dkvctl" recover --apply --yes -o json .
made=$(tail -n 1 <<<"$OUT")
[[ $(json_field initial_cluster <<<"$made") == "n2=$(peer_of n2)" && $(json_field shards <<<"$made") == "$SHARDS" &&
    $(json_field directory <<<"$made") == "$DIR/n2.recovered" && -d $DIR/n2.recovered ]] || fail "made: $made"
mkdir "$DIR/n2.old.recovering"
expect 1 "$BIN/dkvctl" recover --apply --yes "$DIR/n2.old"
[[ ! -e $DIR/n2.old.recovered ]] || fail "what an earlier attempt left was used"
[[ -d $DIR/n2.old.recovering ]] || fail "what another attempt has made was removed"
mkdir "$DIR/elsewhere"
ln -s "$DIR/n2.old" "$DIR/elsewhere/n2"
expect 0 "$BIN/dkvctl" recover --apply --yes "$DIR/elsewhere/n2"
[[ -d $DIR/elsewhere/n2.recovered ]] || fail "nothing was made beside the link"
say "--output json says the same, a recovered node can be recovered, what a failed attempt left is not used"
rm -rf "$DIR"/n? "$DIR"/n?.* "$DIR"/*.log

NODES=5
fill
recover_and_start n2 n4 n5
has_all "three of five"
expect_out OK ctl put after recovery
for name in n2 n4 n5; do # each has a replica of every shard: any two serve all
    node_kill "$name"
    wait_until 20 "two of three to have all" has_rest
    node_start "$name" "${FLAGS[@]}"
    cluster_wait_ready
done
cluster_kill_all
for name in n2 n4 n5; do
    node_start "$name" "${FLAGS[@]}"
done
cluster_wait_ready
expect_out recovery ctl get after
say "three nodes of five are left: each has every write, and they outlive the loss of any, and of all processes"

node_kill n4
rm -r "$DIR/n4"
mv "$DIR/n4.old" "$DIR/n4"
node_start n4 "${FLAGS[@]}"
node_wait n4 20
[[ $EXIT_CODE == 3 ]] || fail "an old directory with the new flags: exit code $EXIT_CODE: $(tail -n 3 "$DIR/n4.log")"
rm -r "$DIR/n4"
: >"$DIR/n4.log"
node_start n4 "${FLAGS[@]}"
wait_until 20 "the empty directory to be refused" grep -q 'member replace' "$DIR/n4.log"
say "with the new flags an old directory is refused with exit 3, and an empty one as a lost one"
cluster_kill_all
rm -rf "$DIR"/n? "$DIR"/n?.* "$DIR"/*.log

fill
recover_and_start n1 n2
gone=0
for ((s = 1; s <= SHARDS; s++)); do
    if grep -q "^$s " <(lasts "$DIR/n1.old" "$DIR/n2.old"); then
        expect_out "of shard $s" ctl get "${KEY_OF[$s]}"
    else
        gone=$((gone + 1))
        expect 3 ctl get "${KEY_OF[$s]}"
        expect 0 ctl -o json put "${KEY_OF[$s]}" first
        (($(json_field id <<<"$OUT") > 1 << 32)) || fail "shard $s gives out old ids again: $OUT"
    fi
    expect_out OK ctl put "${KEY_OF[$s]}" again
    expect_out again ctl get "${KEY_OF[$s]}"
done
((gone > 0)) || fail "no shard was lost: the test shows less than it says"
say "two nodes of five are left: a shard without a replica begins empty, all others have every write, all take writes"
