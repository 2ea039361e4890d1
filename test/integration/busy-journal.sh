#!/usr/bin/env bash
# A busy journal is written by io_uring, and as durably as by fdatasync: the disk is told to flush for every write, a
# failed one ends the node, and a power cut loses nothing. A start waits for what the last process has left under way.
# Nodes can do without io_uring.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/disk.sh"
command -v strace >/dev/null || { echo "  NOT SHOWN: needs strace" && exit 77; }
own_world "$@"
NODES=1
REPLICAS=1
SHARDS=2
mount -t tmpfs none /dev/shm
TMPDIR=/dev/shm cluster_init "$@" # so the disk is quick, whatever this machine has
cluster_plan
disk_begin 256M
cluster_start_nodes
if grep -E 'event=io_uring_unused.*(not implemented|not permitted)' "$DIR/n1.log" ||
    ! printf '%s\n' 6.1 "$(uname -r)" | sort -C -V; then
    say "NOT SHOWN: needs io_uring, and Linux 6.1 to tell of it" && exit 77
fi

# Ours is the ring with one place; libuv may have another. The kernel tells nothing of it while a write is handed over.
ring_has_written() { # WRITES; leaves how many in by_ring
    by_ring=$(cat "/proc/${PIDS[n1]}/fdinfo/"* 2>/dev/null |
        awk '$1 == "SqMask:" { ours = $2 == "0x0" } ours && $1 == "CqTail:" { print $2 }') || true
    [[ -n $by_ring ]] && ((by_ring >= $1))
}
writes() { ctl metrics | awk '/^dkv_wal_fsync_duration_seconds_count/ { print $2 }'; }
flushes() { awk '{ print $16 }' "/sys/dev/block/$(mountpoint -d "$DIR/n1")/stat"; }

"$BIN/hammer" -e "$ENDPOINTS" >"$DIR/hammer.out" 2>"$DIR/hammer.log" &
hammer=$!
OTHERS+=("$hammer")

say "every write is flushed; a power cut does not show that, as these writes are in no cache of the kernel"
flushed=$(flushes)
written=$(writes)
wait_until 60 "a write by io_uring" ring_has_written 1
wait_until 60 "writes by io_uring" ring_has_written $((by_ring + 1000))
written=$(($(writes) - written - 1)) # the first may have been flushed before
flushed=$(($(flushes) - flushed))
((written >= 900 && flushed >= written)) || fail "$flushed flushes for $written writes"

say "the disk fails: the node ends with 4, and has lost nothing"
disk_shut_down
node_wait n1 10
[[ $EXIT_CODE == 4 ]] || fail "exit code $EXIT_CODE: $(tail -n 3 "$DIR/n1.log")"
expect_logged n1 'event=fatal node=n1 exit=4'
disk_cut_power
cluster_restart_all
wait_until 60 "writes by io_uring" ring_has_written 100
kill -TERM "$hammer"
wait_until 120 "the hammer's verdict" process_is_gone "$hammer"
wait "$hammer" || fail "$(cat "$DIR/hammer.out" "$DIR/hammer.log")"
! grep event=io_uring_given_up "$DIR/n1.log" || fail "n1 said that"

say "while a segment is locked, as by a write under way, a start goes no further; also one without io_uring"
node_kill n1
segments=("$DIR/n1/journal/"*)
flock --no-fork "${segments[-1]}" sleep 600 &
holder=$!
OTHERS+=("$holder")
wait_until 10 "the lock to be held" grep -qE "^[0-9]+: FLOCK +ADVISORY +WRITE +$holder " /proc/locks
node_start n1 --no-io-uring
expect_logged n1 "event=journal_waits file=${segments[-1]##*/}"
wait_until 10 "n1 to wait for the lock" grep -qE -- "-> FLOCK +ADVISORY +READ +${PIDS[n1]} " /proc/locks
kill "$holder"
cluster_wait_ready
expect_logged n1 'event=io_uring_unused reason="it is switched off"'

say "a node that is denied io_uring, as in many containers, says so and takes writes"
node_stop n1
node_exec() { # NAME COMMAND...
    ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 exec strace -D -o /dev/null -e inject=io_uring_setup:error=EPERM "${@:2}"
}
cluster_restart_all
expect_logged n1 'event=io_uring_unused reason="Operation not permitted"'
expect 0 "$BIN/hammer" -e "$ENDPOINTS" --for 300ms
