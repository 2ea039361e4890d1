#!/usr/bin/env bash
# Chaos that could not fail would prove nothing: a store that answers reads from whatever it has, one whose leaders do
# not ask whether they still lead, one that calls old answers fresh, one that acknowledges writes too early, one whose replica
# stays behind, one that does not sync, one that starts with a damaged journal and one that keeps keys for ever and tells
# watchers nothing are each found out. So is a cluster that is gone, and soon.
# Long: it takes two minutes.
source "$(dirname "$0")/../lib/cluster.sh"
chaos=$(cd "$(dirname "$0")/../../scripts/chaos" && pwd)
cluster_init "$@"
[[ -x $BIN/dkvd-broken ]] || fail "$BIN has no dkvd-broken: build it (make check does)"
export BIN DKVD=$BIN/dkvd-broken TMPDIR=$DIR

without() { # PROMISE CODE WORDS COMMAND...
    local begin=$SECONDS
    DKV_BROKEN=$1 expect "$2" "${@:4}"
    [[ $OUT$ERR == *"$3"* ]] || fail "without $1 it says: $OUT $ERR"
    say "without $1: found out after $((SECONDS - begin)) s"
}

# These three wait for a minute, beside what follows.
DKV_BROKEN=backlog "$BIN/dkvctl" chaos run --seconds 5 --seed 1 --faults kill --clients 1 --shards 1 --out "$DIR/backlog" \
    >"$DIR/backlog.log" 2>&1 &
backlog=$!
OTHERS+=("$backlog")
DKV_BROKEN=expiry,cursors "$BIN/dkvctl" chaos run --seconds 5 --seed 1 --faults slow-link --clients 7 --shards 1 \
    --out "$DIR/idle" >"$DIR/idle.log" 2>&1 &
idle=$!
OTHERS+=("$idle")
DKVD=$BIN/dkvd "$BIN/dkvctl" chaos run --seconds 600 --seed 1 --faults slow-link --clients 1 --shards 1 --out "$DIR/gone" \
    >"$DIR/gone.log" 2>&1 &
gone=$!
OTHERS+=("$gone")
wait_until 60 "the load to begin" test -s "$DIR/gone/1/history.jsonl"
kill -STOP "$gone" # else it would read its keys back as soon as the first one is dead
for name in n1 n2; do
    expect 0 "$BIN/dkvctl" cluster kill "$name" --dir "$DIR/gone/1"
done
kill -CONT "$gone"

# This seed cuts off a node every five seconds, for over three.
cuts=("$BIN/dkvctl" chaos run --seed 943 --faults partition)
without age 9 'its bound is' "${cuts[@]}" --seconds 20 --clients 1 --out "$DIR/age"
grep -q 'the read of "pulse/.*its bound is' <<<"$OUT" || fail "no reader has seen it: $OUT"
sed -nE 's|.*"op":"get","key":"pulse/.*"call":([0-9]+),"return":([0-9]+),"outcome":"ok".*|\1 \2|p' "$DIR/age/943/history.jsonl" |
    awk '$2 - $1 > 1000000 { waited = 1 } END { exit !waited }' || fail "no idler has waited a second for its answer"
without reads 9 'violation: ' "${cuts[@]}" --seconds 10 --out "$DIR/reads"
[[ $ERR == *"once more: dkvctl chaos replay --out $DIR/reads 943"* ]] || fail "it does not say how to repeat it: $ERR"
# This one suspends each node once, for four seconds.
without quorum 9 'cannot be ordered' "$BIN/dkvctl" chaos run --seed 1452 --faults suspend --seconds 16 --clients 1 \
    --out "$DIR/quorum"
without acks 9 'violation: ' "$chaos/kill-leader" 2
without journal 1 'has flipped' "$chaos/bit-flip" 100
code=0
wait "$backlog" || code=$?
[[ $code == 9 && $(<"$DIR/backlog.log") == *'BAD: not all replicas catch up while clients write: shard 1 at n1,'* ]] ||
    fail "without backlog it says ($code): $(<"$DIR/backlog.log")"
[[ $(tail -n 1 "$DIR/backlog.log") == 'dkvctl: all that is left'* ]] || fail "its hint is not last: $(<"$DIR/backlog.log")"
say "without backlog: found out"
code=0
wait "$idle" || code=$?
[[ $code == 9 && $(<"$DIR/idle.log") == *'BAD: a key does not expire; a watcher is not told of what was acknowledged'* ]] ||
    fail "without expiry and cursors it says ($code): $(<"$DIR/idle.log")"
say "without expiry and cursors: found out"
wait_until 90 "the verdict on a cluster that is gone" process_is_gone "$gone"
code=0
wait "$gone" || code=$?
[[ $code == 9 && $(grep '^BAD: ' "$DIR/gone.log") == *'a key cannot be read any more'* ]] ||
    fail "without a majority it says ($code): $(<"$DIR/gone.log")"
say "without a majority: found out"
[[ $(id -u) == 0 ]] || { say "NOT SHOWN: a power cut needs root" && exit 0; }

# What is lost is what the kernel happens not to have written yet: writes, or so much that a node cannot go on.
without syncs 9 'violation: ' "$chaos/power-cut" 1
