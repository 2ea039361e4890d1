#!/usr/bin/env bash
# The metrics of real nodes: text that Prometheus reads, and the samples move with what happens.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=2
NODE_FLAGS=(--drift-check 500ms)
cluster_init "$@"
cluster_start
cluster_wait_spread

# The sum of all samples of that name whose labels have that text.
sample() { # NODE NAME LABELS
    ctl_at "$1" metrics | grep -F "$2{" | { grep -F -- "$3" || true; } | awk '{ n += $NF } END { print n + 0 }'
}
has_more() { # NODE NAME LABELS THAN
    awk -v is="$(sample "$1" "$2" "$3")" -v was="$4" 'BEGIN { exit !(is > was) }'
}

# The families of texts as rows of a table: name, type, labels, meaning.
metrics_table() {
    awk '$2 == "HELP" { family = $3; meaning = $0; sub(/^# HELP [^ ]+ /, "", meaning)
                        if (!(family in means)) { means[family] = meaning; order[++n] = family } }
         $2 == "TYPE" { type[family] = $4 }
         $1 != "#" { labels = $0; gsub(/^[^{]*\{|\} [^}]*$/, "", labels); count = split(labels, part, ",")
                     for (i = 1; i <= count; i++) {
                         label = part[i]; sub(/=.*/, "", label)
                         if (label != "node" && label != "le" && !((family, label) in has)) {
                             has[family, label] = 1
                             list[family] = list[family] (list[family] == "" ? "" : ", ") label } } }
         END { for (i = 1; i <= n; i++)
                   printf "| `%s` | %s | %s | %s |\n", order[i], type[order[i]], list[order[i]], means[order[i]] }'
}

say "every line is a comment or a sample, below the type of its family, and no series comes twice"
for name in "${NAMES[@]}"; do
    ctl_at "$name" metrics >"$DIR/text"
    ! grep -vE '^(# (HELP|TYPE) dkv_[a-z_]+ .+|dkv_[a-z_]+\{[a-z]+="[^"]*"(,[a-z]+="[^"]*")*\} [0-9]+(\.[0-9]+)?)$' \
        "$DIR/text" || fail "$name said that"
    ! sed 's/} .*/}/' "$DIR/text" | sort | uniq -d | grep . || fail "$name said that twice"
    awk '$2 == "TYPE" { family = $3 } !/^#/ && index($0, family) != 1 { print; bad = 1 } END { exit bad }' "$DIR/text" ||
        fail "$name said that below another family"
    ! grep -v '^#' "$DIR/text" | grep -vF "{node=\"$name\"" || fail "$name spoke of another node"
    grep -qE '^dkv_build_info\{node="'"$name"'",version="[^"]+",libraft="[0-9.]+"\} 1$' "$DIR/text" || fail "no dkv_build_info"
done

say "a put counts at the node that was asked"
leader=$(leader_of "${KEY_OF[1]}")
before=$(sample "$leader" dkv_requests_total 'op="put",code="0"')
synced=$(sample "$leader" dkv_wal_fsync_duration_seconds_count '')
expect_out OK ctl_at "$leader" put "${KEY_OF[1]}" secret-value
[[ $(sample "$leader" dkv_requests_total 'op="put",code="0"') == $((before + 1)) ]] || fail "it did not count"
has_more "$leader" dkv_wal_fsync_duration_seconds_count '' "$synced" || fail "its sync did not count"
expect 3 ctl_at "$leader" get missing-key
[[ $(sample "$leader" dkv_requests_total 'op="get",code="10"') == 1 ]] || fail "a miss did not count"
! ctl_at "$leader" metrics | grep -E "secret-value|missing-key|${KEY_OF[1]}" || fail "a key or value is in the text"

say "what is resident is told to Prometheus and to Redis clients"
resident=$(sample "$leader" dkv_memory_resident_bytes '')
exec {redis}<>"/dev/tcp/127.0.0.1/$(client_port "$leader")"
printf 'INFO memory\r\nQUIT\r\n' >&"$redis"
for bytes in "$resident" "$(sed -nE 's/^used_memory_rss:([0-9]+).*/\1/p' <&"$redis")"; do
    peak=$(($(memory_peak "$leader") << 10))
    ((bytes > peak / 2 && bytes < peak * 2)) || fail "$bytes bytes, though the kernel says that it had $peak at most"
done
exec {redis}>&-

say "doc/metrics.md says what there is"
for name in "${NAMES[@]}"; do
    expect_out OK ctl_at "$name" put "${KEY_OF[1]}" value
    expect 0 ctl_at "$name" get "${KEY_OF[1]}"
    ctl_at "$name" metrics
done >"$DIR/text"
grep '^| `dkv_[a-z_]*` |' "$(dirname "$0")/../../doc/metrics.md" | diff - <(metrics_table <"$DIR/text") ||
    fail "the table there (<) is not what nodes tell (>)"
sed '1,/^## What to be woken for/d' "$(dirname "$0")/../../doc/metrics.md" | grep -o 'dkv_[a-z_]*' >"$DIR/woken"
while read -r family; do
    grep -q "^# TYPE $family " "$DIR/text" || fail "an alert there is for $family, which no node tells"
done <"$DIR/woken"

say "each command of a Redis client counts as what it is, however many come at once"
exec {redis}<>"/dev/tcp/127.0.0.1/$(client_port "$leader")"
printf 'INCR n\r\n%.0s' {1..50} >&"$redis"
[[ $(head -n 50 <&"$redis" | tail -n 1) == $':50\r' ]] || fail "not all were answered"
exec {redis}>&-
[[ $(sample "$leader" dkv_requests_total 'proto="resp",op="incr",code="0"') == 50 ]] || fail "not all count"
[[ $(sample "$leader" dkv_requests_total 'proto="resp"') == 50 ]] || fail "something else was counted, too"

say "bad input of each kind counts, and ends its connection"
was=$(sample "$leader" dkv_bad_input_total 'iface="native",kind="malformed"')
printf '\x94\xc1' >"/dev/tcp/127.0.0.1/$(client_port "$leader")"
wait_until 10 "it to count" has_more "$leader" dkv_bad_input_total 'iface="native",kind="malformed"' "$was"

was=$(sample "$leader" dkv_bad_input_total 'iface="http",kind="malformed"')
printf 'GET /health HTTP/1.1\r\nHost: localhost\r\nHost: localhost\r\n\r\n' >"/dev/tcp/127.0.0.1/$(http_port "$leader")"
wait_until 10 "it to count" has_more "$leader" dkv_bad_input_total 'iface="http",kind="malformed"' "$was"
curl -s "http://$(http_of "$leader")/metrics" | grep '^#' | cmp - <(ctl_at "$leader" metrics | grep '^#') ||
    fail "/metrics has other families"

if command -v promtool >/dev/null; then
    say "promtool finds no fault"
    ctl_at "$leader" metrics | promtool check metrics || fail "it does"
fi

say "states are compared"
wait_until 20 "the first check" has_more "$leader" dkv_drift_checks_total 'result="equal"' 0
[[ $(sample "$leader" dkv_drift_checks_total 'result="differs"') == 0 ]] || fail "states differ"
[[ $(sample "$leader" dkv_shard_quarantined '') == 0 ]] || fail "a shard is quarantined"

say "a leader is killed: the others count another one, and how long there was none"
declare -A CHANGES=() FAILOVERS=()
for name in "${NAMES[@]}"; do
    CHANGES[$name]=$(sample "$name" dkv_raft_leader_changes_total 'shard="1"')
    FAILOVERS[$name]=$(sample "$name" dkv_failover_duration_seconds_count '')
    [[ $(sample "$name" dkv_peer_up '') == 2 ]] || fail "$name does not tell of two links"
done
node_kill "$leader"
for name in "${NAMES[@]}"; do
    if [[ $name != "$leader" ]]; then
        wait_until 20 "$name to count it" has_more "$name" dkv_raft_leader_changes_total 'shard="1"' "${CHANGES[$name]}"
        has_more "$name" dkv_failover_duration_seconds_count '' "${FAILOVERS[$name]}" || fail "$name did not time it"
        wait_until 20 "$name to lose a link" eval "[[ \$(sample $name dkv_peer_up '') == 1 ]]"
        [[ $(sample "$name" dkv_peer_up "peer=\"$leader\"") == 0 ]] || fail "$name tells of another one"
    fi
done

say "the disks of all nodes are well, and no shard is without a leader"
for name in "${NAMES[@]}"; do
    [[ $name != "$leader" ]] || continue
    wait_until 20 "leaders" eval "[[ \$(sample $name dkv_shards_without_leader '') == 0 ]]"
    [[ $(sample "$name" dkv_disk_full '') == 0 ]] || fail "the disk of $name is full"
done

say "a node that is frozen is not up either, though its link stands"
read -r frozen awake <<<"$(printf '%s\n' "${NAMES[@]}" | grep -vx "$leader" | xargs)"
lines=$(wc -l <"$DIR/$awake.log")
node_signal STOP "$frozen"
wait_until 20 "$awake to miss it" logged_since "$awake" "$lines" "warn event=silent node=$frozen silent=1"
[[ $(sample "$awake" dkv_peer_up '') == 0 ]] || fail "$awake tells of a peer that is up"
expect 9 ctl_at "$awake" health
[[ $OUT == 'not healthy: only 1 of 3 nodes can be reached'* ]] || fail "health says: $OUT"
node_signal CONT "$frozen"
wait_until 20 "$awake to hear it" logged_since "$awake" "$lines" "info event=silent node=$frozen silent=0"
[[ $(sample "$awake" dkv_peer_up "peer=\"$frozen\"") == 1 ]] || fail "$frozen is not up again"
