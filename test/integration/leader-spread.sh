#!/usr/bin/env bash
# Leaders spread over the nodes by themselves, after a start and after a node was killed and came back; one that was
# transferred by hand stays where it was put, until somebody asks for balance.
source "$(dirname "$0")/../lib/cluster.sh"
SHARDS=6
cluster_init "$@"
cluster_start

leaders() { ctl leader list -o raw | awk '{ print $1, $2, $3 }'; } # SHARD LEADER MEANT
leads() { [[ $(leaders | awk -v shard="$1" '$1 == shard { print $2 }') == "$2" ]]; } # SHARD NODE

say "after a start every node leads its share"
cluster_wait_spread
for name in "${NAMES[@]}"; do
    (($(leaders | awk -v name="$name" '$2 == name' | wc -l) == SHARDS / NODES)) || fail "$name: $(leaders)"
done
in_json=$(ctl leader list -o json | grep -oE '"id":[0-9]+,"leader":"n.","meant":"n."' |
    tr -d '"' | sed -E 's/,?[a-z]+:/ /g; s/^ //')
[[ $in_json == "$(leaders)" ]] || fail "leader list -o json has '$in_json', the table '$(leaders)'"

say "the ring is shared out whole, and a key is where its shard is"
expect 0 ctl ring stats -o json
ppm=$(grep -oE '"share_ppm":[0-9]+' <<<"$OUT" | cut -d : -f 2)
awk -v shards="$SHARDS" -v said="$(json_field deviation_ppm <<<"$OUT")" '{ sum += $1; squares += ($1 - 1e6 / shards) ^ 2 }
    END { exit !(NR == shards && (sum - 1e6) ^ 2 <= shards ^ 2 && (sqrt(squares / NR) - said) ^ 2 <= 4) }' <<<"$ppm" ||
    fail "shares or deviation do not add up: $OUT"
expect 0 ctl ring stats -o raw
[[ $(awk '/^[0-9]/ { print $3 }' <<<"$OUT") == "$(awk '{ printf "%d.%02d%%\n", $1 / 1e4, $1 / 100 % 100 }' <<<"$ppm")" ]] ||
    fail "the table has other shares: $OUT"
expect 0 ctl ring locate "${KEY_OF[2]}" -o raw
[[ $(xargs <<<"$OUT") == '2 n2 n2,n3,n1' ]] || fail "ring locate says: $OUT"

say "a transfer by hand, asked of any node, moves it and it stays"
expect_out n3 ctl_at n2 leader transfer 1 n3
leads 1 n3 || fail "shard 1 moved: $(leaders)"
[[ $(ctl leader transfer 2 n1 -o json) == '{"shard":2,"leader":"n1"}' ]] || fail "leader transfer -o json"
for _ in {1..50}; do
    leads 1 n3 || fail "shard 1 did not stay: $(leaders)"
    sleep 0.1
done

say "one that names no node hands over once, though its answer is lost"
if command -v strace >/dev/null; then
    traced_transfer() { # CODE [FLAG OF STRACE...]
        ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 expect "$1" strace -o "$DIR/reads" -e trace=recvfrom "${@:2}" \
            "$BIN/dkvctl" -e "$(client_of n1)" leader transfer 3
    }
    traced_transfer 0
    answer=$(grep -c '^recvfrom' "$DIR/reads") before=$(term_of 3)
    traced_transfer 0 -e "inject=recvfrom:error=ECONNRESET:when=$answer"
    ((before > 0 && $(term_of 3) == before + 1)) || fail "the term was $before, and is $(term_of 3)"
    grep -q INJECTED "$DIR/reads" || fail "no answer was lost: $(<"$DIR/reads")"

    say "if no answer gets through, it does not say that nothing happened"
    traced_transfer 6 -e "inject=recvfrom:error=ECONNRESET:when=$answer+"
    (($(term_of 3) == before + 2)) || fail "the term was $((before + 1)), and is $(term_of 3)"
else
    say "NOT SHOWN: needs strace"
fi

say "balance brings it back at once"
expect_out $'n1\nn2\nn3' ctl leader balance
wait_until 10 "leaders to spread" all_lead_their_share

say "a node that was killed leads its share again after it came back"
node_kill n2
wait_until 30 "a leader for every shard" every_shard_has_a_leader
expect 5 ctl_but n2 leader balance
node_start n2
wait_until 40 "leaders to spread" all_lead_their_share

say "what makes no sense is refused"
expect 2 ctl leader transfer 1 n9
expect 2 ctl leader transfer 99 n1
expect 2 ctl leader transfer one
expect 2 ctl leader transfer
ctl put last word >"$DIR/last.out" || fail "the cluster takes no writes: $(<"$DIR/last.out")"
