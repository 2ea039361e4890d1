#!/usr/bin/env bash
# Long values take the place of short ones, of which scattered ones stay: the holes between those are too narrow for
# them, and the node closes them instead of growing. It does so, too, when much is deleted.
# Plain: a sanitizer has an allocator of its own.
source "$(dirname "$0")/../lib/cluster.sh"
command -v redis-cli >/dev/null || { echo "  skipped: needs redis-cli" && exit 77; }
limit_mib=320
NODES=1
REPLICAS=1
cluster_init "$@"
need_plain_build
echo "max-memory = ${limit_mib}M" >"$DIR/conf"
NODE_FLAGS=(--config "$DIR/conf")
cluster_start
every_put_is_ok "at first"

keys=180000

# The commands that an awk program prints for each i below $keys; none may fail.
for_each_key() { # PROGRAM
    awk -v keys=$keys 'BEGIN { for (short = "0123456789"; length(short) < 1000; ) short = short "0123456789"
                               for (long = short; length(long) < 20000; ) long = long short
                               for (i = 0; i < keys; i++) { '"$1"' } }' |
        redis-cli -p "$(client_port n1)" --pipe --pipe-timeout 120 >"$DIR/pipe.out" 2>&1 || fail "$(tail -n 3 "$DIR/pipe.out")"
}
has_swept() { # MORE-THAN; and no sweep is under way
    local sweeps
    sweeps=$(times_logged n1 defrag_done)
    ((sweeps > $1 && sweeps == $(times_logged n1 defrag_begun)))
}

for_each_key 'print "SET s" i, short'
say "nine in ten short values go, and as many bytes come in long ones"
for_each_key 'if (i % 10 != 0) print "DEL s" i; if (i % 22 == 0) print "SET l" i, long'
wait_until 60 "a sweep" has_swept 0
peak_mib=$(($(memory_peak n1) >> 10))
say "with a limit of $limit_mib MiB the node took $peak_mib"
((peak_mib < limit_mib + 64)) || fail "the holes were not closed"

say "the long values go, under a limit that the process is surely over"
echo "max-memory = 256M" >"$DIR/conf"
node_reload n1 'event=reloaded max-memory=256M'
sweeps=$(times_logged n1 defrag_done)
for_each_key 'if (i % 22 == 0) print "DEL l" i'
wait_until 60 "a sweep after the deletes" has_swept "$sweeps"
[[ $(ctl -q export s | grep -cE '"(0123456789){100}"') == $((keys / 10)) ]] || fail "not all that stayed is as it was"
