# clock.sh - wall clocks that jump, one for each node, and clocks that are slow, by libfaketime; source it after cluster.sh.
#
#   clock_begin                    after cluster_init: nodes that are started from now on have clocks of their own
#   clock_set NAME OFFSET          for example +1d or -3h from the true time
#   clock_run_at RATE COMMAND...   in place of this shell, with all its clocks at that rate, such as 0.95
# shellcheck shell=bash disable=SC2154  # variables of cluster.sh

clock_begin() {
    CLOCK_LIBRARY=$(find /usr/lib -name libfaketimeMT.so.1 -print -quit 2>/dev/null || true) # not all may be readable
    [[ -n $CLOCK_LIBRARY ]] || { say "NOT SHOWN: there is no libfaketime (package faketime)" && exit 77; }
}

clock_set() { echo "$2" >"$DIR/clock.$1"; } # NAME OFFSET

clock_exec() { LD_PRELOAD=$CLOCK_LIBRARY ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0 exec "$@"; } # COMMAND...

clock_run_at() { FAKETIME="+0 x$1" clock_exec "${@:2}"; } # RATE COMMAND...

# The monotonic clocks are left alone: those do not jump when somebody sets the time.
node_exec() { # NAME COMMAND...
    [[ -e $DIR/clock.$1 ]] || clock_set "$1" +0
    FAKETIME_TIMESTAMP_FILE=$DIR/clock.$1 FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 clock_exec "${@:2}"
}
