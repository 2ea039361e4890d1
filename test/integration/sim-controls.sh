#!/usr/bin/env bash
# The simulator finds what is there to be prevented: a store that takes every copy of a write for a new one, one whose
# snapshots leave out what it remembers of writes, and those that cheat watchers, scans, transactions and holders of locks,
# or let keys expire early.
# Plain: what is to be found shows without sanitizers, in a tenth of the time.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
[[ -x $BIN/dkv-sim ]] || fail "$BIN has no dkv-sim: build it (make check does)"

# Half a dozen seeds: some hundred connections break in each.
sim() { "$BIN/dkv-sim" --seed 1 --count 6 "$@"; }

expect 1 sim --without lookup
[[ $OUT == *'cannot be ordered'* || $OUT == *'was answered as not applied'* ]] || fail "without its look-up: $OUT"
say "without its look-up: $(grep -c '^bad seed' <<<"$OUT") of 6 seeds are bad"
expect 1 sim --without answers
[[ $OUT == *'its state is not what the entries'* ]] || fail "without answers in snapshots: $OUT"
say "without answers in snapshots: $(grep -c '^bad seed' <<<"$OUT") of 6 seeds are bad"
expect 1 sim --without compare
[[ $OUT == *'not linearizable: key "{t}/bank/'* ]] || fail "without compare: $OUT"
say "without compare: $(grep -c '^bad seed' <<<"$OUT") of 6 seeds are bad"
while read -r control rule; do
    expect 1 sim --without "$control"
    [[ $OUT =~ rule\ $rule\ is\ broken ]] || fail "without $control: $OUT"
    say "without $control: $(grep -c '^bad seed' <<<"$OUT") of 6 seeds are bad"
done <<'END'
event watch
fence fence
lease lock
cursor (page|session|bound)
ttl (page|session|bound|ttl)
END
expect 0 sim
