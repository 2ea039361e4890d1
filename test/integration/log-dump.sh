#!/usr/bin/env bash
# dkvctl log dump: the entries of a stopped node, in the form that is promised; of a running one nothing, of a damaged
# one nothing but where the damage is.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
cluster_start

for i in 1 2 3 4 5; do
    expect_out OK ctl put "key$i" "value$i"
done
expect_out OK ctl put key5 myvalue
expect_out 1 ctl delete key1
printf '\xff\xfe' | expect_out OK ctl put bytes
expect 4 ctl put key4 never --if-absent
shard=$(shard_of key5)
expect_out -4 ctl incr number -- -4
expect_out OK ctl touch number --ttl 1h
printf 'then\nget key2\n' | expect 0 ctl txn
DKVCTL_YES=1 expect 2 ctl delete --prefix number
expect_out 1 ctl delete --prefix number --yes

expect 1 "$BIN/dkvctl" log dump "$DIR/n1"
[[ $OUT == '' && $ERR == *"a dkvd uses $DIR/n1"* ]] || fail "printed '$OUT', said '$ERR'"
say "the directory of a running node is refused"

for name in "${NAMES[@]}"; do
    node_stop "$name"
done
"$BIN/dkvctl" log dump "$DIR/n1" >"$DIR/dump"
has() { grep -qE "$1" "$DIR/dump" || fail "no line like $1 in $(cat "$DIR/dump")"; }
has '^\{"id":[0-9]+,"operation":"SET","key":"key5","value":"myvalue","shard":'"$shard"',"term":[0-9]+,"committed":true\}$'
has '^\{"id":[0-9]+,"operation":"DELETE","key":"key1","shard":[0-9]+,"term":[0-9]+,"committed":true\}$'
has '"key":"bytes","value":\{"base64":"//4="\}'
has '"operation":"BARRIER","shard":0,'
has '"operation":"INCR","key":"number","delta":-4,'
has '"operation":"TOUCH","key":"number","ttl_ms":3600000,'
has '"operation":"SET","key":"key4","value":"never","conditional":true,'
has '"operation":"TXN","value":'
has '"operation":"DELETE_PREFIX","key":"number",'
[[ $(grep -c '"key":"key5"' "$DIR/dump") == 2 ]] || fail "key5 was set twice"
say "every entry is there, with its shard, its term and whether it is committed: $(wc -l <"$DIR/dump") lines"

sed -E 's/.*"shard":([0-9]+),.*/\1/' "$DIR/dump" | sort -nu >"$DIR/shards"
while read -r s; do
    grep "\"shard\":$s," "$DIR/dump" >"$DIR/wanted"
    "$BIN/dkvctl" log dump --shard "$s" "$DIR/n1" | cmp - "$DIR/wanted" || fail "--shard $s prints something else"
    sed -E 's/^\{"id":([0-9]+),.*/\1/' "$DIR/wanted" | sort -nuc || fail "ids of shard $s are not in order"
done <"$DIR/shards"
say "--shard prints the lines of one shard, each id once and in order"

sum() { (cd "$DIR/n1" && sha256sum -- LOCK journal/*.seg); }
before=$(sum)
"$BIN/dkvctl" log dump "$DIR/n1" | cmp - "$DIR/dump" || fail "a second dump differs"
[[ $(sum) == "$before" ]] || fail "the journal was changed"
read_only() { # COMMAND...: with a read-only n1
    unshare -m sh -c 'mount --bind "$0" "$0" && mount -o remount,bind,ro "$0" && exec "$@"' "$DIR/n1" "$@"
}
if read_only true 2>/dev/null; then
    read_only "$BIN/dkvctl" log dump "$DIR/n1" | cmp - "$DIR/dump" || fail "a read-only directory is dumped otherwise"
else
    echo "  NOT SHOWN: a read-only directory needs a mount"
fi
: >"$DIR/n1.log"
node_start n1
wait_until 20 "n1 to have read its journal" grep -q event=voting "$DIR/n1.log"
node_stop n1
say "dumping changes nothing, and the node starts afterwards"

expect 3 "$BIN/dkvctl" log dump "$DIR/nowhere"
[[ ! -e $DIR/nowhere ]] || fail "a directory was made"
expect 2 "$BIN/dkvctl" log dump
"$BIN/flips" one "$DIR/n1/journal" 7 >/dev/null
expect 10 "$BIN/dkvctl" log dump "$DIR/n1"
[[ $OUT == '' ]] || fail "a damaged journal was printed"
grep -q '\.seg: offset [0-9]' <<<"$ERR" || fail "no file and offset in: $ERR"
say "a damaged journal: exit 10, with file and offset"

rm "$DIR"/n2/journal/*.seg
expect 3 "$BIN/dkvctl" log dump "$DIR/n2"
[[ $ERR == *'it is empty'* ]] || fail "said: $ERR"
