#!/usr/bin/env bash
# What each consistency level promises, and that every answer says what it was: sessions across nodes and runs, stale
# reads with two of three nodes dead, reads of a bounded age, a follower that stood still for seconds.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
cluster_start
cluster_wait_spread

key=${KEY_OF[1]}
other=${KEY_OF[2]}
session=$DIR/session

expect_out OK ctl put "$key" first
# The feature level that session reads need is reached when every node has heard of every other.
wait_until 20 "session reads" quiet ctl -t 1s -c session get "$key"

meta() { # FIELD COMMAND...: of a get's JSON; its value is in OUT
    local field=$1
    shift
    expect 0 "$@"
    META=$(json_field "$field" <<<"$OUT")
    OUT=$(json_field value <<<"$OUT")
}

say "a session reads its own writes at every node, in run after run"
for i in {1..12}; do
    expect_out OK ctl_at "n$((i % 3 + 1))" --session "$session" put "$key" "value $i"
    meta consistency ctl_at "n$(((i / 3 + i) % 3 + 1))" --session "$session" -c session -o json get --meta "$key"
    [[ $OUT == "value $i" ]] || fail "the session read '$OUT' after it wrote 'value $i'"
    [[ $META == session ]] || fail "a session read says it was $META"
done

say "what another client has read and answered is not seen before its cause"
for i in {1..6}; do
    expect_out OK ctl_at n1 --session "$DIR/author" put "$key" "cause $i"
    expect_out "cause $i" ctl_at n2 --session "$DIR/writer" get "$key"
    expect_out OK ctl_at n2 --session "$DIR/writer" put "$other" "effect $i"
    wait_until 10 "effect $i at n3" eval \
        '[[ $(ctl_at n3 --session "$DIR/reader" -c session get "$other" 2>/dev/null) == "effect $i" ]]'
    expect_out "cause $i" ctl_at "n$((i % 3 + 1))" --session "$DIR/reader" -c session get "$key"
done

say "a session of another cluster begins anew, and that is told once"
sed -E 's/^(....)B/\1C/; t; s/^(....)./\1B/' "$session" >"$DIR/foreign" # these bits are of the cluster's id
expect 0 ctl --session "$DIR/foreign" get "$key"
[[ $ERR == *'of another cluster'* ]] || fail "said '$ERR'"
expect 0 ctl --session "$DIR/foreign" get "$key"
[[ $ERR == '' ]] || fail "said '$ERR'"

say "a command that is killed while it saves the session leaves the file as it was, and nothing beside it"
if command -v strace >/dev/null; then
    mkdir "$DIR/kept"
    cp "$session" "$DIR/kept/session"
    expect 137 strace -o /dev/null -e inject=fsync:signal=KILL \
        "$BIN/dkvctl" -e "$ENDPOINTS" --session "$DIR/kept/session" put "$key" new
    [[ $(ls "$DIR/kept") == session ]] || fail "left: $(ls "$DIR/kept")"
    cmp "$session" "$DIR/kept/session" || fail "the session was changed"
    say "that it cannot be saved counts for more than a key that is missing: a later read might find it again"
    expect 1 env ASAN_OPTIONS=detect_leaks=0 strace -o /dev/null -e inject=fsync:error=EIO \
        "$BIN/dkvctl" -e "$ENDPOINTS" --session "$DIR/kept/session" get nothing
else
    say "NOT SHOWN: needs strace"
fi

say "the file keeps its mode"
cp "$session" "$DIR/shared"
chmod 664 "$DIR/shared"
(umask 077 && expect_out OK ctl --session "$DIR/shared" put "$key" shared)
[[ $(stat -c %a "$DIR/shared") == 664 ]] || fail "it has $(stat -c %a "$DIR/shared")"

say "commands of one run are one session"
expect_out $'OK\nfrom a pipe' eval 'printf "put %s \"from a pipe\"\nget %s\n" "$key" "$key" | ctl -c session'

say "many puts at once belong to the session, too"
for i in {1..300}; do
    printf 'many-%d\t%d\n' "$i" "$i"
done | expect 0 ctl_at n1 -q --session "$session" import
for name in "${NAMES[@]}"; do
    expect 0 ctl_at "$name" --session "$session" -c session scan many- --count
    [[ $OUT == 300 ]] || fail "a session scan at $name counts $OUT of 300 keys"
done
expect 0 ctl -c session bench --op mixed --seconds 1 --clients 4 --keys 50

say "the settings come from the environment, too"
meta consistency env DKVCTL_CONSISTENCY=stale "$BIN/dkvctl" -e "$ENDPOINTS" -o json get --meta "$key"
[[ $META == stale ]] || fail "DKVCTL_CONSISTENCY=stale gave a read that was $META"
meta consistency env DKVCTL_MAX_STALE=2s "$BIN/dkvctl" -e "$ENDPOINTS" -o json get --meta "$key"
[[ $META == stale ]] || fail "DKVCTL_MAX_STALE=2s gave a read that was $META"
expect 0 env DKVCTL_SESSION="$DIR/env" "$BIN/dkvctl" -e "$ENDPOINTS" get "$key"
[[ -s $DIR/env ]] || fail "DKVCTL_SESSION wrote no file"

say "a flag overrules a variable that does not go with it"
DKVCTL_MAX_STALE=2s meta consistency ctl -c linearizable -o json get --meta "$key"
[[ $META == linearizable ]] || fail "-c linearizable gave a read that was $META"
DKVCTL_CONSISTENCY=linearizable meta consistency ctl -o json get --meta "$key" --max-stale 2s
[[ $META == stale ]] || fail "--max-stale 2s gave a read that was $META"
DKVCTL_MAX_STALE=0s expect 2 ctl -c stale get "$key" # these go together: the bound still counts
DKVCTL_MAX_STALE=2s DKVCTL_CONSISTENCY=linearizable expect 2 ctl get "$key"
expect 2 ctl -c linearizable get "$key" --max-stale 2s

say "what makes no sense is refused before anything is asked"
printf 'no token\n' >"$DIR/bad"
expect 2 ctl --session "$DIR/bad" get "$key"
ln -s "$session" "$DIR/link"
expect 2 ctl --session "$DIR/link" get "$key"
expect 2 ctl --session - get "$key"
expect 2 ctl -c session --max-stale 1s get "$key"
expect 2 ctl --max-stale 0s get "$key"
expect 2 ctl -c sometimes get "$key"
expect_out OK ctl put "$key" stays
expect 1 ctl --session "$DIR/no/such/directory" put "$key" lost
expect_out stays ctl get "$key"

say "a read of a bounded age is as young as it asks for, and says so"
expect_out OK ctl put "$key" young
begin=$(now_ms)
wait_until 5 "400 ms" eval '(($(now_ms) - begin >= 400))'
for name in "${NAMES[@]}"; do
    meta stale_ms ctl_at "$name" --max-stale 400ms -o json get --meta "$key"
    [[ $OUT == young ]] || fail "a read of at most 400 ms gave '$OUT' at $name"
    ((META <= 400)) || fail "it was asked for 400 ms and got $META"
done

say "a follower that stood still knows how long"
leader=$(leader_of "$key")
follower=n1
[[ $leader != n1 ]] || follower=n2
expect 0 ctl_at "$follower" get "$key"
serves_itself "$follower" "$key" || fail "$follower does not serve $key itself"
begin=$(now_ms)
node_signal STOP "$follower"
paused_enough() { (($(now_ms) - begin >= 3000)); }
wait_until 10 "3 seconds of pause" paused_enough
expect_out OK ctl_but "$follower" --session "$session" put "$key" newer
node_signal CONT "$follower"
meta stale_ms ctl_at "$follower" -c stale -o json get --meta "$key"
((META >= 3000)) || fail "$follower stood still for 3 s and claims an age of $META ms"
meta consistency ctl_at "$follower" --session "$session" -c session -o json get --meta "$key"
[[ $OUT == newer ]] || fail "a session read at $follower gave '$OUT'"
meta stale_ms ctl_at "$follower" --max-stale 1s -o json get --meta "$key"
[[ $OUT == newer ]] || fail "a read of at most 1 s at $follower gave '$OUT' when '$META' ms had passed"

say "two of three dead: stale reads go on and say what they are, all else is refused"
survivor=$follower
expect_out newer ctl_at "$survivor" get "$key"
node_stop "$survivor"
expect_out OK ctl_but "$survivor" --session "$session" put "$key" newest
# A lock on another shard hands on what its holder wrote, before the next one's command begins.
DKVCTL_SESSION=$DIR/holder expect_out OK ctl lock "$other" -- "$BIN/dkvctl" -e "$ENDPOINTS" put "$key" newest
DKVCTL_SESSION=$DIR/heir expect 0 ctl lock "$other" -- cp "$DIR/heir" "$DIR/handed"
for name in "${NAMES[@]}"; do
    [[ $name == "$survivor" ]] || node_kill "$name"
done
node_start "$survivor"
wait_until 15 "$survivor alone" quiet ctl_at "$survivor" -t 1s -c stale get "$key"
timed meta consistency ctl_at "$survivor" -c stale -o json get --meta "$key"
[[ $OUT == newer && $META == stale ]] || fail "the stale read gave '$OUT' and says it was $META"
((TOOK < 2000)) || fail "the stale read took $TOOK ms"
meta stale_ms ctl_at "$survivor" -c stale -o json get --meta "$key"
[[ $META == null ]] || fail "$survivor has confirmed nothing since its start and claims an age of $META ms"
expect 5 ctl_at "$survivor" -t 2s get "$key"
expect 5 ctl_at "$survivor" -t 3s --max-stale 10s get "$key"
expect 5 ctl_at "$survivor" -t 3s --session "$session" -c session get "$key"
[[ $ERR == *"the token has seen entry"* ]] || fail "the refused session read does not say why: $ERR"
expect 5 ctl_at "$survivor" -t 1s --session "$DIR/handed" -c session get "$key"

say "with the others back, everything works again"
for name in "${NAMES[@]}"; do
    [[ $name == "$survivor" ]] || node_start "$name"
done
cluster_wait_ready
expect_out newest ctl_at "$survivor" --session "$session" -c session get "$key"
expect_out newest ctl get "$key"
