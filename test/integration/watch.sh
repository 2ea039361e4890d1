#!/usr/bin/env bash
# A watch shows every acknowledged write once and in order while a leader is killed and started again, also one that is
# ended and goes on from its cursor; whoever comes too late for the events is told so.
# Long: it takes half a minute.
source "$(dirname "$0")/../lib/cluster.sh"
LEAKS=1
cluster_init "$@"
cluster_start
cluster_wait_spread

KEYS=16
events=$DIR/events acknowledged=$DIR/acknowledged
touch "$events" "$acknowledged"

watch_start() { # [--since CURSOR]
    "$BIN/dkvctl" -e "$ENDPOINTS" -o jsonl watch --prefix w: "$@" >>"$events" 2>"$DIR/watch.err" &
    watcher=$!
    OTHERS+=("$watcher")
}

# It has begun when a write of now comes out.
watch_has_begun() {
    ctl put w:begin x >/dev/null && grep -q '"key":"w:begin"' "$events"
}

# One put after the other, until the file stop is there; "KEY VERSION VALUE" of each that was acknowledged.
write_on() {
    local i version key
    for ((i = 0; ; i++)); do
        [[ ! -e $DIR/stop ]] || return 0
        key=w:$((i % KEYS))
        if version=$(ctl -o json put "$key" "$i" 2>/dev/null | json_field version) && [[ -n $version ]]; then
            echo "$key $version $i" >>"$acknowledged"
        fi
    done
}

written() { (($(wc -l <"$acknowledged") >= $1)); }

# "KEY VERSION VALUE" of every event.
seen() {
    sed -nE 's/^\{"event":"PUT","key":"(w:[0-9]+)","value":"([0-9]+)","id":[0-9]+,"version":([0-9]+),.*/\1 \3 \2/p' "$events"
}
all_are_seen() { [[ -z $(sort -u "$acknowledged" | comm -23 - <(seen | sort -u)) ]]; }

watch_start
wait_until 20 "the first event" watch_has_begun
write_on &
writer=$!
OTHERS+=("$writer")
wait_until 60 "writes" written 30
victim=$(leader_of w:1)
node_kill "$victim"
say "killed $victim, which led the shard of w:1"
wait_until 60 "writes without $victim" written 60
node_start "$victim"
wait_until 60 "more writes" written 80

kill -TERM "$watcher" # as a service is stopped
code=0
wait "$watcher" || code=$?
((code == 143)) || fail "a watch that was told to end left with $code"
cursor=$(sed -nE 's/.*--since ([A-Za-z0-9_-]+) goes on.*/\1/p' "$DIR/watch.err")
[[ -n $cursor ]] || fail "a watch that was told to end printed no cursor: $(<"$DIR/watch.err")"
wait_until 60 "writes that nobody watches" written 100
watch_start --since "$cursor"
wait_until 60 "writes at the end" written 120
: >"$DIR/stop"
wait "$writer" || fail "the writer failed"
wait_until 60 "the events of all writes" all_are_seen
kill -INT "$watcher"
wait "$watcher" || true
grep -q 'goes on from here' "$DIR/watch.err" || fail "an interrupted watch printed no cursor: $(<"$DIR/watch.err")"

twice=$(seen | awk '{ print $1, $2 }' | sort | uniq -d)
[[ -z $twice ]] || fail "these versions came twice: $twice"
seen | awk '$2 != last[$1] + 1 { print; bad = 1 } { last[$1] = $2 } END { exit bad }' ||
    fail "these versions are not one above the one before them"
say "$(wc -l <"$acknowledged") acknowledged writes, $(seen | wc -l) events, none missing, none twice"

# One shard's ring goes round.
head -c 900000 /dev/zero | tr '\0' x >"$DIR/large"
for i in {1..6}; do
    expect_out OK ctl put w:large "@$DIR/large"
done
expect 1 ctl watch w:large --since "$cursor"
[[ $ERR == *"are gone"* ]] || fail "a watch that came too late said: $ERR"
cursor=$(sed -nE 's/.*--since ([A-Za-z0-9_-]+) goes on.*/\1/p' <<<"$ERR")
expect_out OK ctl put w:large end
expect 1 sh -c "'$BIN/dkvctl' -e '$ENDPOINTS' watch w:large --since '$cursor' >/dev/full"
cursor=$(sed -nE 's/.*--since ([A-Za-z0-9_-]+) goes on.*/\1/p' <<<"$ERR")
[[ -n $cursor ]] || fail "a watch whose output could not be written printed no cursor: $ERR"
expect 7 ctl watch w:large --since "$cursor" -- sh -c 'echo "$DKV_EVENT $DKV_KEY $(head -c 5)"; exit 7'
[[ $OUT == "PUT w:large end" ]] || fail "going on behind what is gone began with: $OUT"
say "a watch too far behind was told so, and went on from the cursor it got"

# A key with a zero byte fits no variable, which then is not that of an outer watch either.
expect 0 ctl mput <<<'{"key":"w:large\u0000","value":"v"}'
DKV_KEY=outer expect 7 ctl watch --prefix w:large --since "$cursor" -- sh -c '[ -n "$DKV_KEY" ] && [ "$DKV_KEY" != outer ] ||
    { echo "<$DKV_KEY>" && exit 7; }'
[[ $OUT == '<>' ]] || fail "DKV_KEY of a key with a zero byte: $OUT"

# What expires is an event, too.
expect 0 ctl put w:large gone --ttl 1s
expect 7 ctl watch w:large --since "$cursor" -- sh -c 'echo "$DKV_EVENT $DKV_VERSION"; [ "$DKV_EVENT" != EXPIRE ] || exit 7'
[[ $(tail -n 1 <<<"$OUT") == "EXPIRE "* && $(wc -l <<<"$OUT") == 3 ]] || fail "a key with a time to live was watched as: $OUT"

# A reader who takes the beginning of a long event, and no more, does not keep a watch from ending.
ends_though_stuck() { # STDERR [-- COMMAND...]
    exec 7<>"$DIR/pipe"
    "$BIN/dkvctl" -e "$ENDPOINTS" watch w:large --since "$cursor" "${@:2}" >"$DIR/pipe" 2>"$DIR/$1" 7<&- &
    watcher=$!
    OTHERS+=("$watcher")
    read -r -N 1000 -t 20 -u 7 _ || fail "$*: the watch did not begin to print"
    wait_until 10 "the pipe to be full" fills_up "$DIR/pipe"
    ends_at_sigterm "$watcher" "a watch whose reader is stuck ($*)"
    exec 7<&-
}
expect_out OK ctl put w:large "@$DIR/large"
mkfifo "$DIR/pipe"
ends_though_stuck pipe -- cat
ends_though_stuck pipe
ends_though_stuck watch.err
[[ $(<"$DIR/watch.err") =~ ^dkvctl:\ watch:\ --since\ ([^ ]+)\ goes\ on\ from\ here$ ]] || fail "$(<"$DIR/watch.err")"
expect 7 timeout 20 "$BIN/dkvctl" -e "$ENDPOINTS" watch w:large --since "${BASH_REMATCH[1]}" -- \
    sh -c '[ "$(wc -c)" != 900000 ] || exit 7'

# The command ends with its watch.
expect 143 ctl watch w:large --since "$cursor" -- sh -c "echo \$\$ >'$DIR/handler'; kill \$PPID; exec sleep 60 >&- 2>&-"
wait_until 10 "the command to end" process_is_gone "$(<"$DIR/handler")"

expect 2 ctl watch w:large --since rubbish
expect 2 ctl watch
expect 2 ctl watch a --prefix b
