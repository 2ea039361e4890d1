#!/usr/bin/env bash
# Each node sends 4 Mbit/s, so a value of 1 MB takes seconds to the leader and from there to the others. Heartbeats do not
# wait behind it, neither in a node nor in its kernel, and the node that passes it on does so once. A transfer waits for it.
# Alone: a heartbeat that is late for want of a processor looks the same.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/network.sh"
own_world "$@"
quiet nft list tables || { say "NOT SHOWN: needs nft (package nftables)" && exit 77; }
SHARDS=1
cluster_init "$@"
network_begin

at() { (node_exec "$@"); } # NAME COMMAND...
narrow() { at "$1" tc qdisc add dev eth0 root tbf rate 4mbit burst 4kb latency 200ms; }
sent_by() { at "$1" tc -s qdisc show dev eth0 | awk '$1 == "Sent" { print $2 }'; }
both_backlogs() { [[ $(ctl_at "$1" metrics | grep -c "^dkv_peer_backlog_bytes{.*} $2") == 2 ]]; } # NAME FIRST-DIGIT

# Only the links are to be slow, and to lose nothing: TCP can take over a second to recover from a full queue. So little
# is in flight, but a kernel takes all that it is given.
for name in n1 n2 n3; do
    mkdir "$DIR/$name"
    mount -t tmpfs tmpfs "$DIR/$name"
    MOUNTS+=("$DIR/$name")
    at "$name" tee /proc/sys/net/ipv4/tcp_rmem >/dev/null <<<"4096 32768 32768"
    at "$name" tee /proc/sys/net/ipv4/tcp_wmem >/dev/null <<<"4096 4194304 4194304"
done
cluster_start
cluster_wait_spread
leader=$(leader_of long)
other=n$((${leader#n} % 3 + 1))
head -c 1000000 /dev/zero | tr '\0' x >"$DIR/long"
expect_out OK ctl put long short
wait_until 10 "$other to catch up" serves_itself "$other" long
for name in n1 n2 n3; do
    quiet narrow "$name" || { say "NOT SHOWN: needs a kernel with the queueing discipline tbf" && exit 77; }
done

before=$(term_of 1)
expect 0 curl -fsS -X PUT --data-binary "@$DIR/long" "http://$(http_of "$other")/v1/kv/long?timeout=30s"
((before > 0 && $(term_of 1) == before)) || fail "the term was $before, and is $(term_of 1)"
(($(sent_by "$other") < 1500000)) || fail "$other has sent $(sent_by "$other") bytes for it"

say "a leader with seconds of entries on its links hands over, and once"
wait_until 20 "the links of $leader to drain" both_backlogs "$leader" 0
curl -fsS -X PUT --data-binary "@$DIR/long" "http://$(http_of "$leader")/v1/kv/long?timeout=30s" >"$DIR/put.out" 2>&1 &
writer=$!
wait_until 20 "the links of $leader to fill" both_backlogs "$leader" '[1-9]'
expect 0 ctl_at "$other" -t 30s leader transfer 1
wait "$writer" || fail "the put under way: $(<"$DIR/put.out")"
[[ $OUT != "$leader" && $(term_of 1) == $((before + 1)) ]] || fail "from $leader in term $before to $OUT in term $(term_of 1)"
