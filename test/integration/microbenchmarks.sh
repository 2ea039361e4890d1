#!/usr/bin/env bash
# The programs of test/bench, which give the figures in doc/notes, run to their end and print nothing but measurements.
# Sizes are small, and no time is judged.
# Plain: bench_state takes seven times as long with sanitizers.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"

measures() { # PROGRAM ARGUMENT...
    "$BIN/$1" "${@:2}" >"$DIR/out" 2>&1 || fail "$1 ended with $?: $(tail -n 3 "$DIR/out")"
    [[ -s $DIR/out ]] || fail "$1 printed nothing"
    ! grep -vE '^([a-z0-9_]+=[^ ]+ ?)+$' "$DIR/out" || fail "$1 printed that, which is not key=value"
    say "$1: $(wc -l <"$DIR/out") measurements"
}

measures bench_answers 100 1 1 10000
measures bench_check 20000 20 5
measures bench_journal
measures bench_pause 8 5000 "$DIR"
measures bench_snapshot 2000
measures bench_state 2000
measures bench_store 2000
