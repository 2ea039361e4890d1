#!/usr/bin/env bash
# The installed libdkv: it exports what its header, its manual page and its version script name, a program of forty lines
# compiles against it, and every call ends as it should, whatever the cluster does meanwhile.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=4
cluster_init "$@"
top=$(cd "$(dirname "$0")/../.." && pwd)
root=$DIR/root

say "install it somewhere"
env -u MAKEFLAGS -u MAKELEVEL make -s -C "$BIN" install "DESTDIR=$root" >"$DIR/install" 2>&1 || fail "$(<"$DIR/install")"
pc=$(find "$root" -name dkv.pc)
export PKG_CONFIG_PATH=${pc%/*} PKG_CONFIG_SYSROOT_DIR=$root
read -ra flags <<<"$(pkg-config --cflags --libs dkv)"
lib=$(find "$root" -name libdkv.so.0)
export LD_LIBRARY_PATH=${lib%/*}

say "header, manual page, version script and library name the same functions"
exported=$(nm -D --defined-only "$lib" | sed -nE 's/.* T ([^@]*).*/\1/p' | LC_ALL=C sort)
named() { LC_ALL=C sort -u | grep -vx dkv_str; } # that one is in the header, for the compiler
[[ -n $exported ]] || fail "nothing is exported"
[[ $(nm -D --defined-only "$lib" | grep -cv ' [TA] ') == 0 ]] || fail "more than functions: $(nm -D --defined-only "$lib")"
readelf -d "$lib" | grep NODELETE >/dev/null || fail "dlclose() could take the code from under the thread of a lookup"
[[ $(grep -oE '\bdkv_[a-z_]+\(' "$top/include/dkv.h" | tr -d '(' | named) == "$exported" ]] || fail "the header differs"
[[ $(sed -nE 's/^ +(dkv_[a-z_]+);$/\1/p' "$top/src/client/dkv.map" | named) == "$exported" ]] || fail "the script differs"
[[ $(sed -nE 's/^\.F[no] "?(dkv_[a-z_]+).*/\1/p' "$top/doc/libdkv.3" | named) == "$exported" ]] || fail "the page differs"
errors() { sed -nE '/^typedef enum/,/^} dkv_err/s/^ +(DKV_[A-Z_]+) = ([0-9]+).*/\1 \2/p' "$1" | LC_ALL=C sort; } # FILE
other=$(LC_ALL=C comm -23 <(errors "$top/include/dkv.h") <(errors "$top/src/base/err.h"))
[[ -z $other ]] || fail "errors that are other ones to a node: $other"

say "the header is good C11 and C++11 by itself"
echo '#include <dkv.h>' >"$DIR/only.c"
strict=(-fsyntax-only -Wall -Wextra -Wundef -pedantic-errors -Werror "-I$(dirname "$(find "$root" -name dkv.h)")")
cc -std=c11 -Wstrict-prototypes "${strict[@]}" "$DIR/only.c" || fail "not as C"
c++ -std=c++11 -x c++ "${strict[@]}" "$DIR/only.c" || fail "not as C++"

say "the example, and a program that makes every call"
if nm -D "$lib" | grep __asan_init >/dev/null; then
    flags+=('-fsanitize=address,undefined')
fi
cc -Wall -Wextra -Werror -o "$DIR/example" "$top/doc/example.c" "${flags[@]}" || fail "the example does not compile"
cc -std=gnu11 -Wall -Wextra -Werror -o "$DIR/everycall" "$top/test/tools/everycall.c" "${flags[@]}" || fail "nor does that"
cluster_start
expect 0 "$DIR/example" "$ENDPOINTS"
[[ $OUT == $'Ulm, version 1\ntown/ulm' ]] || fail "the example printed $OUT"
expect_out '' "$DIR/everycall" "$ENDPOINTS" story

# Every call, one line each. What a lock that nobody holds is answered is no failure.
each() { # ENDPOINTS TIMEOUT-MS OUTCOME WHEN
    expect 0 "$DIR/everycall" "$1" each "$2"
    [[ $(wc -l <<<"$OUT") == 14 ]] || fail "$4: not every call ended: $OUT"
    ! grep -vE " $3\$|^unlock condition is false" <<<"$OUT" >/dev/null || fail "$4: $OUT"
}

say "no node at all; ports that speak something else"
each "127.0.0.1:$((PORT_BASE + 15))" 100 unavailable "no node"
each "$(peer_of n1)" 100 unavailable "a port of nodes"
each "$(peer_of n1),$(client_of n2)" 20000 ok "one good endpoint of two"

# In $victim: who leads the key's shard. A node that has just started may not know yet.
leads() { victim=$(leader_of "$1") && [[ $victim == n? ]]; } # KEY
find_victim() { wait_until 20 "a leader for $1" leads "$1"; } # KEY

say "a leader dies; another one hangs"
find_victim '{e}k'
node_kill "$victim"
each "$ENDPOINTS" 20000 ok "$victim was killed"
node_start "$victim"
cluster_wait_ready
find_victim '{e}k'
node_signal STOP "$victim"
each "$ENDPOINTS" 20000 ok "$victim hangs"
node_signal CONT "$victim"
cluster_wait_ready

say "eight threads with one client count exactly while a leader dies"
"$DIR/everycall" "$ENDPOINTS" count 4000 >"$DIR/count" 2>&1 &
counting=$!
OTHERS+=("$counting")
counted() { (($(ctl get count 2>/dev/null || echo 0) > 500)); }
wait_until 60 "the first counts" counted
find_victim count
node_kill "$victim"
wait "$counting" || fail "a count was lost: $(<"$DIR/count")"
expect_out 4000 ctl get count

say "a client that leaves in the middle, and one that stays"
expect 0 "$DIR/everycall" "$ENDPOINTS" leave
ASAN_OPTIONS+=:quarantine_size_mb=0:thread_local_quarantine_size_kb=0 # else what was freed stays for a while
expect 0 "$DIR/everycall" "$ENDPOINTS" steady 1000
((OUT < 2048)) || fail "the process grew by $OUT KiB in 1000 calls"
