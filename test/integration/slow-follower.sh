#!/usr/bin/env bash
# One follower that reads nothing, is ten times slower, or late, costs the others little: they go on, no election, bounded
# memory, and it catches up when it is well again. What it costs in throughput is told here, and measured by
# scripts/slow-follower; a machine that tests run on is no place to hold anybody to it.
# Alone: the other two need each other, so it is an election, too, if one of them is held up for a second; and a leader
# whose disk another test makes slow hands over. What a sanitizer keeps for itself would hide what a node keeps, so memory
# is not looked at with one.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/relay.sh"
cluster_init "$@"
NODE_FLAGS=(--snapshot-bytes 4M) # memory settles soon
value=2048
seconds=2
slow=n3
plain=1
! has_sanitizers "$BIN/dkvd" || plain=0

relay_start "$slow"
cluster_start
cluster_wait_spread
wait_until 30 "$slow to lead nothing" gives_all_up "$slow"

# Puts a second at the other two, in RATE; none may fail.
measure() {
    ctl_but "$slow" -t 10s -o json bench --only-listed --op put --clients 64 --seconds "$seconds" --value-size $value \
        --keys 5000 >"$DIR/bench"
    RATE=$(json_field ops_per_second <"$DIR/bench")
    [[ $(json_field errors <"$DIR/bench")$(json_field unknown <"$DIR/bench") == 00 ]] || fail "puts failed: $(<"$DIR/bench")"
}

# What a follower that is behind may cost a leader: LINK_APPENDS_BYTES and one append in each of two queues, what its stream
# holds (1 MiB), the 4 MiB of log behind the snapshots of 8 shards, and a log that is twice --snapshot-bytes at first.
may_grow_kb=$(((4 + 2 + 1 + 8 * 4 + 8) * 1024))

# Then rings of events and logs have the size that they keep, however fast the machine is.
settled=$((plain * 8 * 4096))
is_warm() {
    measure
    (($(commits) >= settled))
}
wait_until 120 "memory to settle" is_warm
memory_reset n1 n2
relay_count "$slow"
bytes=$RELAY_BYTES
measure
relay_count "$slow"
calm=$(memory_peak n1 n2)
tenth=$(((RELAY_BYTES - bytes) / seconds / 10))
before=$(terms_but "$slow")
say "undisturbed: $RATE puts/s, at most $((calm / 1024)) MiB, $((tenth * 10 / 1024)) KB/s to $slow"

links_lost() { cat "$DIR"/n[12].log | grep -c "event=link node=$slow up=0" || true; }

why_elected() { (cd "$DIR" && grep -E 'event=(stalled|disk|leader_|process_died)' n?.log | sort -t : -k 2 | tail -n 20); }

# Undisturbed, then disturbed: RATIO in percent. What else the machine does changes from second to second.
compare() { # COMMAND...
    local undisturbed
    measure
    undisturbed=$RATE
    relay_tell "$slow" in "$@"
    measure
    RATIO=$((100 * RATE / undisturbed))
    say "$RATE puts/s of $undisturbed ($RATIO %), at most $(($(memory_peak n1 n2) / 1024)) MiB; $(lag_of "$slow") entries behind"
}

under() { # WHAT COMMAND...
    say "$1"
    memory_reset n1 n2
    compare "${@:2}"
    ((plain == 0 || $(memory_peak n1 n2) <= calm + may_grow_kb)) ||
        fail "a leader's memory grew from $calm to $(memory_peak n1 n2) KB"
    heal 60
    [[ $(terms_but "$slow") == "$before" ]] ||
        fail "there was an election: terms were $before and are $(terms_but "$slow"); the nodes say:"$'\n'"$(why_elected)"
}

heal() { # SECONDS
    relay_tell "$slow" in heal
    timed wait_until "$1" "$slow to catch up" has_caught_up "$slow"
    say "caught up after $TOOK ms"
    wait_until 10 "a read at $slow" serves_itself "$slow" "${KEY_OF[1]}"
}

for shard in "${!KEY_OF[@]}"; do
    expect_out OK ctl put "${KEY_OF[$shard]}" "written"
done

under "$slow reads nothing" stall
under "what $slow gets comes 50 ms late" delay 50
under "$slow gets a tenth" rate "$tenth"

say "$slow reads nothing for longer than a connection may stall, and is heard of again soon"
relay_tell "$slow" in stall
both_are_lost() { # FROM
    measure
    (($(links_lost) >= $1 + 2))
}
wait_until 60 "both links to $slow to be given up" both_are_lost "$(links_lost)"
heal 60
