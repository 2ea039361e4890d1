#!/usr/bin/env bash
# One node alone is a cluster, too: put, kill -9, start again, all there.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=1
REPLICAS=1
SHARDS=4
cluster_init "$@"
cluster_start

for round in 1 2 3; do
    for shard in "${!KEY_OF[@]}"; do
        expect_out OK ctl put "${KEY_OF[$shard]}" "round $round"
    done
    node_kill n1
    node_start n1
    cluster_wait_ready
    for shard in "${!KEY_OF[@]}"; do
        expect_out "round $round" ctl get "${KEY_OF[$shard]}"
    done
    say "round $round: killed, started again, all there"
done

mkfifo "$DIR/commands"
"$BIN/dkvctl" -e "$ENDPOINTS" -t 1s <"$DIR/commands" >"$DIR/answers" 2>&1 &
session=$!
OTHERS+=("$session")
exec {commands}>"$DIR/commands"
echo 'put k before' >&"$commands"
wait_until 20 "the first answer" grep -q OK "$DIR/answers"
node_kill n1
echo 'put k after' >&"$commands"
code=0
wait "$session" || code=$?
[[ $code == 5 ]] || fail "a put that nobody was there to get left with $code: $(<"$DIR/answers")"
exec {commands}>&-
say "a session whose node died while it was idle: the next write was not sent, which is said"

command -v strace >/dev/null || { echo "  NOT SHOWN: needs strace" && exit 77; }
say "the name of the data directory is synced: a node that cannot does not start"
mkdir "$DIR/parent"
for _ in new "left by the first start"; do
    expect 4 timeout 20 strace -o /dev/null -P "$DIR/parent" -e inject=fsync:error=EIO "$BIN/dkvd" --name n1 \
        --data-dir "$DIR/parent/new" --http "$(http_of n1)" --client "$(client_of n1)" --peer "$(peer_of n1)"
    [[ $ERR == *"cannot make the names of $DIR/parent/new durable"* ]] || fail "it says: $ERR"
done
