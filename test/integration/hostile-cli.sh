#!/usr/bin/env bash
# The command lines of both programs, as people and scripts get them wrong: the exit code says what kind of trouble it was,
# one line says what, and nothing is done by halves.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=1 REPLICAS=1 SHARDS=2
LEAKS=1
exec </dev/null # a pipe would be a value to put
cluster_init "$@"
cluster_start

# dkvctl with these arguments must leave with this code and say one line, unless it is 0.
says() { # CODE ARG...
    expect "$1" ctl "${@:2}"
    [[ $1 == 0 || $(wc -l <"$DIR/stderr") -eq 1 ]] || fail "dkvctl ${*:2}: said $(wc -l <"$DIR/stderr") lines: $ERR"
}

for arguments in --no-such '--no-such get k' get 'get --no-such k' 'put k' 'put' frob '-t' '-t -1 get k' '-t 5 get k' \
    '-t 1e3s get k' '-o xml get k' '-c sometimes get k' '-e nowhere get k' '-e 127.0.0.1:0 get k' \
    '-e 127.0.0.1:65536 get k' '-e , get k' 'scan --limit x' 'scan --limit -1' 'ring locate' 'put k v --ttl' \
    'put k v --ttl 5' 'put k v --ttl -5s' 'put k v --ttl 999999999h' 'put k v --if-id -1' 'put k v --if-id x' \
    'put k v --if-version 18446744073709551616' 'put k v --ttl 5s --keep-ttl' 'put k v --fence l' 'put k v --fence l:' \
    'put k v --fence :1' 'put k v --fence l:0' 'put k v --fence l:x' 'cas k v' 'cas k --version' 'cas k --version x v' \
    'incr' 'incr k 1 2' 'incr k 1.5' 'incr k -' 'incr k -5x' 'touch' 'touch k' 'touch k --ttl 0' 'touch k j --ttl 5s' \
    'exists' 'mget' 'mput stray' 'mput - -' 'txn stray' 'scan --cursor !' 'delete' 'delete --prefix p' \
    'delete --prefix p --yes --must-exist' 'delete k --if-id 1 --if-version 1'; do
    # shellcheck disable=SC2086  # these are words
    says 2 $arguments
done
says 2 get ''
says 2 put '' v
says 2 incr ''
says 2 mget k ''
says 2 exists ''
says 2 touch '' --persist
says 2 '' k
for arguments in --no-such '--shards' '--shards -1' '--shards 99999999999999999999' '--client 127.0.0.1' stray; do
    # shellcheck disable=SC2086
    expect 2 "$BIN/dkvd" --data-dir "$DIR/never" $arguments
    [[ -n $ERR && ! -e $DIR/never ]] || fail "dkvd $arguments: $ERR"
done
expect 2 env DKVCTL_OUTPUT=xml "$BIN/dkvctl" version
expect 0 env DKVCTL_ENDPOINT=somewhere "$BIN/dkvctl" version
[[ $ERR == *"did you mean DKVCTL_ENDPOINTS?"* ]] || fail "a variable that means nothing: $ERR"
expect 0 env DKVCTL_RATE=10 "$BIN/dkvctl" version # of bench; that of backup has no variable
[[ -z $ERR ]] || fail "a variable of one of two flags with one name: $ERR"
expect 5 env DKVCTL_WAIT=30s "$BIN/dkvctl" -e "127.0.0.1:$((PORT_BASE + 31))" -t 100ms member replace n1 # it is of lock
say "wrong flags, words, values and variables: 2"

for arguments in --help -h 'get --help' '--help get' 'get k --help' 'ring --help' 'ring --help locate' 'ring locate -h' \
    'put --ttl 5s -h' help 'help ring' 'help ring locate' 'help help'; do
    # shellcheck disable=SC2086
    says 0 $arguments
    [[ $OUT == 'usage: dkvctl '* ]] || fail "dkvctl $arguments: $OUT"
done
expect 0 ctl </dev/null
[[ -z $OUT$ERR ]] || fail "no command and nothing to read: $OUT $ERR"
expect 2 ctl <<<'put k a'$'\t''b c d'
expect 2 ctl - k
expect 8 ctl </dev/zero
too_long() { echo put k 1 && head -c 9000000 /dev/zero && printf '\nget k'; }
expect 8 ctl --keep-going < <(too_long)
[[ $OUT == $'OK\n1' && $ERR == *"line 2 failed"* ]] || fail "a line without end among others: $OUT $ERR"
say "--help in every place, and nothing for nothing"

says 0 put -- --key --value
expect_out --value ctl get -- --key
says 0 put $'\xff\xfe key' $'\xc0\xaf value'
expect_out $'\xc0\xaf value' ctl -o raw get $'\xff\xfe key'
long=$(head -c 4096 /dev/zero | tr '\0' k)
says 0 put "$long" "$(head -c 100000 /dev/zero | tr '\0' v)"
[[ $(ctl get "$long" | wc -c) -ge 100000 ]] || fail "a long value came back short"
ERR=$(ctl put "${long}k" v 2>&1) && fail "a key of 4097 bytes was taken"
[[ $ERR == *"too large"* ]] || fail "a key of 4097 bytes: $ERR"
printf 'a\0b' | expect 0 ctl put zero -
ctl get --raw zero | cmp - <(printf 'a\0b') || fail "a value with a zero byte came back otherwise"
printf 'put k a\0b\n' | expect 2 ctl
says 2 put k -x
says 0 put k -- -x
expect_out -x ctl get k
says 0 put empty ''
expect_out '' ctl get empty
expect 3 ctl get missing
say "odd keys and values: as they are; a missing one: 3"

for arguments in 'put k v' 'get k' 'scan' 'scan -o json' 'mget k k' 'exists k' 'export' 'status' 'status --watch' 'ring show' \
    'metrics' 'member list -o json' 'health' 'version' 'help' 'completion bash'; do
    expect 1 sh -c "'$BIN/dkvctl' -e '$ENDPOINTS' $arguments >/dev/full"
    [[ $ERR == *"No space left on device"* && $(wc -l <"$DIR/stderr") -le 2 ]] || fail "$arguments to a full disk: $ERR"
    # shellcheck disable=SC2086  # and whoever reads has seen enough
    "$BIN/dkvctl" -e "$ENDPOINTS" $arguments 2>"$DIR/stderr" | true || true
    [[ ! -s $DIR/stderr ]] || fail "$arguments to a closed pipe: $(<"$DIR/stderr")"
done
expect 1 sh -c "'$BIN/dkvctl' -e '$ENDPOINTS' scan --limit 1 >/dev/full"
[[ $ERR != *--cursor* ]] || fail "a scan would go on behind what was not written: $ERR"
expect 1 sh -c "'$BIN/dkvctl' --help >&-"
expect 0 env -i "$BIN/dkvctl" -e "$ENDPOINTS" put k v # no HOME, no TERM, no locale
expect 0 sh -c "'$BIN/dkvctl' -e '$ENDPOINTS' put k v <&- 2>&-"
expect 1 ctl <"$DIR"
[[ $ERR == *"standard input: Is a directory"* ]] || fail "commands from a directory: $ERR"
say "closed, full and missing descriptors"

says 5 -e 127.0.0.1:1 -t 500ms get k            # nobody there
for port in "$(peer_of n1)" "$(http_of n1)"; do # that speak otherwise
    says 5 -e "$port" -t 1s get k
    [[ $ERR == *"$port"*'(is it the client port?)'* ]] || fail "a port that is not the client port: $ERR"
done

# Servers that answer whatever they are asked with these bytes, the last one without end; one says where it listens.
answer_with() { # BYTES, as perl writes them; then REPEAT
    # shellcheck disable=SC2016  # perl expands these
    perl -MIO::Socket::INET -e '
        my $listener = IO::Socket::INET->new(Listen => 9, LocalAddr => "127.0.0.1:0") or die;
        my ($bytes, $repeat) = (eval(qq("$ARGV[0]")), $ARGV[1]);
        $| = 1;
        $SIG{PIPE} = "IGNORE";
        print $listener->sockport, "\n";
        while (my $client = $listener->accept) {
            sysread $client, my $question, 4096;
            do { } while (syswrite($client, $bytes) && $repeat);
        }' -- "$@"
}
while IFS='|' read -r who bytes repeat; do
    exec {port}< <(answer_with "$bytes" "$repeat")
    OTHERS+=("$!")
    read -r -u "$port" where
    timed says 5 -e "127.0.0.1:$where" -t 600ms put k v # its greeting made no sense, so the write was never sent
    ((TOOK < 2500)) || fail "$who: a timeout of 600 ms took $TOOK ms"
    kill "$!"
done <<'TABLE'
HTTP|HTTP/1.1 400 Bad Request\r\n\r\n|
RESP|-ERR unknown command\r\n|
TLS|\x15\x03\x01\x00\x02\x02\x46|
4 GB|\x94\x01\x01\xc0\x81\xa5value\xc6\xff\xff\xff\xff|
without end|\x94\x01\x01\xc0\x81\xa5value\xc6\x00\x0f\xff\xff|1
TABLE
node_signal STOP n1                             # there, and never answers
timed says 5 -t 700ms get k
((TOOK < 2500)) || fail "a timeout of 700 ms took $TOOK ms"
says 5 -t 700ms put k v # its greeting was not answered, so the write was never sent
node_signal CONT n1
wait_until 10 "n1 serving again" quiet ctl -t 1s get k
say "nobody, somebody else, rubbish, and a node that never answers: 5"
node_stop n1
