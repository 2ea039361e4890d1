#!/usr/bin/env bash
# Each node sends 4 Mbit/s, so a value of 1 MB takes seconds to the leader and from there to the others. Heartbeats do not
# wait behind it, neither in a node nor in its kernel, and the node that passes it on does so once.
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
term() { look status -o json | sed 's/{"id":/\n&/g' | grep '^{"id":1,"leader"' | json_field term; } # of the shard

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

before=$(term)
expect 0 curl -fsS -X PUT --data-binary "@$DIR/long" "http://$(http_of "$other")/v1/kv/long?timeout=30s"
((before > 0 && $(term) == before)) || fail "the term was $before, and is $(term)"
(($(sent_by "$other") < 1500000)) || fail "$other has sent $(sent_by "$other") bytes for it"
