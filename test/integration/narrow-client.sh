#!/usr/bin/env bash
# A client has 2 Mbit/s. A long value goes once, a watcher gets it though that takes longer than its timeout, and import and
# restore send no more at a time than the link carries in theirs.
source "$(dirname "$0")/../lib/cluster.sh"
own_world "$@"
NODES=1
REPLICAS=1
cluster_init "$@"
ip link set lo mtu 1500
mkdir "$DIR/n1" # only the link is to be slow: after a sync of seconds a write is sent again, and rightly so
mount -t tmpfs tmpfs "$DIR/n1"
MOUNTS+=("$DIR/n1")

narrow() { tc qdisc add dev lo root tbf rate 2mbit burst 16kb latency 100ms; }
widen() { tc qdisc delete dev lo root; }
carried() { tc -s qdisc show dev lo | awk '$1 == "Sent" { print $2 }'; }
has_heard() { (($(stat -c %s "$DIR/heard") > $1)); } # BYTES
hears_a_put() { quiet ctl put long short && has_heard 0; }

quiet narrow || { say "NOT SHOWN: needs a kernel with the queueing discipline tbf" && exit 77; }
cluster_start
head -c 1000000 /dev/zero | tr '\0' x >"$DIR/long"

say "what a client has given up is not sent on behind its back"
usual=$(</proc/sys/net/ipv4/tcp_wmem)
echo 4096 4194304 4194304 >/proc/sys/net/ipv4/tcp_wmem # the kernel takes all at once
expect 6 ctl -t 2s put long "@$DIR/long"
echo "$usual" >/proc/sys/net/ipv4/tcp_wmem
[[ $ERR == *"while the request was on its way"* ]] || fail "it says: $ERR"
left=$(ss -Htn state fin-wait-1 | awk '$2 > 16384')
[[ -z $left ]] || fail "the kernel still has the rest: $left"

say "a value that takes four seconds, with another endpoint at hand"
before=$(carried)
expect_out OK "$BIN/dkvctl" -e "$ENDPOINTS,localhost:$(client_port n1)" -t 60s put once "@$DIR/long"
(($(carried) - before < 1300000)) || fail "the link has carried $(($(carried) - before)) bytes for it"

say "the same as an event"
"$BIN/dkvctl" -e "$ENDPOINTS" -t 3s watch long >"$DIR/heard" 2>"$DIR/watcher" &
OTHERS+=("$!")
wait_until 20 "the watcher to hear a put" hears_a_put
expect_out OK ctl -t 60s put long "@$DIR/long"
wait_until 30 "the watcher to hear of the long value" has_heard 1000000
expect 0 ctl delete long
expect 0 ctl delete once

say "seven seconds of lines, of which each has five; then their backup"
for ((i = 0; i < 170; i++)); do printf 'k%d\t%010000d\n' "$i" "$i"; done >"$DIR/lines"
expect 0 ctl import "$DIR/lines"
widen
expect 0 ctl backup "$DIR/backup"
narrow
expect 0 ctl restore --overwrite "$DIR/backup"
[[ $OUT == "170 keys stored"* ]] || fail "restore says: $OUT"
