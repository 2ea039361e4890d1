#!/usr/bin/env bash
# A node that is cut off from a shard's leader alone, and stays so, serves curl through the third node: puts, reads, a
# watch that was waiting and one that begins then.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/network.sh"
own_world "$@"
SHARDS=1
cluster_init "$@"
network_begin
cluster_start
cluster_wait_spread

leader=$(leader_of k)
node=n$((${leader#n} % 3 + 1))
url=http://$(http_of "$node")

put_there() { quiet curl -fsS -m 5 -X PUT --data-binary "$1" "$url/v1/kv/k"; } # VALUE
has_heard() { grep -q "\"value\":\"$2\"" "$DIR/$1"; }                          # WATCHER VALUE
hears_a_put() { put_there "$2" && has_heard "$@"; }                            # WATCHER VALUE

# Nobody asks again: if the stream ends, the watcher hears no more.
watch_there() { # WATCHER
    curl -sSN "$url/v1/watch?key=k" >"$DIR/$1" 2>&1 &
    OTHERS+=("$!")
    wait_until 20 "the $1 watcher to hear a put" hears_a_put "$1" "$1"
}

watch_there early
say "$node loses its link to $leader"
network_sever "$leader" "$node"
expect_out OK ctl_at "$leader" put k cut
wait_until 20 "the early watcher to hear of it" has_heard early cut
expect 0 curl -fsS -m 10 "$url/v1/kv/k"
[[ $(json_field value <<<"$OUT") == cut ]] || fail "$node reads $OUT"
watch_there late
wait_until 20 "the early watcher to go on" has_heard early late
[[ $(ctl_at "$node" -o raw -c stale get k) == early ]] || fail "the replica of $node has gone on: nothing was shown"
