#!/usr/bin/env bash
# A node with a GiB to spare uses the memory of long values again. One with less has the kernel give it new pages for each
# copy, and gives them back.
# Plain: a sanitizer has an allocator of its own.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=1
REPLICAS=1
SHARDS=1
cluster_init "$@"
need_plain_build
echo "max-memory = 2G" >"$DIR/conf"
NODE_FLAGS=(--config "$DIR/conf")
cluster_start
every_put_is_ok "at first"

# All together are more than the heap grows by at a time: what fits there is not mapped in any case.
bytes=1000000
keys=128
pages=$((bytes / $(getconf PAGESIZE)))

faults() { awk '{ print $10 }' "/proc/${PIDS[n1]}/stat"; }
put_all() { expect 0 ctl -t 60s bench --op get --clients 1 --fill --keys $keys --value-size $bytes --seconds 0; }

# State and log grow at first, which takes new pages either way.
count_faults() { # LIMIT; leaves those of one put in FAULTS
    local before
    echo "max-memory = $1" >"$DIR/conf"
    node_reload n1 "event=reloaded max-memory=$1"
    put_all
    put_all
    before=$(faults)
    put_all
    FAULTS=$((($(faults) - before) / keys))
    say "with a limit of $1 a put of $pages pages has $FAULTS page faults"
}

(($(faults) > 0)) || { say "NOT SHOWN: this kernel counts no page faults" && exit 77; }
count_faults 1G
mapped=$FAULTS
((mapped > pages / 8)) || fail "long pieces are not given back" # one fault may bring several pages
count_faults 2G
((FAULTS < mapped / 4)) || fail "their memory is not used again"
