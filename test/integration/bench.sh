#!/usr/bin/env bash
# dkvctl bench measures what it says: every protocol and mix, requests that are due while nobody answers, nodes that die
# meanwhile; and it tells when there is nothing to measure.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
cluster_start

https=$(for name in "${NAMES[@]}"; do http_of "$name"; done | paste -sd ,)

field() { json_field "$1" <<<"$OUT"; }

# With few requests a second, which any machine serves.
bench() { ctl -q -o json bench --clients 4 --keys 50 --seconds 1 --rate 200 "$@"; }

# All that was due counts, however slow the machine is. At the end each client may still wait for one answer.
none_failed() {
    local told=$(($(field operations) + $(field unsent)))
    [[ $(field errors)$(field unknown) == 00 && $told -ge 196 && $told -le 200 ]] || fail "$1: $OUT"
}

say "over every protocol"
for protocol in native resp http; do
    endpoints=$ENDPOINTS
    [[ $protocol != http ]] || endpoints=$https
    expect 0 bench -e "$endpoints" --protocol $protocol --fill --op mixed
    none_failed $protocol
    [[ $(field not_found) == 0 ]] || fail "$protocol: not all keys were written: $OUT"
done
expect 0 ctl scan bench/ --count
[[ $OUT == 50 ]] || fail "$OUT keys instead of 50"

say "values do not repeat: a store that compresses would have next to nothing to write"
expect 0 bench --fill --seconds 0
for key in $(seq -f 'bench/%010g' 0 49); do
    ctl get "$key"
done >"$DIR/values"
packed=$(gzip <"$DIR/values" | wc -c)
((packed >= 50 * 256)) || fail "50 values of 256 bytes can be packed into $packed"

say "no run draws the keys of the one before"
expect 0 bench --op put --keys 1000000000
expect 0 bench --op get --keys 1000000000
(($(field not_found) * 2 > $(field operations))) || fail "gets found what was put among a billion keys: $OUT"

say "every mix, and as fast as answers come"
for mix in a b c d f; do
    expect 0 bench --mix $mix
    none_failed $mix
done
expect 0 bench --rate 0 --pipeline 4 --histogram
[[ $(field errors)$(field unknown) == 00 && $OUT == *'"histogram":[{"to_us":'* ]] || fail "$OUT"

say "the picture of latencies has every operation, and at most one more of each client, answered after the end"
expect 0 ctl -q bench --clients 4 --keys 50 --keys-by zipfian --seconds 1 --histogram
awk '$1 == "operations" { all = $2 } / ms +[0-9]+ +[0-9.]+%/ { drawn += $5; last = $6 }
    END { exit !(all > 0 && drawn >= all && drawn <= all + 4 && last == "100.000%") }' <<<"$OUT" || fail "$OUT"

load_begin() { # FLAG...: puts for a long time; return when there are some
    local before
    before=$(commits)
    "$BIN/dkvctl" -e "$ENDPOINTS" -q -o json bench --clients 4 --keys 50 --seconds 600 "$@" >"$DIR/load" 2>"$DIR/said" &
    LOAD=$!
    OTHERS+=("$LOAD")
    wait_until 20 "the first puts" commits_passed "$((before + 100))"
}

load_end() { # by Ctrl-C, which ends it with the results so far: in OUT
    local code=0
    kill -INT "$LOAD"
    wait "$LOAD" || code=$?
    OUT=$(<"$DIR/load")
    [[ $code == 6 && $(field operations) -gt 50 && $(field ops_per_second) -gt 0 && $(field seconds) -lt 600 ]] ||
        fail "a bench that was interrupted left with $code: $OUT $(<"$DIR/said")"
}

# Of the 200 that are due in the first of two seconds each waits for one at least; asked one after the other, 4 would.
say "requests that are due while all stand still have waited since then"
load_begin --protocol resp --rate 200 --histogram
for name in "${NAMES[@]}"; do
    node_signal STOP "$name"
done
sleep 2 # a measuring interval, not a wait
kill -CONT "${PIDS[@]}"
wait_until 20 "what is due" commits_passed "$(($(commits) + 400))"
load_end
waited=$(grep -oE '"to_us":[0-9]{7,},"count":[0-9]+' <<<"$OUT" | awk -F '[:,]' '$2 > 1000000 { n += $4 } END { print n + 0 }')
((waited >= 200)) || fail "$waited requests took over a second: $OUT"

say "also when it is interrupted before they are answered"
load_begin --rate 200
for name in "${NAMES[@]}"; do
    node_signal STOP "$name"
done
sleep 1.5 # likewise
load_end
kill -CONT "${PIDS[@]}"
(($(field max_us) > 1000000 && $(field unsent) >= 200)) || fail "$OUT"

say "a node that dies is a figure, not the end"
load_begin
node_kill n3
wait_until 20 "puts without it" commits_passed "$(($(commits) + 100))"
load_end

say "whom nobody answers, or in another language, is told"
expect 5 bench -e "$(client_of n3)" --protocol resp
expect 5 bench -e "$(http_of n1)" --protocol resp
[[ $ERR == *'another protocol'* || $ERR == *'connection closed'* ]] || fail "$ERR"
expect 5 bench -e "$(client_of n1)" --protocol http
for flags in '--op all' '--mix e' '--clients 0' '--protocol tcp' '--protocol resp -c session' '--replicas 1' '--seconds 0' \
    '--protocol http --max-stale 1s' '--op get --mix a'; do
    # shellcheck disable=SC2086  # words
    expect 2 ctl bench $flags
done
