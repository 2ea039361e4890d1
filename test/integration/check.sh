#!/usr/bin/env bash
# dkvctl check: the known good and bad histories, from a file and from standard input, by exit code and by what is shown;
# a line that cannot be read is told by file and number; a search cut short has no verdict.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
histories=$(cd "$(dirname "${BASH_SOURCE[0]}")/../data/histories" && pwd)

count=0
while read -r name verdict lines; do
    code=0
    [[ $verdict == linearizable ]] || code=9
    expect "$code" "$BIN/dkvctl" check "$histories/$name.jsonl"
    expect "$code" sh -c "'$BIN/dkvctl' check - <'$histories/$name.jsonl'"
    "$BIN/dkvctl" check "$histories/$name.jsonl" >"$DIR/out" || true
    shown=$(awk '/^ +[0-9]+ / { printf "%s%s", sep, $1; sep = " " }' "$DIR/out")
    if [[ $verdict != linearizable && $verdict != violation ]]; then # a rule's name
        shown=$(sed -nE "1s/^rule $verdict broken by line ([0-9]+)( and ([0-9]+))?: .*/\1 \3/p" "$DIR/out")
        shown=${shown% }
        verdict=violation
    fi
    [[ $shown == "$lines" ]] || fail "$name: shows the lines '$shown' and not '$lines'"
    [[ $(tail -n 1 "$DIR/out") == "$verdict: operations="* ]] || fail "$name: $(<"$DIR/out")"
    expect "$code" "$BIN/dkvctl" check -o json "$histories/$name.jsonl"
    in_json='' # a good history has no lines
    [[ ! $OUT =~ \"lines\":\[([0-9,]*) ]] || in_json=${BASH_REMATCH[1]//,/ }
    [[ $OUT == "{\"verdict\":\"$verdict\","* && $in_json == "$lines" ]] || fail "$name as JSON: $OUT"
    count=$((count + 1))
done <"$histories/expected"
((count >= 70)) || fail "only $count histories"
say "$count histories: verdict, window and exit code"

refused() { # LINE WHAT
    expect 2 "$BIN/dkvctl" check "$DIR/broken.jsonl"
    [[ $ERR == *"broken.jsonl:$1: $2"* ]] || fail "expected '$2' at line $1: $ERR"
}
good='{"client":1,"op":"get","key":"k","value":null,"call":1,"return":2,"outcome":"not_found"}'
printf '%s\n' "$good" '{"client":1' >"$DIR/broken.jsonl"
refused 2 'not JSON'
printf '%s\n' "$good" "$good" '{"client":1,"op":"get","key":"k","call":3,"return":2,"outcome":"fail"}' >"$DIR/broken.jsonl"
refused 3 'return is before call'
printf '%s\n\n' "$good" >"$DIR/broken.jsonl"
refused 2 'not JSON'
head -c 14000000 /dev/zero | tr '\0' ' ' >"$DIR/broken.jsonl"
refused 1 'the line is too long'
printf '%s' "$good" >"$DIR/whole.jsonl" # the last line may lack its newline
expect 0 "$BIN/dkvctl" check "$DIR/whole.jsonl"
expect 0 "$BIN/dkvctl" check /dev/null
expect 1 "$BIN/dkvctl" check "$DIR/missing.jsonl"
expect 2 "$BIN/dkvctl" check
expect 2 "$BIN/dkvctl" check one two
expect 2 "$BIN/dkvctl" check --max-states few "$DIR/whole.jsonl"
say "broken lines: file, number and reason; wrong words: 2"

# One get lasts as long as 100,000 puts. Each state used to remember all that it spans: 600 MB.
awk 'BEGIN {
    n = 100000
    line = "{\"client\":%d,\"op\":\"%s\",\"key\":\"k\",\"value\":\"v%d\",\"call\":%d,\"return\":%d,\"outcome\":\"ok\"}\n"
    printf line, 1, "get", n, 0, 2 * n + 2
    for (i = 1; i <= n; i++) printf line, 2, "put", i, 2 * i, 2 * i + 1
}' >"$DIR/long.jsonl"
peak_kib=$(ASAN_OPTIONS=quarantine_size_mb=1 "$PYTHON" -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True, stdout=subprocess.DEVNULL)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)' "$BIN/dkvctl" check "$DIR/long.jsonl")
((peak_kib < 300 * 1024)) || fail "one slow operation took $peak_kib KiB"
say "one slow operation among 100,000: $peak_kib KiB"

# Twenty increments by different powers of two, each of which may have happened: a million sums, and none is the one read.
for ((i = 0; i < 20; i++)); do
    printf '{"client":%d,"op":"incr","key":"k","value":[%d,null],"call":0,"outcome":"unknown"}\n' "$i" "$((1 << i))"
done >"$DIR/hard.jsonl"
printf '{"client":0,"op":"get","key":"k","value":"%d","call":1,"return":2,"outcome":"ok"}\n' "$((1 << 20))" >>"$DIR/hard.jsonl"
expect 1 "$BIN/dkvctl" check --max-states 1000 "$DIR/hard.jsonl"
[[ $ERR == *undecided* ]] || fail "a search cut short: $ERR"
sed -i '1,10d' "$DIR/hard.jsonl"
expect 9 "$BIN/dkvctl" check --max-states 1000000 "$DIR/hard.jsonl"
say "a search cut short is undecided (1), never a verdict"
