# disk.sh - file systems that fill up, fail, are slow, or lose power; source it after cluster.sh. What mounts needs
# own_world first, what meddles with system calls needs strace.
#
#   disk_begin SIZE        after cluster_plan: each node's directory is an ext4 of that size
#   disk_leave NAME BYTES  fill it up until so much is free
#   disk_free NAME         and take that back
#   disk_shut_down         from now on every write and sync fails with EIO, at all nodes
#   disk_cut_power         what was not synced is gone, at all nodes at once, and so are their processes; then the disks are
#                          there again
#   disk_rot NAME FILE     the first block of a file that was synced becomes zeroes on the disk; not in the kernel's cache
#   disk_inject NAME CALLS FAULT [FILE]
#                          from now on system calls of a node that runs do what FAULT says: error=EIO, as in strace(1);
#                          all of them, or those for that file. A journal that is busy at that moment makes none until
#                          it has had a pause (src/net/direct.h)
#   disk_slow NAME MS      each sync takes so much longer
#   disk_let_go            no call is meddled with any more
# shellcheck shell=bash disable=SC2034,SC2154  # variables of cluster.sh, and for the scripts that source this

declare -a DISK_TRACERS=()

disk_begin() { # SIZE
    local name
    for name in "${NAMES[@]}"; do
        truncate -s "$1" "$DIR/$name.image"
        mkfs.ext4 -qF -m 0 "$DIR/$name.image"
        mkdir -p "$DIR/$name"
    done
    disk_mount
}

disk_mount() {
    local name
    for name in "${NAMES[@]}"; do
        mount -o loop "$DIR/$name.image" "$DIR/$name" || fail "$name gets no file system of its own"
        MOUNTS+=("$DIR/$name")
    done
}

# Never is that of the machine filled, nor its power cut.
disk_is_own() { mountpoint -q "$DIR/$1" || fail "$1 has no file system of its own"; } # NAME

disk_room() { df --output=avail -B1 "$DIR/$1" | tail -n 1; } # NAME

# To the last byte by writing, for ext4 keeps a little of its room from fallocate. A node may just be making or removing
# a file.
disk_fill_now() {
    if (($2 == 0)); then
        ! cat /dev/zero >"$DIR/$1/hog" 2>/dev/null
    else
        fallocate -l $(($(disk_room "$1") - $2)) "$DIR/$1/hog" 2>/dev/null
    fi
}

disk_leave() {
    disk_is_own "$1"
    wait_until 10 "the disk of $1 to be filled" disk_fill_now "$@"
}
disk_free() { rm -f "$DIR/$1/hog"; }

# EXT4_IOC_SHUTDOWN without flushing even the file system's own log, for all at once.
disk_shut_down() {
    local name dirs=()
    for name in "${NAMES[@]}"; do
        disk_is_own "$name"
        dirs+=("$DIR/$name")
    done
    perl -e 'for (@ARGV) { my $how = pack("L", 2); open(F, "<", $_) or die "$!"; ioctl(F, 0x8004587d, $how) or die "$!" }' \
        "${dirs[@]}"
}

# The processes go, if they have not ended by themselves.
disk_cut_power() {
    local name
    disk_shut_down
    cluster_kill_all 2>/dev/null || true # none may be left to kill
    for name in "${NAMES[@]}"; do
        wait_until 10 "what $name has left under way to end" quiet umount "$DIR/$name"
    done
    MOUNTS=()
    disk_mount
}

# FIBMAP says which block of the image that is, FIGETBSZ how large they are.
disk_rot() { # NAME FILE
    local block bytes
    disk_is_own "$1"
    read -r block bytes < <(perl -le 'open(F, "<", shift) or die "$!"; my @said = (pack("L", 0)) x 2;
        ioctl(F, 1, $said[0]) && ioctl(F, 2, $said[1]) or die "$!"; print join(" ", map { unpack("L") } @said)' "$2")
    ((block > 0)) || fail "$2 has no place on the disk"
    dd if=/dev/zero of="$DIR/$1.image" bs="$bytes" seek="$block" count=1 conv=notrunc status=none
}

disk_inject() { # NAME CALLS FAULT [FILE]
    : >"$DIR/strace.$1" # here: in the background it may come too late, and the last one's word be taken for this one's
    strace -f -p "${PIDS[$1]}" -o /dev/null -e trace="$2" -e inject="$2:$3" ${4:+-P "$4"} 2>"$DIR/strace.$1" &
    DISK_TRACERS+=("$!")
    OTHERS+=("$!")
    wait_until 10 "strace to attach to $1" grep -q attached "$DIR/strace.$1"
}

disk_slow() { disk_inject "$1" fdatasync,fsync "delay_exit=${2}000"; } # NAME MS

disk_let_go() {
    local pid
    for pid in "${DISK_TRACERS[@]}"; do
        kill -INT "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    done
    DISK_TRACERS=()
}
