#!/usr/bin/env bash
# dkvctl chaos: a cluster keeps its promises while its nodes are killed, paused and cut off; the same seed brings the same
# faults again; Ctrl-C ends it with a verdict; what it made is gone. And its judge is not blind: a history with one line
# changed is a violation.
source "$(dirname "$0")/../lib/cluster.sh"
LEAKS=1
cluster_init "$@"

chaos() { "$BIN/dkvctl" chaos "$@" --out "$DIR/out"; }
faults() { sed -nE 's/^ *([0-9]+)\.[0-9] s  ([a-z-]+ n[n0-9,]*) .*/\2/p' <<<"$1"; } # OUTPUT: name and nodes of each

# The variable is for dkvctl cluster: were it heeded, this would be refused like --dir with a partition below.
DKVCTL_DIR=$DIR expect 0 chaos run --seconds 12 --seed 7 --value-size 64K --faults kill,kill-all,pause,partition,one-way
[[ $OUT == *'good: nothing acknowledged was lost'* ]] || fail "no verdict: $OUT"
first=$(faults "$OUT")
[[ $(wc -l <<<"$first") -ge 2 ]] || fail "no faults: $OUT"
history=$DIR/out/7/history.jsonl
expect 0 "$BIN/dkvctl" check "$history"
say "$(tail -n 1 <<<"$OUT")"
[[ $(ls "$DIR/out/7") == $'flags\nhistory.jsonl' ]] || fail "more is left: $(ls "$DIR/out/7")"

say "once more"
expect 0 chaos replay 7
[[ $(faults "$OUT") == "$first" ]] || fail "other faults than $first: $OUT"
grep -qE '"op":"get".*"value":"c[0-9-]+[+]' "$DIR/out/7.2/history.jsonl" || fail "no long value was read"
expect 3 chaos replay 8

say "ended by hand; a terminal that is closed meanwhile changes nothing"
"$BIN/dkvctl" chaos run --seconds 600 --seed 9 --out "$DIR/out" >"$DIR/early" 2>&1 &
run=$!
OTHERS+=("$run")
wait_until 60 "a fault" grep -q ' n[1-3] ' "$DIR/early"
kill -INT "$run"
wait_until 20 "it to be heard" grep -q 'ends as soon as' "$DIR/early"
kill -HUP "$run"
wait "$run" || fail "$(<"$DIR/early")"
grep -q '^good: ' "$DIR/early" || fail "no verdict: $(<"$DIR/early")"

all_are_down() { # SEED
    expect 0 "$BIN/dkvctl" cluster status --dir "$DIR/out/$1" -o raw
    [[ $(awk '{ print $2 }' <<<"$OUT" | uniq -c) == *' 3 down' ]]
}

say "a second signal ends it at once, and its nodes with it"
"$BIN/dkvctl" chaos run --seconds 600 --seed 10 --out "$DIR/out" >"$DIR/twice" 2>&1 &
run=$!
OTHERS+=("$run")
wait_until 60 "a fault" grep -q ' n[1-3] ' "$DIR/twice"
kill -STOP "$run" # so that it gets both together
kill -INT "$run"
kill -TERM "$run"
kill -CONT "$run"
code=0
wait "$run" || code=$?
[[ $code == 130 || $code == 143 ]] || fail "exit code $code: $(<"$DIR/twice")"
wait_until 10 "its nodes to end" all_are_down 10

say "so does the first one while its cluster starts"
printf '#!/bin/sh\nexec sleep 600\n' >"$DIR/never"
chmod +x "$DIR/never"
DKVD=$DIR/never "$BIN/dkvctl" chaos run --seconds 600 --seed 11 --out "$DIR/out" >"$DIR/early" 2>&1 &
run=$!
OTHERS+=("$run")
wait_until 60 "the last node to begin" test -s "$DIR/out/11/n3/LOCK"
ends_at_sigterm "$run" "a run whose cluster starts"
wait_until 10 "its nodes to end" all_are_down 11

say "a run that did not get on has no faults after its time"
"$BIN/dkvctl" chaos run --seconds 6 --seed 3 --faults partition --out "$DIR/out" -o json >"$DIR/verdict" 2>"$DIR/late" &
run=$!
OTHERS+=("$run")
wait_until 60 "the load to begin" test -s "$DIR/out/3/history.jsonl"
kill -STOP "$run"
SECONDS=0
its_time_is_over() { ((SECONDS > 6)); }
wait_until 30 "its time to be over" its_time_is_over
kill -CONT "$run"
wait "$run" || fail "$(<"$DIR/late")"
[[ -z $(awk '/ s  partition n/ && $1 >= 6' "$DIR/late") ]] || fail "$(<"$DIR/late")"
grep -q ' s  all is healed' "$DIR/late" || fail "no timeline: $(<"$DIR/late")"
[[ $(<"$DIR/verdict") == '{"seed":3,'*'"history":{"verdict":"linearizable",'*'"good":true,"blame":null}' ]] ||
    fail "the verdict as JSON: $(<"$DIR/verdict")"

say "a node that dies by itself is bad, and ends the run: shards that had no time are not blamed"
"$BIN/dkvctl" chaos run --seconds 600 --seed 13 --faults slow-link --out "$DIR/out" >"$DIR/died" 2>&1 &
run=$!
OTHERS+=("$run")
wait_until 60 "the load to begin" test -s "$DIR/out/13/history.jsonl"
expect 0 "$BIN/dkvctl" cluster kill n3 --dir "$DIR/out/13"
code=0
wait "$run" || code=$?
[[ $code == 9 && $(grep '^BAD: ' "$DIR/died") == 'BAD: n3 was killed by signal 9' ]] || fail "$code: $(<"$DIR/died")"

say "one that dies while it is suspended is not called to wake up again and again"
"$BIN/dkvctl" chaos run --seconds 600 --seed 14 --faults suspend --clients 1 --shards 1 --out "$DIR/out" >"$DIR/died" 2>&1 &
run=$!
OTHERS+=("$run")
kills_a_frozen_node() {
    local name pid
    for name in n1 n2 n3; do
        read -r pid _ <"$DIR/out/14/$name/LOCK"
        [[ $(<"/proc/$pid/stat") != *') T '* ]] || { kill -KILL "$pid" && return; }
    done
    return 1
}
wait_until 60 "the load to begin" test -s "$DIR/out/14/history.jsonl"
wait_until 60 "a frozen node" kills_a_frozen_node
code=0
wait "$run" || code=$?
[[ $code == 9 && $(grep '^BAD: ' "$DIR/died") =~ ^'BAD: n'.' was killed by signal 9'('; n'.' could not be signalled')?$ ]] ||
    fail "$code: $(<"$DIR/died")"

say "a cluster of somebody else may compare its replicas late: the run says that it waits"
NODES=1 REPLICAS=1 cluster_start
"$BIN/dkvctl" -e "$ENDPOINTS" chaos run --seconds 5 --faults none --out "$DIR/out" >"$DIR/waiting" 2>&1 &
run=$!
OTHERS+=("$run")
wait_until 60 "the run to wait" grep -q 'waiting up to 10 s for the replicas' "$DIR/waiting"
disown "$run" # nobody needs to hear of its end
kill -KILL "$run"

say "a gap that lasts beyond the end of a run counts whole"
mkfifo "$DIR/told"
"$BIN/dkvctl" -e "$ENDPOINTS" chaos run --faults - --seed 12 --out "$DIR/out" <"$DIR/told" >"$DIR/gap" 2>&1 &
run=$!
OTHERS+=("$run")
exec {told}>"$DIR/told"
wait_until 60 "the load to begin" test -s "$DIR/out/12/history.jsonl"
echo 'pause all' >&"$told"
node_signal STOP n1
printf 'heal\nend\n' >&"$told"
expect 5 ctl -t 2s put two seconds # nothing can be written
wait_until 20 "it to say what it waits for" grep -q 'waits up to 30 s for every shard to take writes' "$DIR/gap"
node_signal CONT n1
wait_until 20 "the gap to be told" grep -q 'without a write' "$DIR/gap"
grep -qE 'without a write +[0-9]{4,} ms' "$DIR/gap" || fail "five seconds are told as $(<"$DIR/gap")"
disown "$run"
kill -KILL "$run"

say "one that is to compare them, and does not, is bad"
"$BIN/dkvctl" -e "$ENDPOINTS" chaos run --seconds 5 --faults none --must-compare --out "$DIR/out" >"$DIR/waiting" 2>&1 &
uncompared=$! # it waits beside what follows
OTHERS+=("$uncompared")

say "a script of faults that ends without saying so has proved nothing"
echo 'pause nobody' | "$BIN/dkvctl" -e "$ENDPOINTS" chaos run --faults - --seed 13 --out "$DIR/out" >"$DIR/cut" 2>&1 &
cut_off=$!
OTHERS+=("$cut_off")

say "nor can the faults of one be repeated"
expect 3 chaos replay 12

say "flags that make no sense"
expect 2 chaos run --faults kill,flood
[[ $ERR == *'the faults are kill, '* ]] || fail "$ERR"
expect 2 chaos run --seconds 1
expect 2 chaos run --nodes 2
expect 2 chaos run --value-size 257K
expect 2 chaos run --keys 9223372036854775808
expect 2 chaos run --seed 9223372036854775808
expect 2 chaos run --dir "$DIR" --faults partition
expect 2 chaos run --dir "$DIR" --faults none
expect 3 chaos run --dir "$DIR/none" --seed 4711
[[ ! -e $DIR/out/4711 ]] || fail "a run that never began has left its directory"

say "a history that was tampered with is a violation"
for kind in put get scan event; do
    grep -q "\"op\":\"$kind\".*\"outcome\":\"ok\"\|\"op\":\"event\"" "$history" || fail "no $kind in the history"
done
grep -q '"op":"touch".*"outcome":"ok"' "$history" || fail "no touch in the history"
# The last linearizable read of a key that was put gets another id: of a write that nobody made.
awk '/"op":"get"/ && /"outcome":"ok"/ && !/consistency/ && /"id":/ { last = NR } { line[NR] = $0 }
    END {
        sub(/"value":"[^"]*"/, "\"value\":\"nobody wrote this\"", line[last])
        for (i = 1; i <= NR; i++) print line[i]
    }' \
    "$history" >"$DIR/tampered.jsonl"
expect 9 "$BIN/dkvctl" check "$DIR/tampered.jsonl"
# A change that was acknowledged goes from what one watcher heard, between the beginning and the end that its line names:
# what came with its first answer is before that.
grep -q '"op":"watch"' "$history" || fail "no watch was whole"
awk 'function member(text, name) {
        return match(text, "\"" name "\":(\"[^\"]*\"|[0-9]+|[{][^}]*[}])") ? substr(text, RSTART, RLENGTH) : ""
    }
    function number(text, name) { text = member(text, name); sub(/.*:/, "", text); return text + 0 }
    NR == FNR && /"op":"put"/ && /"outcome":"ok"/ { put[member($0, "key") member($0, "id")] = 1 }
    NR == FNR && /"op":"watch"/ {
        begin[member($0, "client")] = member($0, "seen")
        end[member($0, "client")] = member($0, "token")
    }
    NR == FNR { next }
    /"op":"event"/ && !dropped && put[member($0, "key") member($0, "id")] {
        client = member($0, "client")
        shard = number($0, "shard")
        if (number($0, "id") > number(begin[client], shard) && number($0, "id") <= number(end[client], shard)) {
            dropped = 1
            next
        }
    }
    { print }' \
    "$history" "$history" >"$DIR/tampered.jsonl"
(($(wc -l <"$DIR/tampered.jsonl") + 1 == $(wc -l <"$history"))) || fail "no event to leave out"
expect 9 "$BIN/dkvctl" check "$DIR/tampered.jsonl"

# Transfers that were refused had compared the very ids that they found.
item='\["[^"]*","[^"]*",([0-9]+),[0-9]+\]'
sed -E 's/"compared":\[[0-9,]*\](,"value":\['"$item,$item"')/"compared":[\2,\3]\1/' "$history" >"$DIR/tampered.jsonl"
expect 9 "$BIN/dkvctl" check "$DIR/tampered.jsonl"
[[ $OUT == 'rule refusal broken'* ]] || fail "$OUT"

# Some transfers that were made are left out, as if they had been refused. The sum is still right.
awk '!(/"op":"cas"/ && /bank/ && /"outcome":"ok"/ && n++ % 20 >= 18)' \
    "$history" >"$DIR/tampered.jsonl"
expect 9 "$BIN/dkvctl" check "$DIR/tampered.jsonl"

# So is the very last one, which no other one builds upon: only a look at the bank tells that it was made.
awk '/"op":"cas"/ && /bank/ && /"outcome":"ok"/ { last = NR } { line[NR] = $0 }
    END { for (i = 1; i <= NR; i++) if (i != last && i != last - 1) print line[i] }' \
    "$history" >"$DIR/tampered.jsonl"
expect 9 "$BIN/dkvctl" check "$DIR/tampered.jsonl"

# The last look at the bank finds nothing, as if all its transfers were lost.
awk '/"op":"scan"/ && /bank/ { last = NR } { line[NR] = $0 }
    END {
        sub(/"value":\[.*\]\]/, "\"value\":[]", line[last])
        for (i = 1; i <= NR; i++) print line[i]
    }' \
    "$history" >"$DIR/tampered.jsonl"
expect 9 "$BIN/dkvctl" check "$DIR/tampered.jsonl"

code=0
wait "$uncompared" || code=$?
[[ $code == 9 && $(<"$DIR/waiting") == *'BAD: replicas were not compared in time'* ]] || fail "$(<"$DIR/waiting")"

code=0
wait "$cut_off" || code=$?
[[ $code == 1 && $(<"$DIR/cut") == *'faults may be missing'* ]] || fail "it left with $code: $(<"$DIR/cut")"
