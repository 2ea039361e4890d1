#!/usr/bin/env bash
# dkvctl recover --plan: after a lost quorum, what the directories that are left have for every shard, from which one to
# go on, and what is lost. It agrees with log dump, changes nothing, and when it says that nothing is lost, that is so.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=5
SHARDS=5
NODE_FLAGS=(--snapshot-bytes 1M)
cluster_init "$@"
cluster_start

recover() { "$BIN/dkvctl" recover --plan "$@"; }
# One field of each shard in the JSON plan on stdin: "SHARD VALUE" per line.
per_shard() { sed 's/{"shard":/\n&/g' | sed -nE 's/^\{"shard":([0-9]+),.*"'"$1"'":("([^"]*)"|([0-9]+|null)),.*/\1 \3\4/p'; }
shards_with() { per_shard "$1" <"$DIR/plan" | awk -v v="$2" '$1 > 0 && $2 == v { print $1 }'; }

"$BIN/hammer" -e "$ENDPOINTS" --for 2s --value-bytes 2K >"$DIR/hammer.out" 2>&1 ||
    fail "hammer: $(<"$DIR/hammer.out")"
expect 0 ctl snapshot
wait_until 20 "a shard's snapshot at n1" grep -q 'event=snapshot_taken shard=[1-9]' "$DIR/n1.log"
for ((s = 1; s <= SHARDS; s++)); do
    expect_out OK ctl put "${KEY_OF[$s]}" "of shard $s"
    read -ra at < <(replicas_of "${KEY_OF[$s]}")
    printf '%s %s\n' "$s" "${at[*]}" >>"$DIR/places"
done

expect 1 recover "$DIR/n1"
[[ $OUT == '' && $ERR == *"a dkvd uses $DIR/n1"* ]] || fail "printed '$OUT', said '$ERR'"
say "the directory of a running node is refused"
cluster_kill_all

# Two of five are left: a shard has two, one or no replica among n1 and n2.
rm "$DIR/n2/LOCK"
sum() { find "$DIR"/n[12] -type f -exec sha256sum {} + | sort; }
before=$(sum)
code=0
recover -o json "$DIR/n1" "$DIR/n2" >"$DIR/plan" 2>"$DIR/words" || code=$?
[[ $code == 9 ]] || fail "exit code $code instead of 9: $(<"$DIR/words")"
[[ $(sum) == "$before" ]] || fail "the directories were changed"
while read -r s places; do
    left=$(tr ' ' '\n' <<<"$places" | awk '/^n[12]$/ { n++ } END { print n + 0 }')
    want=unknown
    ((left == 0)) && want=everything
    ((left == 2)) && want=none
    grep -qx "$s" <(shards_with loss $want) || fail "shard $s on $places: not '$want' in $(<"$DIR/plan")"
    grep -qx "$s" <(shards_with here "$left") || fail "shard $s on $places: not $left here in $(<"$DIR/plan")"
done <"$DIR/places"
for want in none unknown everything; do
    [[ -n $(shards_with loss $want) ]] || fail "no shard has the loss '$want': the test shows less than it says"
done
lost=$(shards_with loss everything | paste -sd, | sed 's/,/, /g')
grep -qF "ALL KEYS of $(shards_with loss everything | wc -l) of $SHARDS shards are lost, no replica is left here: $lost" \
    "$DIR/words" || fail "said: $(<"$DIR/words")"
say "two nodes of five: none, some or all of a shard is lost, as many of its replicas are left; nothing is changed"

# How far a log goes is what log dump prints.
sed 's/{"shard":/\n&/g' "$DIR/plan" |
    sed -nE 's/^\{"shard":([0-9]+),.*"node":"n1","term":([0-9]+),"last":([0-9]+),.*/\1 \2 \3/p' >"$DIR/logs"
[[ -s $DIR/logs ]] || fail "no log of n1 in $(<"$DIR/plan")"
while read -r s term last; do
    IFS=' ' read -r id at < <("$BIN/dkvctl" log dump --shard "$s" "$DIR/n1" | tail -n 1 |
        sed -E 's/^\{"id":([0-9]+),.*"term":([0-9]+),.*/\1 \2/')
    [[ $id == "$last" && $at == "$term" ]] || fail "shard $s of n1 ends with $id, $at; the plan says $last, $term"
done <"$DIR/logs"
say "last index and term of each log are those that log dump prints"

expect 9 recover "$DIR/n1" "$DIR/n2"
grep -qE '^1 +n[12] +3 +' <<<"$OUT" || fail "no row of shard 1 in $OUT"
expect 2 recover "$DIR/n1" "$DIR/n1"
[[ $ERR == *'both of node n1'* ]] || fail "said: $ERR"
expect 2 recover
expect 2 "$BIN/dkvctl" recover "$DIR/n1"
expect 3 recover "$DIR/nowhere"
[[ ! -e $DIR/nowhere ]] || fail "a directory was made"
rm "$DIR"/n1/snapshots/*.snap
expect 9 recover "$DIR/n1"
[[ $ERR == *'a snapshot of n1 is missing or damaged'* ]] || fail "lost snapshots are not told: $ERR"
cp -a "$DIR/n2" "$DIR/damaged"
"$BIN/flips" one "$DIR/damaged/journal" 7 >/dev/null
expect 0 recover "$DIR"/n[2-5]
expect 9 recover "$DIR"/n[3-5] "$DIR/damaged" # it is no voter to count on
[[ $OUT == *" damaged "*"$DIR/damaged"* && $ERR == *'journal of n2 is damaged'*'.seg: offset '* ]] ||
    fail "printed '$OUT', said '$ERR'"
expect 9 recover -o json "$DIR/n3" "$DIR/damaged"
[[ $OUT == *'"damage":null'*'"state":"damaged","damage":"'*'.seg: offset '* ]] || fail "printed '$OUT'"
echo rubbish >"$DIR/damaged/snapshots/map"
expect 10 recover "$DIR/n3" "$DIR/damaged"
[[ $OUT == '' && $ERR == *"$DIR/damaged: its file map"* ]] || fail "printed '$OUT', said '$ERR'"
say "the same directory twice, none, a lost snapshot, a damaged journal or map: each is told"

# Where all shards have a majority nothing is lost, and the nodes serve as they are: unless they lack their snapshots.
expect 0 recover "$DIR"/n[1-5]
[[ $ERR == *'a node that lacks a snapshot does not start'* ]] || fail "said: $ERR"
rm -r "$DIR/n1"
expect 0 recover "$DIR/n2" "$DIR/n3" "$DIR/n4" "$DIR/n5"
[[ $ERR == *'nothing is lost'* ]] || fail "said: $ERR"
for name in n2 n3 n4 n5; do
    node_start "$name"
done
ENDPOINTS=$(endpoints_but n1)
cluster_wait_ready
for ((s = 1; s <= SHARDS; s++)); do
    expect_out "of shard $s" ctl get "${KEY_OF[$s]}"
done
say "four of five have every write, the plan says so, and they serve"
