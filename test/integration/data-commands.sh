#!/usr/bin/env bash
# What put, get, delete, cas, incr, exists, touch, mget, mput and scan promise on the command line: outputs in every
# format, exit codes, and what is refused without changing anything.
source "$(dirname "$0")/../lib/cluster.sh"
LEAKS=1
cluster_init "$@"
cluster_start

said() { [[ $ERR == *"$1"* ]] || fail "the words were '$ERR', without '$1'"; } # TEXT
id_of() { ctl get "$1" -o json | json_field id; }                               # KEY

say "put: conditions, exit 4 when they are false, and what the key is then"
expect_out OK ctl put k one --if-absent
expect 4 ctl put k two --if-absent
said "the key has id $(id_of k) and version 1"
expect_out one ctl get k
expect_out OK ctl put k two --if-id "$(id_of k)"
expect 4 ctl put k three --if-id 1
expect_out OK ctl put k three --if-version 2
expect 4 ctl put k four --if-version 2
expect 4 ctl put nokey v --if-version 3
said "there is no such key"
expect_out three ctl get k
expect 2 ctl put k v --if-absent --if-id 3
said "one condition"
ctl put --help | grep -q 'if-version.*made again' || fail "the help of --if-version does not warn"

say "put --prev prints what was there"
expect_out $'OK\nthree' ctl put k four --prev
expect_out OK ctl put fresh v --prev
expect 0 ctl put k five --prev -o json
[[ $(json_field previous <<<"$OUT") == four && $(json_field status <<<"$OUT") == ok ]] || fail "put --prev -o json printed $OUT"
expect 0 ctl put fresh2 v --prev -o json
[[ $OUT == *'"previous":null'* ]] || fail "put --prev of a new key printed $OUT"

say "put from a pipe, a file, hex and base64"
expect_out OK ctl put bin 00ff0a --hex
expect_out 00ff0a ctl get bin --hex
expect_out AP8K ctl get bin --base64
expect 2 ctl get bin --hex -o json
ctl get --raw bin | cmp - <(printf '\0\377\n') || fail "the bytes of --hex came back changed"
expect 0 ctl get bin -o json
[[ $OUT == *'"value":{"base64":"AP8K"}'* ]] || fail "bytes in JSON are $OUT"
expect_out OK ctl put bin AP8K --base64
printf 'piped' | expect_out OK ctl put piped -
expect_out piped ctl get piped
expect 2 ctl put lonely </dev/null
said "VALUE is missing"
expect 2 ctl put k xyz --hex

say "put --ttl: a minimum life; touch gives another one, or none; --keep-ttl keeps it"
expect 2 ctl put mortal v --ttl 0
expect_out OK ctl put mortal v --ttl 1h
ttl_is() { # KEY LEAST MOST
    local ttl
    ttl=$(ctl get "$1" --meta -o json | json_field ttl_ms)
    [[ $ttl == null ]] && ttl=0
    ((ttl >= $2 && ttl <= $3)) || fail "$1 has $ttl ms to live, not $2 to $3"
}
ttl_is mortal 3500000 3601000
expect_out OK ctl put mortal v2 --keep-ttl
ttl_is mortal 3500000 3601000
expect_out OK ctl touch mortal --ttl 2h
ttl_is mortal 7100000 7201000
expect_out OK ctl touch mortal --persist
ttl_is mortal 0 0
expect_out OK ctl put mortal v --ttl 1h
expect_out OK ctl put mortal v3
ttl_is mortal 0 0
expect 3 ctl touch nokey --ttl 1h
expect 2 ctl touch mortal
expect 2 ctl touch mortal --ttl 1h --persist
expect_out OK ctl put brief v --ttl 300ms
is_gone() { ! ctl exists brief >/dev/null; }
wait_until 10 "the key to expire" is_gone
expect 3 ctl get brief

say "cas by version and by id"
expect_out OK ctl cas swap --version 0 first
expect 4 ctl cas swap --version 0 again
expect_out OK ctl cas swap --version 1 second
expect 4 ctl cas swap --version 1 third
expect_out OK ctl cas swap --id "$(id_of swap)" third
expect 4 ctl cas swap --id 1 fourth
expect_out third ctl get swap
expect 2 ctl cas swap fourth
expect 2 ctl cas swap --id 1 --version 1 fourth

say "incr: 64 bits, refused beyond them and of what is no number"
expect_out 1 ctl incr n
expect_out 41 ctl incr n 40
expect_out 36 ctl incr n -5
expect_out -1 ctl incr n -- -37
expect 0 ctl incr n 8 -o json
[[ $(json_field value <<<"$OUT") == 7 && $(json_field version <<<"$OUT") == 5 ]] || fail "incr -o json printed $OUT"
expect_out OK ctl put n 9223372036854775807
expect 2 ctl incr n
expect_out 9223372036854775807 ctl get n
expect_out -1 ctl incr n -9223372036854775808
expect 2 ctl incr k
expect_out five ctl get k
expect 2 ctl incr n 9223372036854775808
expect 2 ctl incr n x

say "exists prints how many there are, and 3 tells that it is not all"
expect_out 2 ctl exists k n
expect 3 ctl exists k nokey n
[[ $OUT == 2 ]] || fail "exists printed '$OUT'"
expect 3 ctl exists nokey -o json
[[ $OUT == '{"exists":0}' ]] || fail "exists -o json printed $OUT"

say "delete with a condition"
expect 4 ctl delete swap --if-version 9
expect_out third ctl get swap
expect 4 ctl delete swap --if-id 1
expect 2 ctl delete swap --if-id 18446744073709551615
expect_out 1 ctl delete swap --if-id "$(id_of swap)"
expect 2 ctl delete k n --if-version 1
expect_out 0 ctl delete nokey
expect 0 ctl put goes 1
expect 8 ctl delete goes "$(printf '%05000d' 0)" k
[[ $ERR == *'stopped at key 2 of 3; 1 are deleted'* ]] || fail "a delete that was done in part said $ERR"
expect 3 ctl delete nokey --must-exist

say "mget: in the order asked, over all shards; a missing key is told and makes it 3"
for shard in "${!KEY_OF[@]}"; do
    printf '%s\tof shard %s\n' "${KEY_OF[$shard]}" "$shard"
done >"$DIR/lines"
mapfile -t asked < <(cut -f 1 "$DIR/lines")
expect_out "${#asked[@]}" ctl mput "@$DIR/lines"
expect_out "$(<"$DIR/lines")" ctl mget "${asked[@]}"
expect 3 ctl mget "${asked[0]}" nokey "${asked[1]}"
[[ $OUT == "$(head -n 2 "$DIR/lines")" && $ERR == "NOT_FOUND nokey" ]] || fail "mget printed '$OUT' and said '$ERR'"
expect 3 ctl mget "${asked[0]}" nokey -o jsonl
[[ $(tail -n 1 <<<"$OUT") == '{"key":"nokey","value":null,"found":false}' ]] || fail "mget -o jsonl printed $OUT"
expect 2 ctl import <<<"$(tail -n 1 <<<"$OUT")"
expect 3 ctl get nokey
for line in 'put k @-' 'mput @-' 'txn @-'; do
    expect 2 ctl <<<"$line"
    [[ $ERR == *'taken by the commands'* ]] || fail "$line, among commands, said: $ERR"
done
expect 0 ctl mget "${asked[0]}" "${asked[0]}" -o json
[[ $OUT == '[{"key":"'"${asked[0]}"'","value":"of shard '* ]] || fail "mget -o json printed $OUT"

say "mget of more than one answer holds"
head -c 400000 /dev/urandom | base64 -w 0 >"$DIR/large"
for i in 1 2 3 4 5; do
    expect_out OK ctl put "large-$i" "@$DIR/large"
done
expect 0 ctl mget large-1 large-2 large-3 large-4 large-5
[[ $OUT == "$(for i in 1 2 3 4 5; do printf 'large-%s\t%s\n' "$i" "$(<"$DIR/large")"; done)" ]] ||
    fail "five values of 530 KB came back otherwise"

say "mget of more keys than a request takes"
mapfile -t asked < <(seq -f 'absent-%g' 1 1500)
expect 3 ctl mget "${asked[@]}" k
[[ $OUT == $'k\tfive' && $(grep -c '^NOT_FOUND absent-' <<<"$ERR") == 1500 ]] || fail "mget of 1501 keys printed '$OUT'"

say "mput: lines of JSON, batches, the last of lines with one key, broken lines"
seq 1 1300 | awk '{ printf "{\"key\":\"many-%04d\",\"value\":%d}\n", $1, $1 }' >"$DIR/json"
expect_out 1300 ctl mput <"$DIR/json"
expect_out 1300 ctl scan many- --count
expect_out 1234 ctl get many-1234
head -c 1048576 /dev/zero | tr '\0' v >"$DIR/value"
printf 'longest\t%s\nbehind\tit\n' "$(<"$DIR/value")" | expect_out 2 ctl mput -
ctl get --raw longest | cmp - "$DIR/value" || fail "a value of 1 MiB came back changed"
seq 1 6000 | awk '{ printf "hot-%d\t%d\n", $1 % 3 + ($1 > 5000) * 3, $1 }' >"$DIR/hot"
expect_out 6000 ctl mput "@$DIR/hot"
expect_out $'hot-0\t4998\nhot-1\t4999\nhot-2\t5000\nhot-3\t6000\nhot-4\t5998\nhot-5\t5999' ctl scan hot-
printf 'good\tone\nbroken\nunseen\tthree\n' >"$DIR/broken"
expect 2 ctl mput "@$DIR/broken"
[[ $OUT == 1 ]] || fail "a broken line: $OUT stored"
said "line 2"
expect_out one ctl get good
expect 3 ctl get unseen
expect 2 ctl mput --keep-going "@$DIR/broken"
[[ $OUT == 2 ]] || fail "--keep-going: $OUT stored"
expect_out three ctl get unseen
expect 2 ctl mput </dev/null
expect 2 ctl mput --format xml "@$DIR/broken"

say "scan: both directions, ranges, limits, and cursors that go on without a gap"
seq 1 1300 | awk '{ printf "many-%04d\n", $1 }' >"$DIR/keys"
expect_out "$(<"$DIR/keys")" ctl scan many- --keys-only
expect_out "$(tac "$DIR/keys")" ctl scan many- --keys-only --reverse
expect_out "$(sed -n '10,19p' "$DIR/keys")" ctl scan many- --keys-only --from many-0010 --to many-0020
expect_out "$(sed -n '10,19p' "$DIR/keys" | tac)" ctl scan many- --keys-only --from many-0010 --to many-0020 --reverse
expect_out 1291 ctl scan many- --from many-0010 --count --reverse
walk() { # FLAG...
    local cursor=() page
    while :; do
        page=$(ctl scan many- --keys-only --limit 300 -o json "$@" "${cursor[@]}")
        grep -o '"key":"[^"]*"' <<<"$page" | cut -d '"' -f 4
        [[ $page == *'"cursor":"'* ]] || return 0
        cursor=(--cursor "$(json_field cursor <<<"$page")")
    done
}
[[ $(walk) == "$(<"$DIR/keys")" ]] || fail "walking by cursors upwards misses or doubles keys"
[[ $(walk --reverse) == "$(tac "$DIR/keys")" ]] || fail "walking by cursors downwards misses or doubles keys"
[[ $(walk --from many-0400) == "$(sed '1,399d' "$DIR/keys")" ]] || fail "a cursor does not take the place of --from"
[[ $(walk --to many-0900 --reverse) == "$(sed '900,$d' "$DIR/keys" | tac)" ]] || fail "a cursor does not take the place of --to"
expect 0 ctl scan many- --keys-only --limit 3
said "--cursor"
place=${ERR##* }
expect 2 ctl scan many- --cursor '?'
expect 2 ctl scan --cursor null
expect 2 ctl scan other- --cursor "$place"
expect 2 ctl scan many- --reverse --cursor "$place"
longest=$(printf 'longest-%04087d' 0)
for last in 1 2; do expect_out OK ctl put "$longest$last" ''; done
expect 0 ctl scan longest- --keys-only --limit 1
expect_out "${longest}2" ctl scan longest- --keys-only --cursor "${ERR##* }"
expect_out 2 ctl delete "${longest}1" "${longest}2"

say "a flag that would be passed over is refused, and nothing is done"
expect 2 ctl delete many-0001 --version many-0002
said "--if-version"
expect 2 ctl --version put many-0001 5
expect 2 ctl delete --prefix other- --prefix many- --yes
expect 2 ctl watch --prefix other- --prefix many-
expect 2 ctl delete many-0001 --if-version 77 --if-version 1
expect 2 ctl put many-0001 v --fence outer:1 --fence inner:2
expect 2 ctl put many-0001 -hello
expect 2 ctl <<<'delete none # but not many-0001'
expect_out "$(wc -l <"$DIR/keys")" ctl scan many- --count

say "variables that are meant for lock and get change no write"
DKVCTL_TTL=1h DKVCTL_HEX=1 expect_out OK ctl put plain 1234
expect 0 ctl -o json get --meta plain
[[ $OUT == *'"value":"1234"'* && $OUT != *'"ttl_ms":3'* ]] || fail "stored $OUT"
id=$(json_field id <<<"$OUT")
expect_out 1234 ctl get --meta plain
[[ $ERR == "id=$id version=1 "* ]] || fail "get --meta says: $ERR"

say "a flag overrules a variable on how a value is shown, but not one that is a condition"
DKVCTL_OUTPUT=json expect_out 31323334 ctl get --hex plain
DKVCTL_HEX=1 expect_out MTIzNA== ctl get --base64 plain
DKVCTL_HEX=1 expect 0 ctl -o json get plain
[[ $OUT == *'"value":"1234"'* ]] || fail "as JSON: $OUT"
DKVCTL_HEX=1 DKVCTL_OUTPUT=json expect 2 ctl get plain
expect 2 ctl -o json get --hex plain
DKVCTL_IF_ABSENT=1 expect 2 ctl put plain 5678 --if-version 1
expect_out 1 ctl delete plain

say "delete --prefix goes over all shards in batches and needs --yes"
expect 2 ctl delete --prefix many-
expect_out 1300 ctl scan many- --count
expect 2 ctl delete --prefix many- --yes k
expect 2 ctl delete --prefix '' --yes
expect_out 1300 ctl delete --prefix many- --yes
expect_out 0 ctl scan many- --count
expect 0 ctl delete --prefix many- --yes -o json
[[ $OUT == '{"deleted":0}' ]] || fail "delete --prefix -o json printed $OUT"
expect_out five ctl get k
seq 1 1201 | awk '{ printf "{one}%04d\tv\n", $1 }' | expect_out 1201 ctl mput --format tsv
expect_out 1201 ctl delete --prefix '{one}' --yes # more than two batches of one shard

say "a command a line"
printf 'PUT b 1\nINCR b\nEXISTS b nokey\nCAS b --version 2 x\nMGET b\nTOUCH b --ttl 1h\nDELETE b\n' >"$DIR/batch"
expect 0 ctl <"$DIR/batch"
[[ $OUT == $'OK\n2\n1\nOK\nb\tx\nOK\nOK' ]] || fail "the commands printed $OUT"
