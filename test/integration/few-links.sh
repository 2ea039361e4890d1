#!/usr/bin/env bash
# Five replicas. Their leader is cut off from two, and the disk of a third hangs: it hears a majority, and commits nothing.
# It hands over to the fifth, and has its shard again when the links are back.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/disk.sh"
source "$(dirname "$0")/../lib/network.sh"
command -v strace >/dev/null || { say 'NOT SHOWN: needs strace' && exit 77; }
own_world "$@"
NODES=5
REPLICAS=5
SHARDS=1
cluster_init "$@"
network_begin
cluster_start
cluster_wait_spread

leader=$(leader_of k)
read -r hung heir far farther < <(printf '%s\n' "${NAMES[@]}" | grep -vx "$leader" | paste -s)

say "$leader is cut off from $far and $farther, and the disk of $hung hangs"
disk_slow "$hung" 600000
network_sever "$leader" "$far"
network_sever "$leader" "$farther"
ctl_at "$heir" -t 30s put k v >/dev/null || fail "no write, though three nodes are sound"
wait_until 10 "$leader to be known to have left" leads_nothing "$leader"
[[ $(ctl_at "$far" get k) == v ]] || fail "$far does not read it"

say "the links are back"
network_heal
wait_until 30 "$leader to lead again" leads_something "$leader"
ctl_at "$leader" put k w >/dev/null || fail "$leader takes no write"
disk_let_go
