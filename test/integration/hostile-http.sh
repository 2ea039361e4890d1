#!/usr/bin/env bash
# The HTTP port of a real node, case by case: heads and bodies that two readers could read in two ways are refused and end
# their connection, whatever stands behind them is no request; what is only wrong is told so and the connection goes on.
# Meanwhile 200 clients send a byte a second.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/bytes.sh"
NODES=1 REPLICAS=1 SHARDS=2
cluster_init "$@"
cluster_start
port=$(http_port n1)

host=$'Host: localhost\r\n'
end=$'\r\n'
chunked=$'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n'
behind=$'GET /v1/ring/behind HTTP/1.1\r\nHost: localhost\r\n\r\n' # its answer has the word "behind"
json() { # BODY
    local LC_ALL=C # its length is one of bytes
    printf 'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' "${#1}" "$1"
}
put() { # FIELDS: a head with a body of one byte, or what they say
    printf 'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\n%b\r\nx' "$1"
}

"$BIN/abuse" drip "$port" 200 14 "$(hex 'GET / HTTP/1.1\r\nX: ')" >"$DIR/drip" &
OTHERS+=($!)
drip=$!

shopt -s lastpipe # what is at the end of a pipe counts here
# Send what is on standard input and, behind it, a good request; listen until that is answered or the connection ends.
last_word=$(hex '"key":"behind"')
ask() { { cat; printf '%s' "$behind"; } | "$BIN/abuse" ask "$port" 1000000 20 - "$last_word"; }

# Wanted: the status, and whether the good one is answered.
cases=0
try() { # NAME STATUS goes-on|ends, the request on standard input
    local out went=hangs
    out=$(ask) || fail "$1: $out"
    [[ $out != *open=0* ]] || went=ends
    [[ $out != *"$last_word"* ]] || went=goes-on
    out=$(head -n 1 <<<"$out" | unhex | tr -d '\0')
    [[ $out == "HTTP/1.1 $2 "* || ($2 == none && -z $out) ]] || fail "$1: no $2: $out"
    [[ $went == "$3" ]] || fail "$1: the connection $went: $out"
    nodes_are_alive
    cases=$((cases + 1))
}
line() { printf '%b' "$1"; } # a request as printf writes it

say "first lines"
line "get /kv/k HTTP/1.1$end$host$end" | try "a method in lower case" 405 goes-on
line "FROB /kv/k HTTP/1.1$end$host$end" | try "a method that there is not" 405 goes-on
line "GET /livez$end$end" | try "no version" 400 ends
line "GET /livez HTTP/0.9$end$host$end" | try "HTTP/0.9" 505 ends
line "PRI * HTTP/2.0$end$end" | try "HTTP/2" 505 ends
line "GET /livez HTTP/1.2$end$host$end" | try "HTTP/1.2, which 1.1 can read" 200 goes-on
line "GET  /livez HTTP/1.1$end$host$end" | try "two blanks" 400 ends
line "GET /li vez HTTP/1.1$end$host$end" | try "a blank in the path" 400 ends
line "GET http://localhost/livez HTTP/1.1$end$host$end" | try "a whole URL" 400 ends
line "GET /kv/$(rep 8200 a) HTTP/1.1$end$host$end" | try "a target of 8 KiB" 414 ends
line "GET /kv/$(rep 40000 a) HTTP/1.1$end$host$end" | try "a target of 40 KB" 414 ends

say "heads"
line "GET /livez HTTP/1.1$end$end" | try "no Host" 400 ends
line "GET /livez HTTP/1.1$end$host$host$end" | try "two Hosts" 400 ends
line "GET /livez HTTP/1.1$end""Host: evil.example$end$end" | try "another's name for 127.0.0.1" 421 ends
line "POST /v1/txn HTTP/1.1$end$host""Origin: http://evil.example$end$end" | try "a page from elsewhere" 403 ends
line "GET /livez HTTP/1.1\n$host$end" | try "a bare LF" 400 ends
line "GET /livez HTTP/1.1$end$host""X: a\rContent-Length: 5$end$end" | try "a bare CR" 400 ends
line "GET /livez HTTP/1.1$end$host""X : a$end$end" | try "a blank before the colon" 400 ends
line "GET /livez HTTP/1.1$end$host""X: a$end b$end$end" | try "a field of two lines" 400 ends
line "GET /livez HTTP/1.1$end$host""X: a\0b$end$end" | try "a NUL" 400 ends
line "GET /livez HTTP/1.1$end$host\0X: a$end""Content-Length: 5$end$end" | try "a NUL that ends the head" 400 ends
line "GET /livez HTTP/1.1$end$host""X\x80: a$end$end" | try "a name that is no ASCII" 400 ends
line "GET /livez HTTP/1.1$end$host$(rep 100 'X: a\\r\\n')$end" | try "101 fields" 431 ends
line "GET /livez HTTP/1.1$end${host}X: $(rep 17000 a)$end$end" | try "a head of 17 KB" 431 ends
line "GET /livez HTTP/1.1$end${host}X: $(rep 50000 a)$end$end" | try "a head of 50 KB" 431 ends
line "GET /livez HTTP/1.1$end${host}Connection: Upgrade$end""Upgrade: h2c$end""Range: bytes=0-1$end$end" |
    try "fields that mean nothing here" 200 goes-on

say "lengths"
put 'Content-Length: 1\r\nContent-Length: 1\r\n' | try "a length twice" 400 ends
put 'Content-Length: 1\r\nContent-Length: 60\r\n' | try "two lengths" 400 ends
put 'Content-Length: 1\r\nTransfer-Encoding: chunked\r\n' | try "a length and chunks" 400 ends
unknown=501
! pkg-config --atleast-version=1 libmicrohttpd || unknown=400 # it refuses this by itself
put 'Transfer-Encoding: gzip, chunked\r\n' | try "another encoding" "$unknown" ends
put 'Content-Length: -1\r\n' | try "a length below 0" 400 ends
put 'Content-Length: +1\r\n' | try "a length with a sign" 400 ends
put 'Content-Length: 1, 1\r\n' | try "a list of lengths" 400 ends
put 'Content-Length: 18446744073709551616\r\n' | try "a length of 2^64" 413 ends
put 'Content-Length: 2147483648\r\n' | try "a length of 2 GiB" 413 ends
put 'Content-Length: 2147483648\r\nExpect: 100-continue\r\n' | try "the same, and asked before" 413 ends
put 'Content-Length: 1\r\n' | try "one that is right" 200 goes-on

say "chunks"
exec {slow}<>"/dev/tcp/127.0.0.1/$port" # another client, half way through 3,000 of them
{ printf '%s' "$chunked"; rep 3000 '1\r\nx\r\n'; } >&"$slow"
line "${chunked}1${end}x${end}0$end$end" | try "one, after which nothing is read" 200 ends
line "${chunked}10000000000000000$end" | try "2^64 bytes" 413 ends
line "${chunked}-1$end" | try "-1 bytes" 400 ends
line "${chunked}0x1$end" | try "a size with a prefix" 400 ends
line "${chunked}$(rep 1000 f)$end" | try "1,000 digits" 413 ends
line "${chunked}1${end}xyz" | try "no end behind it" 400 ends
line "${chunked}1;$(rep 40000 a)" | try "a first line of 40 KB" 400 ends
line "${chunked}0$end$(rep 9000 'X: a\r\n')$end" | try "9,000 fields behind the last" 431 ends
printf '0\r\n\r\n' >&"$slow"
read -r -t 20 answer <&"$slow" || fail "the other client has no answer"
[[ $answer == "HTTP/1.1 200 "* ]] || fail "the other client got $answer"
exec {slow}>&-

say "targets"
line "GET /kv/%zz HTTP/1.1$end$host$end" | try "an escape that is none" 400 goes-on
line "GET /kv/%2e%2e%2f%00%c0%af HTTP/1.1$end$host$end" | try "any bytes" 404 goes-on
line "GET /kv/ HTTP/1.1$end$host$end" | try "no key" 404 goes-on
line "GET /kv/$(rep 5000 k) HTTP/1.1$end$host$end" | try "a key of 5 KB" 413 goes-on
line "GET /v1/scan?limit=-1 HTTP/1.1$end$host$end" | try "a limit of -1" 422 goes-on
line "GET /kv/k?consistency=stale&consistency=stale HTTP/1.1$end$host$end" | try "a parameter twice" 422 goes-on

say "JSON"
json "$(rep 10000 '[')" | try "10,000 levels" 400 goes-on
json '{"value":1,"value":2}' | try "a value twice" 400 goes-on
json '{"value":"\ud800"}' | try "half a character" 400 goes-on
json '{"value":NaN}' | try "NaN" 400 goes-on
json $'\xef\xbb\xbf{"value":1}' | try "a byte order mark" 400 goes-on
json '{"value":1}}' | try "something behind it" 400 goes-on
json '[1]' | try "a list" 422 goes-on
json '{"value":1e999999}' | try "a number beyond any machine's, which is kept as it is" 200 goes-on
json "{\"value\":\"$(rep 9000 '\\u0000')\"}" | try "9,000 NULs" 200 goes-on

say "$cases cases"
line "rubbish$end$end" | try "no request at all" none ends
answers=$(rep 999 'GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n' | ask | sed -n 1p | unhex | grep -o 'HTTP/1.1 200' | wc -l)
((answers == 1000)) || fail "of 1,000 requests in one write $answers were answered"
say "1,000 requests in one write are answered"

wait "$drip" || fail "abuse: $(<"$DIR/drip")"
[[ $(<"$DIR/drip") == *"open=0 "* ]] || fail "heads of a byte a second are still waited for: $(<"$DIR/drip")"
say "200 connections that sent a byte a second are closed"
expect_out OK ctl put after all
node_stop n1
