#!/usr/bin/env bash
# The client port of a real node, spoken to as by a Redis client who means ill, case by case. Each case is sent with a PING
# behind it: bytes that are no request lose the connection, and the PING is not answered; what is only a wrong command is
# told so in the words of Redis, and the PING is answered.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/bytes.sh"
NODES=1 REPLICAS=1 SHARDS=2
cluster_init "$@"
cluster_start
port=$(client_port n1)

# WORDS...: a command as an array, as printf takes it
array() {
    local word
    printf '*%d\\r\\n' $#
    for word; do
        printf '$%d\\r\\n%s\\r\\n' ${#word} "$word"
    done
}
good=$(array PING)$(array QUIT)
lost='lost'
slow="*[$(rep 10000 z)]"
unknown='-ERR unknown command'
keys="-ERR unknown command 'KEYS': it would touch every key at once; see SCAN, and dkvctl delete --prefix"

# NAME | BYTES | what is heard before the PONG; lost: so it begins, and no PONG comes
cases=(
    "no arguments | *0\\r\\n*-1\\r\\n\\r\\n | "
    "a name without bytes | *1\\r\\n\$-1\\r\\n | $lost -ERR Protocol error: invalid bulk length"
    "2^31 arguments | *2147483648\\r\\n | $lost -ERR Protocol error: invalid multibulk length"
    "a million arguments | *1000000\\r\\n | $lost -ERR Protocol error: too big request: allowed are up to 1122304 bytes"
    "a number of 21 digits | *100000000000000000000\\r\\n | $lost -ERR Protocol error: invalid multibulk length"
    "a number with a plus | *+3\\r\\n | $lost -ERR Protocol error: invalid multibulk length"
    "a NUL in a number | *1\\x00\\r\\n | $lost -ERR Protocol error: invalid multibulk length"
    "newlines alone | *1\\n\$4\\nPING\\n | $lost -ERR Protocol error: invalid multibulk length"
    "a length of -5 | *1\\r\\n\$-5\\r\\n | $lost -ERR Protocol error: invalid bulk length"
    "a length of 10^12 | *1\\r\\n\$999999999999\\r\\n | $lost -ERR Protocol error: invalid bulk length"
    "a length of 2^62 | *1\\r\\n\$4611686018427387904\\r\\n | $lost -ERR Protocol error: invalid bulk length"
    "a length with a letter | *1\\r\\n\$3x\\r\\n | $lost -ERR Protocol error: invalid bulk length"
    "a length behind a blank | *1\\r\\n\$ 3\\r\\n | $lost -ERR Protocol error: invalid bulk length"
    "more bytes than the length | *1\\r\\n\$2\\r\\nPING\\r\\n | $lost -ERR Protocol error: a bulk is longer than its length"
    "a number for a name | *1\\r\\n:1\\r\\n | $lost -ERR Protocol error: expected '\$', got ':'"
    "a map | %1\\r\\n+a\\r\\n+b\\r\\n | $lost -ERR Protocol error: expected '*', got '%'"
    "a set | ~1\\r\\n+a\\r\\n | $lost -ERR Protocol error: expected '*', got '~'"
    "a push | >1\\r\\n+a\\r\\n | $lost -ERR Protocol error: expected '*', got '>'"
    "a null | _\\r\\n | $lost -ERR Protocol error: expected '*', got '_'"
    "TLS | \\x16\\x03\\x01\\x02\\x00\\x01 | $lost -ERR Protocol error: expected '*', got '\\x16'"
    "binary in a line | PING \\x00\\r\\n | $lost -ERR Protocol error: binary data in an inline request"
    "a line without end | PING $(rep 66000 a) | $lost -ERR Protocol error: too big inline request"
    "half a quote | SET a \\x22b\\r\\n | $lost -ERR Protocol error: unbalanced quotes in request"
    "HTTP | GET / HTTP/1.1\\r\\nHost: x\\r\\n\\r\\n | $lost"
    "HTTP with a body | POST /x HTTP/1.1\\r\\n\\r\\nSET a 1\\r\\n | $lost"
    "a name of 10 KB | $(array "$(rep 10000 n)" x) | -ERR unknown command '$(rep 128 n)...', with args beginning with: 'x' "
    "a name with control bytes | *1\\r\\n\$4\\r\\na\\n\\x1bb\\r\\n | $unknown 'a\\x0a\\x1bb', with args beginning with: "
    "no key | $(array GET) | -ERR wrong number of arguments for 'get' command"
    "an empty key | *2\\r\\n\$3\\r\\nGET\\r\\n\$0\\r\\n\\r\\n | -ERR a key has 1 to 4096 bytes"
    "a key of 4097 bytes | $(array SET "$(rep 4097 k)" v) | -ERR a key has 1 to 4096 bytes"
    "a key of 4096 bytes | $(array SET "$(rep 4096 k)" v) | +OK"
    "a key of NUL, newline and ff | *3\\r\\n\$3\\r\\nSET\\r\\n\$3\\r\\n\\x00\\n\\xff\\r\\n\$1\\r\\nv\\r\\n | +OK"
    "EVAL | $(array EVAL x 0) | -ERR unknown command 'EVAL': there are no scripts; see dkvctl lock and dkvctl txn"
    "DEBUG | $(array DEBUG SEGFAULT) | -ERR unknown command 'DEBUG': nodes are looked after with dkvctl and dkvd"
    "SHUTDOWN | $(array SHUTDOWN) | -ERR unknown command 'SHUTDOWN': nodes are looked after with dkvctl and dkvd"
    "CONFIG SET | $(array CONFIG SET dir /) | -ERR a node is configured by its flags and its file: see dkvd(8) and dkv.conf(5)"
    "KEYS | $(array KEYS '*') | $keys"
    "HELLO 4 | $(array HELLO 4) | -NOPROTO unsupported protocol version"
    "a wrong user | $(array AUTH nobody x) | -WRONGPASS invalid username-password pair or user is disabled."
    "a password of 100 KB | $(array AUTH default "$(rep 100000 p)") | +OK"
    "EX 0 | $(array SET a 1 EX 0) | -ERR invalid expire time in 'set' command"
    "EX -1 | $(array SET a 1 EX -1) | -ERR invalid expire time in 'set' command"
    "EX 2^63 | $(array SET a 1 EX 9223372036854775808) | -ERR value is not an integer or out of range"
    "NX and XX | $(array SET a 1 NX XX) | -ERR syntax error"
    "a pattern made to be slow | $(array SCAN 0 MATCH "$(rep 3000 '*a')b") | *2 \$1 0 *0"
    "patterns that are too slow together | $(array CONFIG GET "$slow" "$slow" save) | *0"
    "one of them is not | $(array CONFIG GET "$slow" save) | *2 \$4 save \$0 "
)

for case in "${cases[@]}"; do
    IFS='|' read -r name bytes want <<<"$case"
    name=${name% } bytes=${bytes# } want=${want# }
    exec {fd}<>"/dev/tcp/127.0.0.1/$port"
    (printf '%b' "${bytes% }$good" >&"$fd") 2>/dev/null || true # it may be closed by then
    code=0 # a reset is an end, too
    heard=$(timeout 10 cat <&"$fd" | tr -d '\r' | tr '\n' ' ') || code=$?
    ((code != 124)) || fail "$name: the connection did not end: $heard"
    exec {fd}>&-
    nodes_are_alive
    if [[ $want == "$lost"* ]]; then
        want=${want#"$lost"}
        [[ $heard == "${want# }"* && $heard != *PONG* ]] || fail "$name: heard '$heard'"
    else
        [[ ${heard% } == "${want:+$want }+PONG +OK" ]] || fail "$name: heard '$heard' and not '$want'"
    fi
done
say "${#cases[@]} cases, good and bad"
node_stop n1
