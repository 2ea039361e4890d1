#!/usr/bin/env bash
# member replace --wait ends neither too early nor too late.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/disk.sh"
command -v strace >/dev/null || { echo "  NOT SHOWN: needs strace" && exit 77; }
NODES=4 SHARDS=2 # n4 has a replica of shard 2 alone, and does not lead it
cluster_init "$@"
cluster_start
cluster_wait_spread

has_all() { [[ $(look shard show 2 | awk '$1 == "n4" { print $4 }') == 0 ]]; }
is_missed() { [[ $(ctl_at n1 member list -o json) == *'"name":"n4"'*'"up":false'* ]]; }

say "former replicas have all of an idle shard, and the node that is asked has not the new map yet: they do not count"
wait_until 20 "n4 to have all" has_all
wait_until 20 "n1 to lead group 0" quiet look leader transfer 0 n1
node_kill n4
wait_until 20 "n4 to be missed" is_missed
disk_slow n2 200 # it acts upon a map when that is on its disk
expect 5 ctl_at n2 -q member replace n4 --wait --wait-limit 1s
[[ $OUT == OK && $ERR == *'replicas have caught up'* ]] || fail "--wait-limit: $OUT $ERR"

say "while clients write, a node whose disk is slower than the others never has all: it need not"
disk_let_go
"$BIN/hammer" -e "$(endpoints_but n4)" >/dev/null 2>&1 &
hammer=$!
OTHERS+=("$hammer")
"$BIN/dkvctl" -e "$(endpoints_but n4)" -q member replace n4 --wait --wait-limit 30s >"$DIR/wait.out" 2>&1 &
waiting=$!
OTHERS+=("$waiting")
wait_until 20 "the answer" test -s "$DIR/wait.out"
rm -rf "${DIR:?}/n4"
node_start n4
disk_slow n4 100
wait "$waiting" || fail "--wait: $(<"$DIR/wait.out")"

say "a node without any replica is waited for until it answers"
disk_let_go
kill -KILL "$hammer"
cluster_kill_all
rm -rf "$DIR"/n[1-4]
SHARDS=1 TOKEN=another
cluster_start
node_kill n4
rm -rf "${DIR:?}/n4"
wait_until 20 "n4 to be missed" is_missed
expect 5 ctl_but n4 -q member replace n4 --wait --wait-limit 1s
"$BIN/dkvctl" -e "$(endpoints_but n4)" -q member replace n4 --wait --wait-limit 30s >"$DIR/none.out" 2>&1 &
waiting=$!
OTHERS+=("$waiting")
wait_until 20 "the answer" test -s "$DIR/none.out"
node_start n4
wait "$waiting" || fail "--wait: $(<"$DIR/none.out")"
