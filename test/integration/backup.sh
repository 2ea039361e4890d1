#!/usr/bin/env bash
# A backup of a running cluster has all that was acknowledged before it, each shard as of one moment, though clients go on
# and the node dies that it is read from; it goes back into a cluster of another size, and no damaged one does.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=4
LEAKS=1
cluster_init "$@"
cluster_start

values=6000 # of 1 KiB, which hardly get shorter
tags=()     # one for each shard: {tag} puts a key beside it

# Both keys of each pair change in one transaction, until there is a file $DIR/stop.
write_pairs() {
    local n tag
    for ((n = 1; ; n++)); do
        for tag in "${tags[@]}"; do
            [[ ! -e $DIR/stop ]] || return 0
            printf 'then\nput {%s}left %d\nput {%s}right %d\n' "$tag" "$n" "$tag" "$n" | ctl -t 20s txn >/dev/null
        done
    done
}

# Of each shard a pair that is one moment's, and at least what it was when the backup began.
pairs_are_whole() {
    local tag left right
    for tag in "${tags[@]}"; do
        left=$(ctl get "{$tag}left")
        right=$(ctl get "{$tag}right")
        [[ $left == "$right" ]] || fail "the pair of $tag is torn: $left and $right"
        ((left >= 1)) || fail "the pair of $tag is older than the backup"
    done
}

has_file_in() { [[ $(readlink "/proc/$1/fd"/* 2>/dev/null) == *"$2/"* ]]; } # PID FOLDER
file_has() { [[ -e $1 && $(stat -c %s "$1") -ge $2 ]]; } # FILE BYTES

say "keys of all kinds"
head -c $((values * 768)) /dev/urandom | base64 -w 1024 | awk '{ printf "key-%05d\t%s\n", NR, $0 }' >"$DIR/values"
expect 0 ctl -t 60s import "$DIR/values"
expect 0 ctl put --ttl 1h lives-an-hour x
expect 0 ctl put --ttl 100ms dies-soon x
printf '{"key":{"base64":"AP8K"},"value":{"base64":"/wA="}}\n{"key":"empty","value":""}\n' | ctl import >/dev/null
tags=("${KEY_OF[@]}")
for tag in "${tags[@]}"; do
    expect 0 ctl put "!{$tag}" 'the first of its shard'
    expect 0 ctl mput --format tsv <<<"{$tag}left"$'\t1\n'"{$tag}right"$'\t1'
done

say "a backup while clients write, through the death of the node that it is read from"
write_pairs &
OTHERS+=($!)
ctl --trace -t 2s backup --rate 2M - >"$DIR/hot" 2>"$DIR/trace" &
pid=$!
wait_until 30 "the first MiB of the backup" file_has "$DIR/hot" 1000000
name=$(sed -n 's/.*op=read_snapshot.* node=\(n[0-9]\) .*/\1/p' "$DIR/trace" | tail -n 1)
node_kill "$name"
code=0
wait "$pid" || code=$?
[[ $code == 0 ]] || fail "exit code $code: $(grep -v ^trace: "$DIR/trace")"
grep -q 'at node '"$name"': .*; asking on' "$DIR/trace" || fail "not a word of $name's death: $(grep -v ^trace: "$DIR/trace")"
touch "$DIR/stop"
wait "${OTHERS[0]}" || fail "the writer failed"
expect 0 ctl backup verify - <"$DIR/hot"

say "the next one does not wait for that node"
for other in "${NAMES[@]}"; do
    [[ $other != "$name" ]] || continue
    ctl_at "$other" --trace backup --rate 0 - >/dev/null 2>"$DIR/trace" || fail "at $other: $(tail -n 1 "$DIR/trace")"
    ! grep "at node $name" "$DIR/trace" || fail "$other was told to ask $name"
done
node_start "$name"
cluster_wait_ready

say "a backup with nobody writing, into a file that is there"
expect 3 ctl get dies-soon
ctl -t 60s -q export >"$DIR/before"
echo old >"$DIR/cold"
expect 0 ctl backup --rate 0 "$DIR/cold"
expect 0 ctl -o json backup verify "$DIR/cold"
[[ $(json_field keys <<<"${OUT%%\"shards\"*}") == $(wc -l <"$DIR/before") ]] || fail "the manifest is of other keys: $OUT"
[[ $(grep -o '"id":' <<<"$OUT" | wc -l) == "$SHARDS" ]] || fail "the manifest has other shards: $OUT"
expect 2 ctl backup
expect 2 ctl backup a b

say "what cannot be written leaves the file as it was, and nothing beside it"
mkdir "$DIR/out"
echo before >"$DIR/out/file"
expect 1 ctl backup /dev/full
expect 1 bash -c "ulimit -f 1000; exec '$BIN/dkvctl' -e '$ENDPOINTS' backup --rate 0 '$DIR/out/file'"
[[ $ERR == *'the file is as it was'* ]] || fail "said $ERR"
ln -s out/file "$DIR/latest"
expect 1 bash -c "ulimit -f 1000; exec '$BIN/dkvctl' -e '$ENDPOINTS' backup --rate 0 '$DIR/latest'"
expect_out before cat "$DIR/out/file"
expect 5 "$BIN/dkvctl" -e "127.0.0.1:$((PORT_BASE + 31))" -t 300ms backup "$DIR/out/file"
"$BIN/dkvctl" -e "$ENDPOINTS" backup --rate 1M "$DIR/out/file" 2>/dev/null &
pid=$!
wait_until 20 "the backup to begin" has_file_in "$pid" "$DIR/out"
{ kill -KILL "$pid" && wait "$pid"; } 2>/dev/null || true
expect_out before cat "$DIR/out/file"
expect_out file ls "$DIR/out"
expect 0 ctl backup --rate 0 "$DIR/latest"
expect_out out/file readlink "$DIR/latest"
expect 0 ctl backup verify "$DIR/out/file"
ln -s out/gone "$DIR/dangling"
expect 1 ctl backup --rate 0 "$DIR/dangling"
expect_out file ls "$DIR/out"

say "another cluster: one node, three shards, and a smaller limit for values"
cluster_kill_all
rm -rf "$DIR"/n[123]
NODES=1 REPLICAS=1 SHARDS=3 TOKEN=another
NODE_FLAGS=(--max-value 1000)
cluster_start

say "no damaged file is restored, not even in part"
size=$(stat -c %s "$DIR/cold")
for ((at = 0; at < 10; at++)); do
    cp "$DIR/cold" "$DIR/damaged"
    offset=$((size * at / 10 + at))
    byte=$(od -An -tu1 -j "$offset" -N 1 "$DIR/cold")
    printf '%b' "\\x$(printf %02x $((byte ^ 4)))" | dd of="$DIR/damaged" bs=1 seek="$offset" conv=notrunc status=none
    expect 9 ctl backup verify "$DIR/damaged"
    head -c "$offset" "$DIR/cold" >"$DIR/cut"
    expect 9 ctl backup verify "$DIR/cut"
done
expect 9 ctl restore "$DIR/damaged"
expect 9 ctl restore "$DIR/values"
[[ $ERR == *'is no backup'* ]] || fail "said $ERR"
expect 1 ctl restore "$DIR/no-such-file"
expect_out 0 ctl scan --count

say "what stops it is told, and the same goes on later"
expect 8 ctl restore "$DIR/cold"
[[ $ERR == *'restore: stopped: of '*'--if-absent goes on'* ]] || fail "said $ERR"
expect 8 ctl -t 60s --keep-going restore --if-absent "$DIR/cold"
[[ $ERR != *'not sent'* ]] || fail "said $(tail -n 1 <<<"$ERR")"
refused=$(grep -c '^dkvctl: restore: "' <<<"$ERR")
expect_out $(($(wc -l <"$DIR/before") - refused)) ctl -t 60s scan --count

say "so is Ctrl-C"
node_signal STOP n1
"$BIN/dkvctl" -e "$ENDPOINTS" restore --overwrite "$DIR/cold" 2>"$DIR/said" &
restore=$!
OTHERS+=("$restore")
wait_until 20 "the first keys to be sent" process_hears_ctrl_c "$restore"
kill -INT "$restore"
code=0
wait "$restore" || code=$?
[[ $code == 130 || $code == 6 ]] || fail "left with $code" # 6: what was on its way may be stored
[[ $(<"$DIR/said") == *'restore: stopped: of '*' keys 0 are there, '*'the same again'* ]] || fail "said $(<"$DIR/said")"
node_signal CONT n1
NODE_FLAGS=()
node_stop n1
cluster_restart_all
expect 4 ctl restore "$DIR/cold"
expect 2 ctl restore --if-absent --overwrite "$DIR/cold"
expect 0 ctl -t 60s restore --if-absent "$DIR/cold"
ctl -t 60s -q export | cmp - "$DIR/before" || fail "the restored keys are not those of the backup"
ttl=$(ctl -o json get --meta lives-an-hour | json_field ttl_ms)
((ttl > 3000000 && ttl <= 3600000)) || fail "what had an hour to live has $ttl ms"

say "the backup that was made meanwhile: nothing is torn"
expect 0 ctl -t 60s restore --overwrite "$DIR/hot"
pairs_are_whole
expect_out "$(wc -l <"$DIR/before")" ctl -t 60s scan --count

say "the only snapshot of a shard rots: a backup has it written anew, and the node can start from that"
expect 0 ctl backup --rate 0 "$DIR/sound"
for file in "$DIR"/n1/snapshots/*; do
    [[ $(stat -c %s "$file") -lt 1000000 ]] || rotten=$file
done
printf 'rot!' | dd of="$rotten" bs=1 seek=900000 conv=notrunc status=none
expect 0 ctl backup --rate 0 "$DIR/mended"
[[ $ERR == *'its snapshot is damaged'* ]] || fail "said $ERR"
expect 0 ctl backup verify "$DIR/mended"
node_stop n1
cluster_restart_all
expect_out "$(wc -l <"$DIR/before")" ctl -t 60s scan --count
