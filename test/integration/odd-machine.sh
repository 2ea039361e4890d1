#!/usr/bin/env bash
# Machines unlike the usual one: a file system without a size, a kernel without sync_file_range(), no /proc, and callers that
# are given the ports of nodes.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/disk.sh"
command -v strace >/dev/null || { echo "  NOT SHOWN: needs strace" && exit 77; }
own_world "$@"
NODES=1 REPLICAS=1 SHARDS=1
cluster_init "$@"

say "a file system without a size is not full"
mkdir "$DIR/n1"
mount -t ramfs none "$DIR/n1"
MOUNTS+=("$DIR/n1")
cluster_start
for key in a b c; do
    expect_out OK ctl put "$key" @- < <(head -c 1000000 /dev/urandom)
done
expect 0 ctl health

say "a snapshot does without sync_file_range(), but fails by an error of it"
disk_inject n1 sync_file_range error=ENOSYS
expect 0 ctl snapshot
expect_logged n1 'event=snapshot_taken shard=1 '
disk_let_go
expect_out OK ctl put news "for another snapshot"
disk_inject n1 sync_file_range error=EIO
expect 0 ctl snapshot
expect_logged n1 'event=disk_failed call=append'
disk_let_go

say "without /proc no cluster is started that could not be stopped, and lock says what it lacks"
plain=${DKV_TEST_LOOK:-$BIN/dkvctl}
without_proc() { unshare --mount sh -c 'mount -t tmpfs none /proc && exec "$@"' - "$plain" -e "$ENDPOINTS" "$@"; }
if has_sanitizers "$plain"; then
    say "NOT SHOWN: sanitizers need /proc"
else
    DKVD=$BIN/dkvd expect 1 without_proc cluster up --dir "$DIR/local"
    [[ $ERR == *'/proc is missing'* ]] || fail "up says: $ERR"
    expect 127 without_proc lock any -- true
    [[ $ERR == *'/proc/self/exe cannot be run'* ]] || fail "lock says: $ERR"
fi
node_stop n1

say "a caller that was given the port of a node that is down does not keep it from listening there"
NODES=3 REPLICAS=3
cluster_plan
rm -r "$DIR"/n1/*
range=/proc/sys/net/ipv4/ip_local_port_range # of this test's own network
usual=$(<$range)
is_connected() { [[ -n $(ss -Htn state established "sport = :$1 and dport = :$2") ]]; } # PORT TO
gets_port() { # PORT TO COMMAND...
    echo "$1 $1" >$range
    "${@:3}"
    wait_until 20 "a caller to get port $1" is_connected "$1" "$2"
    echo "$usual" >$range
}
watch_n1() {
    "$BIN/dkvctl" -e "$(client_of n1)" -t 60s watch any >/dev/null 2>&1 &
    OTHERS+=("$!")
}
node_start n1
gets_port "$(peer_port n3)" "$(peer_port n1)" node_start n2
cluster_wait_ready
gets_port "$(client_port n3)" "$(client_port n1)" watch_n1
node_start n3
n3_serves() { nodes_are_alive && quiet ctl_at n3 health; }
wait_until 30 "n3 to serve" n3_serves
