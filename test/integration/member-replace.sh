#!/usr/bin/env bash
# A node that lost its data directory is brought back with dkvctl member replace: its data is copied from the others while
# clients go on, and then it counts as much as any other. The directory it had before is refused for ever.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=4
cluster_init "$@"
cluster_start

"$BIN/hammer" -e "$ENDPOINTS" >"$DIR/hammer.out" 2>"$DIR/hammer.log" &
hammer=$!
OTHERS+=("$hammer")

writes_go_on() { wait_until 30 "writes to flow" commits_passed $(($(commits) + 100)); }
node_refuses() { [[ $(ctl_but n3 -t 2s member list -o json) == *'"name":"n3"'*'"up":false'* ]]; }

lose_directory() { # keep as NAME
    node_kill n3
    mv "$DIR/n3" "$DIR/$1"
    wait_until 20 "n3 to be missed" node_refuses
}

# --wait ends when every replica of n3 votes, that of group 0 included, of which status tells nothing.
replace_and_wait() {
    local waiting
    : >"$DIR/wait.out"
    "$BIN/dkvctl" -e "$(endpoints_but n3)" -q member replace n3 --wait >"$DIR/wait.out" 2>&1 &
    waiting=$!
    wait_until 20 "the answer" test -s "$DIR/wait.out"
    grep -q OK "$DIR/wait.out" || fail "replace: $(<"$DIR/wait.out")"
    node_start n3
    wait_until 90 "--wait to end" process_is_gone "$waiting"
    wait "$waiting" || fail "--wait: $(<"$DIR/wait.out")"
    n3_is_back || fail "--wait ended too early: $SEEN"
    expect 2 ctl_but n3 member replace n3
}

# Every shard has n3 as a voter, and n3 serves its data. The reads are stale ones, which a node passes on only while it is being
# filled: a linearizable one also when the leader is late. SEEN: the last answer; a moment later all may be well.
n3_is_back() {
    local shard
    SEEN=$(ctl -t 2s status -o json 2>&1) || return 1
    (($(grep -o '"node":"n3","role":"voter"' <<<"$SEEN" | wc -l) == SHARDS)) || return 1
    for shard in "${!KEY_OF[@]}"; do
        SEEN=$(ctl_at n3 -c stale -o json get --meta "${KEY_OF[$shard]}" 2>&1) || return 1
        [[ $(json_field node <<<"$SEEN") == n3 && $(json_field value <<<"$SEEN") == "value-$shard" ]] || return 1
    done
}

# Bytes that came to that node because a map moved replicas there.
moved() { ctl_at "$1" metrics | sed -n 's/^dkv_ring_moves_bytes_total{.*} //p'; }

for shard in "${!KEY_OF[@]}"; do
    ctl put "${KEY_OF[$shard]}" "value-$shard" >/dev/null || fail "put"
done
writes_go_on

say "replace is refused while the node is up, and for a node that does not exist"
expect 2 ctl member replace n3
expect 2 ctl member replace n9

say "a lost directory: replaced, its data copied back, clients going on"
lose_directory lost
writes_go_on
replace_and_wait
(($(moved n3) > 1000)) || fail "$(moved n3) bytes moved to n3"
[[ $(moved n1) == 0 ]] || fail "$(moved n1) bytes moved to n1"

say "each of the others may be killed now, and everything is still there"
for name in n1 n2; do
    node_kill "$name"
    writes_go_on
    for shard in "${!KEY_OF[@]}"; do
        wait_until 20 "shard $shard" serves_itself n3 "${KEY_OF[$shard]}"
        expect_out "value-$shard" ctl_at n3 get "${KEY_OF[$shard]}"
    done
    node_start "$name"
    wait_until 30 "$name to serve" serves_itself "$name" "${KEY_OF[1]}"
done

say "the directory it had before is refused"
node_stop n3
mv "$DIR/n3" "$DIR/second"
mv "$DIR/lost" "$DIR/n3"
: >"$DIR/n3.log"
node_start n3
node_wait n3 20
[[ $EXIT_CODE == 3 ]] || fail "n3 left with exit code $EXIT_CODE: $(tail -n 3 "$DIR/n3.log")"
grep -q 'given up' "$DIR/n3.log" || fail "the message does not say why: $(tail -n 3 "$DIR/n3.log")"

say "the one it has now is not"
rm -rf "${DIR:?}/n3"
mv "$DIR/second" "$DIR/n3"
node_start n3
wait_until 30 "n3 to be back" n3_is_back
wait_until 30 "n3 to have caught up" serves_itself n3 "${KEY_OF[1]}"
writes_go_on
[[ $(moved n3) == 0 ]] || fail "what n3 had missed counts as moved: $(moved n3) bytes"

say "lost and replaced once more; --wait ends when it is back"
lose_directory second
expect 5 ctl_but n3 -q member replace n3 --wait --wait-limit 1s
grep -q '0 of 5 replicas have caught up' "$DIR/stderr" || fail "--wait-limit: $(<"$DIR/stderr")"
: >"$DIR/n3.log"
replace_and_wait
writes_go_on

kill -TERM "$hammer"
wait_until 120 "the hammer's verdict" process_is_gone "$hammer"
wait "$hammer" || fail "$(cat "$DIR/hammer.out" "$DIR/hammer.log")"
OTHERS=()
say "$(<"$DIR/hammer.out")"
