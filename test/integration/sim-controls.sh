#!/usr/bin/env bash
# The simulator finds what is there to be prevented: a store that takes every copy of a write for a new one, one whose
# snapshots leave out what it remembers of writes, and those that cheat watchers, scans, transactions and holders of locks,
# let keys expire early, leave watchers at a replica that is cut off from its leader, or cheat Redis clients and those
# who write to several shards at once.
# Plain: what is to be found shows without sanitizers, in a tenth of the time.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
[[ -x $BIN/dkv-sim ]] || fail "$BIN has no dkv-sim: build it (make check does)"

# Half a dozen seeds: some hundred connections break in each.
seeds=6

is_found_without() { # CONTROL PATTERN [FLAG...]
    local seed code
    for ((seed = 1; seed <= seeds; seed++)); do
        code=0
        OUT=$("$BIN/dkv-sim" --seed "$seed" --count 1 --without "$1" "${@:3}" 2>"$DIR/stderr") || code=$?
        ((code <= 1)) || fail "without $1, seed $seed: exit code $code: $OUT $(<"$DIR/stderr")"
        if [[ $code == 1 && $OUT =~ $2 ]]; then
            say "without $1: found with seed $seed"
            return
        fi
    done
    fail "without $1 no seed tells '$2'; the last one: $OUT $(<"$DIR/stderr")"
}

is_found_without lookup 'cannot be ordered|was answered as not applied'
is_found_without answers 'its state is not what the entries'
is_found_without compare 'not linearizable: key "[{]t[}]/bank/'
is_found_without event 'rule watch is broken'
is_found_without fence 'rule fence is broken'
is_found_without lease 'rule lock is broken'
is_found_without cursor 'rule (page|session|bound) is broken'
is_found_without ttl 'rule (page|session|bound|ttl) is broken'
is_found_without order 'with a later command|not linearizable: key "[{]?r'
is_found_without compare 'but its EXEC was done at'
is_found_without doubt 'not linearizable: key "[{]?r'
seeds=60 is_found_without parts 'not linearizable: key "m/'
seeds=20 is_found_without detour 'has served no (cursor of a watch|event)' --lasting 'one link'
expect 0 "$BIN/dkv-sim" --seed 1 --count "$seeds"
expect 0 "$BIN/dkv-sim" --seed 1 --count "$seeds" --lasting 'one link'
[[ $OUT =~ probes=[1-9] ]] || fail "no fault lasted, or nobody asked meanwhile: $OUT"
