#!/usr/bin/env bash
# Whoever has mistyped --initial-cluster learns from a node's health whom it misses, and from its log where it calls them and
# what comes of that. Of a link that goes down the log says why.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
cluster_plan

say "nobody listens where n2 is called, and the address of n3 is a port for clients"
node_start n1 --initial-cluster "n1=$(peer_of n1),n2=$(peer_of n2),n3=$(client_of n1)"
expect_logged n1 "warn event=unreachable node=n2 address=$(peer_of n2) reason=\"Connection refused\""
expect_logged n1 "warn event=unreachable node=n3 address=$(client_of n1) reason=\"what answers is no peer port of dkv\""
[[ $(curl -s "http://$(http_of n1)/health") == *"before it may vote (missing: n2, n3)"* ]] || fail "its health names nobody"
node_stop n1
[[ $(times_logged n1 unreachable) == 2 ]] || fail "that is told more than once"

say "with the right addresses links come up, and go down with their node"
rm -rf "${DIR:?}/n1"
cluster_start_nodes
cluster_wait_spread # all vote, and have greeted each other for the last time
expect_logged n1 'event=link node=n2 up=1'
lines=$(wc -l <"$DIR/n1.log")
node_kill n2
wait_until 10 "n1 to say why" logged_since n1 "$lines" \
    'event=link node=n2 up=0 reason="(closed by the other end|Connection reset by peer|Broken pipe)"'
