#!/usr/bin/env bash
# Requests about many shards when two of them have no quorum: each key of those is told, the others are served, and a
# deletion by prefix says how far it came and goes on from there.
source "$(dirname "$0")/../lib/cluster.sh"
LEAKS=1
cluster_init "$@"
NODES=5 SHARDS=5
cluster_start

# Shard s lives on nodes s, s + 1 and s + 2: without n1 and n2 the shards 1 and 5 have one of three left.
for shard in 1 2 3 4 5; do
    key=${KEY_OF[$shard]}
    keys[shard]=$key
    printf '%s\tone\n' "$key"
done >"$DIR/lines"
expect_out 5 ctl mput "@$DIR/lines"
node_kill n1
node_kill n2

answers() { # CODE KEY
    local code=0
    ctl -t 1s get "$2" >/dev/null 2>&1 || code=$?
    [[ $code == "$1" ]]
}
has_no_leader() { shard_table 2>/dev/null | grep -qx "$1 - .*"; } # SHARD
for shard in 1 5; do
    wait_until 30 "shard $shard to have no leader" has_no_leader "$shard" # one that led before has given up, too
    wait_until 30 "shard $shard not to be served" answers 5 "${keys[shard]}"
done
for shard in 2 3 4; do
    wait_until 30 "shard $shard to have a leader" answers 0 "${keys[shard]}"
done

say "health names the first of them once, whether the node asked has it or not, and counts them"
tells_of_two() { # NAME; a third is not well while its leader hands over
    local said
    said=$(ctl_at "$1" health --cluster)
    [[ $said == *'shard 1 has no leader; '*'2 of 5 shards are not well' && $said != *'shard 1 '*'shard 1 '* ]]
}
for name in n3 n4; do
    wait_until 20 "$name to tell of two shards" tells_of_two "$name"
done

say "a snapshot of one shard is the business of the nodes that have it"
expect_out $'n3\nn4\nn5' ctl snapshot 3
expect 5 ctl_at n5 snapshot 2
[[ $OUT == $'n3\nn4' && $ERR == *'2 of 3 nodes did it'* ]] || fail "it printed '$OUT' and said $ERR"

# Nothing can be committed there, but whether a node that led before may have tried is its secret: 5 or 6.
expect_failure() { # COMMAND...
    local code=0
    OUT=$("$@" 2>"$DIR/stderr") || code=$?
    ERR=$(<"$DIR/stderr")
    [[ $code == 5 || $code == 6 ]] || fail "$*: exit code $code instead of 5 or 6; it said: $OUT $ERR"
}

say "a write that nobody can decide about was not applied: 5"
for shard in 1 5; do
    expect 5 ctl -t 5s put "${keys[shard]}" never
done

say "mget prints what it has and tells the rest by key"
expect 5 ctl -t 10s mget "${keys[@]}"
[[ $OUT == "$(sed -n '2,4p' "$DIR/lines")" ]] || fail "mget printed '$OUT'"
for shard in 1 5; do
    [[ $ERR == *"\"${keys[shard]}\": unavailable"* ]] || fail "mget says nothing of ${keys[shard]}: $ERR"
done

say "mput stores what it can and tells the rest by line"
sed 's/one$/two/' "$DIR/lines" >"$DIR/lines2"
expect_failure ctl -t 10s mput -o json "@$DIR/lines2"
(($(json_field stored <<<"$OUT") == 3 && $(json_field not_applied <<<"$OUT") + $(json_field unknown <<<"$OUT") == 2)) ||
    fail "mput printed $OUT and said $ERR"
for line in 1 5; do
    [[ $ERR == *"line $line: \"${keys[line]}\": "* ]] || fail "mput says nothing of line $line: $ERR"
done

say "delete --prefix stops where it cannot go on, and says so"
expect_failure ctl -t 2s delete --prefix probe- --yes
[[ $OUT == 0 && $ERR == *'stopped at shard 1 of 5; 0 keys are deleted'* ]] || fail "it printed '$OUT' and said $ERR"

say "with the quorum back the same command goes to the end"
node_start n1
node_start n2
cluster_wait_ready
expect_out two ctl get "${keys[2]}"
[[ $(ctl get "${keys[1]}") != never && $(ctl get "${keys[5]}") != never ]] || fail "a write that was not applied is there"
expect 0 ctl delete --prefix probe- --yes
((OUT >= 4 && OUT <= 5)) || fail "$OUT keys were deleted" # a batch of unknown outcome may have gone before
expect_out 0 ctl scan probe- --count
