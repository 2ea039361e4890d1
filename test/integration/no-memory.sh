#!/usr/bin/env bash
# Whichever allocation of dkvctl fails, it does what it does otherwise or says that it failed: what it prints is the
# beginning of what is right, it stores nothing else than it was given, and a write that was applied is not told as refused,
# nor lacks what its session depends on.
# A node ends when msgpack-c lacks memory, as it does when it lacks some itself.
# Plain: sanitizers bring their own allocator.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=1
REPLICAS=1
SHARDS=2
cluster_init "$@"
need_plain_build
cluster_start
cc -D_GNU_SOURCE -Wall -Werror -shared -fPIC -o "$DIR/starve.so" "$(dirname "$0")/../tools/starve.c" ||
    fail "starve.c does not compile"
ulimit -c 0

# Sets code, OUT and ERR. False: it has fewer allocations, and none failed.
starved() { # N ARGS...
    rm -f "$DIR/starved"
    code=0
    OUT=$(timeout 20 env LD_PRELOAD="$DIR/starve.so" STARVE_AT="$1" STARVE_MARK="$DIR/starved" \
        "$BIN/dkvctl" -e "$ENDPOINTS" "${@:2}" 2>"$DIR/stderr") || code=$?
    ERR=$(<"$DIR/stderr")
    [[ -e $DIR/starved ]]
}

# JUDGE is called after each run, and after a last one in which nothing fails, and whose exit code is $success.
success=0
each_allocation() { # JUDGE ARGS...
    local n=1 aborts=0
    while starved "$n" "${@:2}"; do
        if ((code == 134)); then
            ((++aborts == 1)) || fail "${*:2}: more aborts than libuv's, when its table of descriptors cannot grow"
        elif [[ $code != "$success" && $ERR != *memory* ]]; then
            fail "${*:2}, allocation $n: exit code $code, and it said: $ERR"
        fi
        "$1" || fail "${*:2}, allocation $n: not $1, with exit code $code: $OUT $ERR"
        ((++n))
    done
    ((n > 10)) || fail "${*:2}: only $n allocations"
    ((code == success)) || fail "${*:2}: exit code $code: $ERR"
    "$1" || fail "${*:2}: not $1, with exit code $code: $OUT $ERR"
    say "$2: $((n - 1)) allocations"
}

printed_right() { [[ $OUT == "$right" || ($code != "$success" && $right == "$OUT"*) ]]; }

printing() { # ARGS...
    expect "$success" ctl "$@"
    right=$OUT
    each_allocation printed_right "$@"
}

long=$(seq -s - 40)
printf '{"key":"k1","value":"%s"}\n{"key":"k2","value":"%s"}\n' "$long" "$long" >"$DIR/lines"
stored_right() {
    local stored
    stored=$(ctl -q export)
    quiet ctl delete k1 k2
    [[ $stored == "$(<"$DIR/lines")" ]] || { ((code != 0)) && ! grep -qvxF -e '' -f "$DIR/lines" <<<"$stored"; }
}
each_allocation stored_right mput "@$DIR/lines" # as import, which has a thousand allocations more

expect 0 ctl import "$DIR/lines"
printing get k1 -o json
printing scan -o jsonl
printing scan -o table
printing export
printing help put
success=3 printing get none k1

# 1 and 6 leave open whether it was applied.
told_right() {
    rm -f "$DIR/session" # without memory it becomes "now", and the next write would make its shard's so for good
    case $code:$(ctl delete counter 2>/dev/null) in
    0:1 | 1:? | 6:? | 8:0 | 134:0) return 0 ;;
    *) return 1 ;;
    esac
}
each_allocation told_right incr counter
each_allocation told_right incr counter --session "$DIR/session"

# Shard and index of the first place in the token of a file (PROTOCOL.md): after version, flags, epoch and cluster.
first_place() {
    local text
    text=$(<"$1")===
    basenc --base64url -d <<<"${text:0:${#text}/4*4}" | od -An -v -w1 -tu1 -j5 |
        awk 'numbers < 2 { printf "%s ", $1; numbers += $1 < 128 }'
}
write_cause() {
    rm -f "$DIR/writer" "$DIR/reader"
    quiet ctl delete "$effect" || fail "the effect was not deleted"
    quiet ctl --session "$DIR/writer" put "$cause" v || fail "the cause was not written"
    place=$(first_place "$DIR/writer")
    [[ $place == '1 '?* ]] || fail "the token is $(<"$DIR/writer")"
}
has_its_cause() {
    if quiet ctl --session "$DIR/reader" get "$effect"; then
        [[ $(first_place "$DIR/reader") == "$place" ]] || return 1
    elif ((code == 0)); then
        return 1
    fi
    write_cause
}
cluster_wait_spread
cause=${KEY_OF[1]}
effect=${KEY_OF[2]}
write_cause
printf '%s\tv\n' "$effect" >"$DIR/effect"
each_allocation has_its_cause put "$effect" v --session "$DIR/writer"
each_allocation has_its_cause mput "@$DIR/effect" --session "$DIR/writer"
expect 0 ctl delete k1 k2 "$cause" # the backup is to have the effect alone
expect 0 ctl put "$effect" v
expect 0 ctl backup "$DIR/backup"
write_cause
each_allocation has_its_cause restore "$DIR/backup" --overwrite --session "$DIR/writer"

# The command ends the watch with 7 at the first event. One that lost its cursor would wait for the next.
"$BIN/dkvctl" -e "$ENDPOINTS" watch w -- false 2>"$DIR/watch.err" &
watcher=$!
OTHERS+=("$watcher")
put_is_seen() { quiet ctl put w first && process_is_gone "$watcher"; }
wait_until 20 "the watch to see a put" put_is_seen
cursor=$(sed -nE 's/.*--since ([A-Za-z0-9_-]+) goes on.*/\1/p' "$DIR/watch.err")
watched_right() {
    [[ $code:$OUT =~ ^(7:first|8:|134:)$ ]] && [[ $ERR != *--since* || $ERR == *" $cursor "* ]]
}
success=7 each_allocation watched_right watch w --since "$cursor" -- sh -c 'cat; exit 7'

say "a node does not go on without what msgpack-c could not read"
seq 1000 | sed 's/$/\tv/' >"$DIR/many" # more than its first chunk holds
expect 0 ctl import "$DIR/many"
node_stop n1
cat >"$DIR/dkvd" <<END
#!/bin/sh
LD_PRELOAD='$DIR/starve.so' STARVE_IN=libmsgpack STARVE_MARK='$DIR/starved' exec '$BIN/dkvd' "\$@"
END
chmod +x "$DIR/dkvd"
serves() { quiet curl -sf --noproxy '*' -m 10 "http://$(http_of n1)/v1/$1"; } # PATH; dkvctl would wait for a node that ended
starved_or_served() { [[ -e $DIR/starved ]] || { serves status && serves 'scan?limit=1000'; }; }
for ((n = 1; ; n++)); do
    rm -f "$DIR/starved" "$DIR/n1.log"
    STARVE_AT=$n DKVD=$DIR/dkvd node_start n1
    (wait_until 20 "the node to answer" starved_or_served) || fail "allocation $n: $(tail -n 5 "$DIR/n1.log")"
    [[ -e $DIR/starved ]] || break
    node_wait n1 10
    [[ $EXIT_CODE == 134 ]] || fail "allocation $n: exit code $EXIT_CODE"
    expect_logged n1 event=out_of_memory
done
((n > 4)) || fail "only $n allocations"
say "dkvd: $((n - 1)) allocations"
