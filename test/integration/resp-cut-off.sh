#!/usr/bin/env bash
# A client for Redis Cluster gets away from the node that it knows first, when that is cut off from the other nodes but not
# from the client; so does one that begins then. Once the cut is healed the node has slots again.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/network.sh"
need_redis_py
own_world "$@"
SHARDS=2
cluster_init "$@"
network_begin
cluster_start
cluster_wait_spread

# When it is told to, it reads 30 keys, which takes their leaders, and says how many nodes it knows. An error ends it.
coproc CLIENT {
    exec "$PYTHON" -uc '
import sys
from redis.cluster import ClusterNode, RedisCluster

def connect():
    return RedisCluster(startup_nodes=[ClusterNode(*at.split(":")) for at in sys.argv[1].split(",")])

for line in sys.stdin:
    client = connect() if line == "new\n" else client
    for i in range(30):
        client.get(f"k{i}")
    print(len(client.get_primaries()))
' "$ENDPOINTS" 2>"$DIR/python.out"
}
OTHERS+=("$!")
exec {says}<&"${CLIENT[0]}" {hears}>&"${CLIENT[1]}" # bash closes its own when the client ends

reads_all_at() { # old|new NODES
    local said
    echo "$1" >&"$hears"
    read -r -t 60 said <&"$says" || fail "the $1 client: $(tail -n 1 "$DIR/python.out")"
    [[ $said == "$2" ]] || fail "the $1 client knows $said nodes"
}

links_of() { curl -fsS -m 5 "http://$(http_of "$1")/metrics" | sed -n 's/^dkv_peer_up.* //p' | tr -d '\n'; } # NAME
links_are() { [[ "$(links_of n1) $(links_of n2) $(links_of n3)" == "$1" ]]; } # 1 or 0 for each peer of each node

reads_all_at new 3
say "n1 is cut off"
network_part n1
wait_until 20 "all nodes to notice" links_are '00 01 01'
ENDPOINTS=$(endpoints_but n1) wait_until 20 "leaders among the others" every_shard_takes_writes
reads_all_at old 2
reads_all_at new 2

say "and back"
network_heal
wait_until 30 "all nodes to notice" links_are '11 11 11'
cluster_wait_spread
reads_all_at new 3
