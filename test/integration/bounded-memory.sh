#!/usr/bin/env bash
# Memory stays bounded whatever clients and strangers send, and others are served meanwhile: 200 connections of a byte a
# second, a million pipelined requests that nobody reads the answers of, a gigabyte of answers to a few, claims of 2^32 - 1
# bytes and items on both ports, and over HTTP the same. What a sanitizer keeps for itself would hide what the node keeps,
# so this takes the plain build if it is given the other.
here=$(dirname "$0")
source "$here/../lib/cluster.sh"
source "$here/../lib/bytes.sh"
bin=${1:-${BIN:-$here/../../build}}
if has_sanitizers "$bin/dkvd"; then
    bin=$here/../../build
    [[ -x $bin/dkvd && -x $bin/abuse ]] || { echo "  skipped: needs a build without sanitizers" && exit 77; }
fi
NODES=1 REPLICAS=1 SHARDS=4
NODE_FLAGS=(--max-memory 512M) # so all connections may take 64 MiB
cluster_init "$bin"
cluster_start

loris_kb=$((4 * 1024))  # 200 connections that have sent a few bytes: 20 KB for each
flood_kb=$((32 * 1024)) # 8 MiB of answers and 1.2 MiB of input, twice that for how buffers grow, and 8 MiB in flight
claim_kb=$((4 * 1024))  # 200 connections; each claims 4 GB
heads_kb=$((10 * 1024)) # 200 connections, 32 KB for the head of each, and what is around it
crowd_kb=$((128 * 1024)) # 64 MiB of answers, twice that for how buffers grow
burst_kb=$((128 * 1024)) # 64 MiB of half-read requests, and as much of those that wait
takes_kb=$((96 * 1024)) # 64 MiB of answers, and what is around 200 connections

# A client that wants nothing but to work; the longest that it ever waited, in ms, is in its file.
# It is asked to stop, not killed: its last put would live on, and could land upon the first of the next one.
patience=2s
work_on() {
    local i longest=0
    for ((i = 0; ; i++)); do
        [[ ! -e $DIR/enough ]] || return 0
        timed ctl -t "$patience" put "work" "$i" >/dev/null || exit 1
        ((TOOK <= longest)) || longest=$TOOK
        [[ $(ctl -t "$patience" get "work") == "$i" ]] || fail "the honest client did not get the $i that it had put"
        echo "$((i + 1)) $longest" >"$DIR/work.new"
        mv "$DIR/work.new" "$DIR/work" # whole at every moment
    done
}

# Run an abuse; the node's memory may grow by at most so much meanwhile, and the honest client is served.
abuse() { # KB MODE PORT N SECONDS HEX
    local before after grown worker longest rounds
    rm -f "$DIR/work" "$DIR/enough"
    work_on &
    worker=$!
    OTHERS+=("$worker")
    wait_until 10 "the honest client" test -s "$DIR/work"
    memory_reset n1
    before=$(memory_peak n1)
    ABUSE=$("$BIN/abuse" "${@:2}") || fail "abuse ${*:2}: $ABUSE"
    after=$(memory_peak n1)
    touch "$DIR/enough"
    wait "$worker" || fail "a client that did nothing wrong was not served"
    nodes_are_alive
    grown=$((after - before))
    read -r rounds longest <"$DIR/work"
    say "$2 at port $3: $ABUSE; memory +$grown KB of $1; $rounds honest puts and gets, the longest put $longest ms"
    ((grown <= $1)) || fail "memory grew by $grown KB during ${*:2:2}; $1 are allowed"
}

client=$(client_port n1)
peer=$(peer_port n1)
get=940001a367657481a36b6579d940$(rep 64 6b)               # [0, 1, "get", {"key": "kkk..."}]
put=940001a370757482a36b6579a16ba576616c7565               # [0, 1, "put", {"key": "k", "value":
bin32=${put}c6ffffffff                                     # ... a bin of 2^32 - 1 bytes
array32=940001a3676574ddffffffff
map32=940001a3676574dfffffffff

abuse $loris_kb drip "$client" 200 6 "${put}c600100000"
[[ $ABUSE == *" open=200 "* ]] || fail "messages that come slowly were not waited for"
abuse $loris_kb drip "$peer" 200 7 00001000010100000000
[[ $ABUSE == *" open=0 "* ]] || fail "strangers at the peer port were not sent away after 5 s"

abuse $flood_kb flood "$client" 1000000 6 "$get"
[[ $ABUSE == *" open=1 "* ]] || fail "a client that does not read was not paused but cut off"
[[ ${ABUSE##*messages=} -lt 1000000 ]] || fail "a million requests were read, and no answer was taken: nothing paused"

# The same in the protocol of Redis; then a megabyte a request, in both.
resp_get=$(hex '*2\r\n$3\r\nGET\r\n$64\r\n')$(rep 64 6b)0d0a
ctl put "$(rep 64 k)" "$(rep 64 v)" >/dev/null
abuse $flood_kb flood "$client" 1000000 4 "$resp_get"
[[ $ABUSE == *" open=1 "* && ${ABUSE##*messages=} -lt 1000000 ]] || fail "nothing paused a Redis client that does not read"
head -c $((1 << 20)) /dev/zero | ctl put large - >/dev/null
for hex in 940001a367657481a36b6579a56c61726765 "$(hex '*2\r\n$3\r\nGET\r\n$5\r\nlarge\r\n')"; do
    abuse $flood_kb flood "$client" 1000 4 "$hex"
    [[ $ABUSE == *" open=1 "* ]] || fail "a client that does not read was not paused but cut off"
done

# Many that do not read: each alone is within its bounds, and all would take 1.6 GB.
patience=10s
abuse $crowd_kb hoard "$client" 200 4 "$(rep 20 "$(hex 'GET large\r\n')")"
expect_logged n1 event=client_evicted
patience=2s

for hex in "$bin32" "$array32" "$map32" ddffffffff c6ffffffff; do
    abuse $claim_kb claim "$client" 200 5 "$hex"
    [[ $ABUSE == *" open=0 "* ]] || fail "a claim of 2^32 - 1 was waited for"
done
for hex in ffffffff ffffff7f 00002000ff; do
    abuse $claim_kb claim "$peer" 200 5 "$hex"
    [[ $ABUSE == *" open=0 "* ]] || fail "a length of 2^32 - 1 was waited for"
done

web=$(http_port n1)
abuse $heads_kb drip "$web" 200 5 "$(hex 'GET /kv/k HTTP/1.1\r\nHost: localhost\r\nX: ')"
abuse $heads_kb claim "$web" 200 5 "$(hex 'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2147483648\r\n\r\nx')"
[[ $ABUSE == *" open=0 "* ]] || fail "a body of 2 GiB was waited for"
head -c 1048576 /dev/zero | ctl put big - >/dev/null
patience=10s # 200 MiB in one moment are much work for a busy machine
abuse $takes_kb hoard "$web" 200 5 "$(hex 'GET /v1/kv/big?raw HTTP/1.1\r\nHost: localhost\r\n\r\n')"
[[ $ABUSE == *" open="[1-9]* ]] || fail "answers that nobody took were not waited for"
node_stop n1

has_few_files() { (($(find "/proc/${PIDS[n1]}/fd" -mindepth 1 2>/dev/null | wc -l) < 100)); }

# 400 clients have sent so much of a value of 1 MB while the node stood still, and few turns of its loop read it all.
burst() { # KB BYTES
    local before grown
    node_start n1 --max-memory 128M # anew, for what was freed stays with a process
    wait_until 20 "the node" quiet ctl get work
    memory_reset n1
    before=$(memory_peak n1)
    node_signal STOP n1
    ABUSE=$(printf '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n%*s\r\n' "$2" '' | "$BIN/abuse" claim "$client" 400 0 -)
    node_signal CONT n1
    expect 0 ctl -t 30s get work # it is accepted behind them
    wait_until 60 "all to be read" has_few_files
    grown=$(($(memory_peak n1) - before))
    say "burst of $2 bytes each: $ABUSE; memory +$grown KB of $1"
    ((grown <= $1)) || fail "memory grew by $grown KB during a burst; $1 are allowed"
    ((${ABUSE##*messages=} << 10 > $1)) || fail "the kernel took too little of the burst for it to show anything"
    node_stop n1
}
burst $takes_kb 999000
burst $burst_kb 1000000

say "dkvctl bench does not keep what it has sent of a pipeline that is never sent all"
node_start n1
wait_until 20 "the node" quiet ctl get work
before=$(commits)
"$BIN/dkvctl" -e "$ENDPOINTS" -q bench --protocol resp --clients 1 --pipeline 64 --value-size 256K --keys 8 --seconds 600 &
OTHERS+=("$!")
wait_until 60 "200 MiB to be written" commits_passed "$((before + 800))"
peak=$(($(memory_of "$!" VmHWM) / 1024))
((peak < 100)) || fail "$peak MiB for 16 in flight"
