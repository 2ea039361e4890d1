#!/usr/bin/env bash
# One system call of dkvctl fails. It is not taken for "nothing there" or for the end, and what is said afterwards is true.
source "$(dirname "$0")/../lib/cluster.sh"
command -v strace >/dev/null || { echo "  NOT SHOWN: needs strace" && exit 77; }
NODES=1 REPLICAS=1 SHARDS=1
cluster_init "$@"
cluster_start
expect_out OK ctl put k v

failing() { # PATH CALL:error=NAME[:when=N] ARGUMENT...
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 strace -o /dev/null -P "$1" -e "inject=$2" \
        "$BIN/dkvctl" -e "$ENDPOINTS" "${@:3}"
}

say "a file that cannot be looked at is not replaced by one that all may read"
(umask 077 && echo old >"$DIR/private")
expect 1 failing "$DIR/private" %%stat:error=EIO:when=1 export --output-file "$DIR/private"
[[ $ERR == *'Input/output error'* && $(<"$DIR/private") == old ]] || fail "it says: $ERR"
ln -s private "$DIR/link"
expect 1 failing "$DIR/private" %%stat:error=EIO export --output-file "$DIR/link"
[[ $ERR == *'Input/output error'* && $(<"$DIR/private") == old ]] || fail "through a link it says: $ERR"

say "a backup that has its name is whole, also if its folder cannot be synced"
mkdir "$DIR/out"
expect 1 failing "$DIR/out" fsync:error=EIO backup "$DIR/out/backup"
[[ $ERR == *'is whole, but'*'Input/output error'* && $ERR != *'not whole'* ]] || fail "it says: $ERR"
expect 0 ctl backup verify "$DIR/out/backup"
expect 0 failing "$DIR/out" fsync:error=EINVAL backup "$DIR/out/backup" # the file system knows no such sync

say "a restore that cannot go back to the beginning has failed"
expect 1 failing "$DIR/out/backup" lseek:error=EIO:when=2 restore --overwrite "$DIR/out/backup"
[[ $ERR == *'cannot be read: Input/output error'* ]] || fail "it says: $ERR"

say "recover does not take an error for a missing journal, and reads a disk that cannot sync"
node_stop n1
expect 1 failing "$DIR/n1/journal" %%stat:error=EIO:when=1 recover --plan "$DIR/n1"
[[ $ERR == *'Input/output error'* ]] || fail "it says: $ERR"
expect 0 failing "$DIR/n1/journal" fsync:error=EIO recover --plan "$DIR/n1"
expect 0 failing "$DIR/n1/journal" fsync:error=EIO recover --apply --yes "$DIR/n1"
