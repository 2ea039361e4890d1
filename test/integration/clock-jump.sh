#!/usr/bin/env bash
# The wall clock of a leader's node jumps, a day ahead and then two back: nothing expires early, nothing late, the lock
# stays with its holder, and nobody else comes to lead. Each node has a clock of its own, by libfaketime.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/clock.sh"
SHARDS=2
cluster_init "$@"
clock_begin
cluster_start
cluster_wait_spread

key=${KEY_OF[1]}
leader=$(leader_of "$key")
wait_until 20 "times to live" quiet ctl -t 1s put "$key" long --ttl 1h

# The leader says what time it thinks it is.
logged_date() {
    node_reload "$leader" event=reloaded
    sed -n '/event=reloaded/s/T.*//p' "$DIR/$leader.log" | tail -n 1
}

short=${key}-short-lived
until [[ $(shard_of "$short") == 1 ]]; do short+=.; done

jumps() { # OFFSET WHAT
    local begin life
    begin=$(now_ms)
    expect_out OK ctl put "$short" "$2" --ttl 3s
    clock_set "$leader" "$1"
    expect_out "$2" ctl get "$short"
    wait_until 20 "the end of a key" eval '! quiet ctl get "$short"'
    life=$(($(now_ms) - begin))
    ((life >= 3000)) || fail "$2: a key with 3 s to live was gone after $life ms"
    expect_out long ctl get "$key"
    [[ $(leader_of "$key") == "$leader" ]] || fail "$2: $leader does not lead any more"
    say "$2: 3 s to live were $life ms; $leader has the $(logged_date)"
}

jumps +0 "no jump"
date_before=$(logged_date)
jumps +1d "a day ahead"
[[ $(logged_date) > $date_before ]] || fail "the clock of $leader did not jump: it has the $(logged_date)"
jumps -1d "two days back"
[[ $(logged_date) < $date_before ]] || fail "the clock of $leader did not jump back: it has the $(logged_date)"
