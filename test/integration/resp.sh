#!/usr/bin/env bash
# Redis clients work unchanged: redis-cli gets from a cluster what Redis itself answers, word for word; redis-benchmark, a
# program with hiredis, python3-redis and its client for clusters lose nothing while leaders are killed; and the words
# PUT, GET, DELETE and EXIT over nc are answered in plain lines.
source "$(dirname "$0")/../lib/cluster.sh"
for tool in redis-cli redis-benchmark redis-check-rdb nc cc; do
    command -v "$tool" >/dev/null || { echo "  skipped: needs $tool" && exit 77; }
done
[[ -e /usr/include/hiredis/hiredis.h ]] || { echo "  skipped: needs libhiredis-dev" && exit 77; }
need_redis_py
SHARDS=4
cluster_init "$@"
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cluster_start
cluster_wait_spread # DBSIZE needs every leader

cli() { redis-cli -p "$(client_port "$1")" "${@:2}"; } # NAME ARGS...

# --- the same answers as Redis ----------------------------------------------------------------------------------

# Debian's redis-check-rdb is the server under another name.
redis=$((PORT_BASE + 30))
(exec -a redis-server redis-check-rdb --port "$redis" --bind 127.0.0.1 --save '' --dir "$DIR") >"$DIR/redis.log" 2>&1 &
OTHERS+=($!)
wait_until 10 "Redis itself" quiet redis-cli -p "$redis" ping

# redis-cli adds a line behind an answer that took half a second, as on a disk that stalls. That is no answer; and times
# to live are then shorter by up to as much. Here they are multiples of 10 s, and are told by that alone, so another such
# number is excused with them. Without such a line nothing is.
stall='^[(][0-9.]+s[)]$'
excuse_stalls() { # EXPECTED GOT
    awk -v stall="$stall" 'FNR == 1 { pass++ }
        $0 ~ stall { stalled += pass == 2 ? substr($0, 2) + 0.5 : 0; next }
        pass == 1 { expected[++n] = $0 }
        pass < 3 { next }
        { number = expected[++i]; sub(/.*\(integer\) /, "", number); less = number - $NF }
        /\(integer\) [0-9]+$/ && number % 10 == 0 && less > 0 && less <= stalled { sub(/[0-9]+$/, number) }
        { print }' "$1" "$2" "$2"
}

as_redis() { # FLAG: its version of the protocol
    redis-cli "$1" --no-raw -p "$redis" flushall >/dev/null
    redis-cli "$1" --no-raw -p "$redis" <"$here/../data/resp/as-redis.txt" >"$DIR/redis.out" 2>&1
    redis-cli "$1" --no-raw -p "$(client_port n1)" <"$here/../data/resp/as-redis.txt" >"$DIR/dkv.out" 2>&1
    diff <(grep -Ev "$stall" "$DIR/redis.out") <(excuse_stalls "$DIR/redis.out" "$DIR/dkv.out") ||
        fail "these answers are not those of Redis"
    say "$(wc -l <"$here/../data/resp/as-redis.txt") commands are answered as by Redis with $1"
}
as_redis -2
as_redis -3
expect 0 "$PYTHON" "$here/resp-random.py" "${DKV_TEST_SEED:-$RANDOM}" "$redis" "$(client_port n1)"
say "$OUT"

[[ $(cli n1 -3 --no-raw cluster slots | grep -c '4) (empty hash)$') == "$NODES" ]] ||
    fail "in RESP3 a node of CLUSTER SLOTS does not end with a map"

# dkv answers as Redis 7.0 does, which has no watch, lib-ver and io-thread.
numbers_of() { # PORT
    redis-cli -p "$1" client info | tr ' ' '\n' | sed -n 's/=-\{0,1\}[0-9]*$//p' | grep -v name
}
diff <(numbers_of "$redis" | grep -Evx 'watch|lib-ver|io-thread') <(numbers_of "$(client_port n1)") ||
    fail "CLIENT INFO has other numbers than that of Redis"
expect 0 "$PYTHON" -c "import redis; redis.Redis(port=$(client_port n1)).client_info()"

# The manual has every command with its arguments, as redis-cli shows them while one types, and no other.
commands() { cli n1 --json command docs | "$PYTHON" -c 'import json, sys
for name, docs in json.load(sys.stdin).items():
    print(name.upper(), *[argument["name"] for argument in docs["arguments"]])'; }
diff <(commands | sort) <(sed -n '/^.Sh REDIS CLIENTS/,/^.Sh FILES/{s/"$//; s/^.It Li "\{0,1\}//p}' \
    "$here/../../doc/dkvd.8" | sort) || fail "these commands are not in dkvd(8), or not there"

# --- any node ---------------------------------------------------------------------------------------------------

expect_out OK cli n1 set greeting 'hello world'
expect_out 'hello world' cli n2 get greeting
expect_out 'hello world' ctl get greeting
expect_out 1 cli n3 del greeting
for i in {1..300}; do echo "set user:$i $i"; done | cli n2 >/dev/null
expect 0 cli n3 --scan --pattern 'user:*'
[[ $(sort -u <<<"$OUT" | wc -l) == 300 ]] || fail "a scan found $(sort -u <<<"$OUT" | wc -l) of 300 keys"
expect_out 300 cli n1 dbsize

# --- redis-benchmark --------------------------------------------------------------------------------------------

benchmark() { # ARGS...
    redis-benchmark -p "$(client_port n1)" -q "$@" >"$DIR/bench.out" 2>&1 || fail "redis-benchmark $*: $(<"$DIR/bench.out")"
    tr '\r' '\n' <"$DIR/bench.out" | grep 'requests per second' || fail "redis-benchmark $*: $(<"$DIR/bench.out")"
    ! grep -i error "$DIR/bench.out" || fail "redis-benchmark $*"
}
benchmark -t ping,set,get,incr,mset -n 2000 -c 20 -P 16 -r 1000 | tail -n 1
benchmark -t set,get,incr -n 2000 -c 20 -P 16 | tail -n 1 # one key for all
benchmark -t set,get -n 2000 -c 20 -r 1000 --cluster | tail -n 1

# --- a C program ------------------------------------------------------------------------------------------------

cc -Wall -o "$DIR/hiredis" "$here/resp-hiredis.c" -lhiredis || fail "the program with hiredis does not build"
"$DIR/hiredis" "$(client_port n2)" || fail "the program with hiredis"

# --- Python, through the death of leaders -----------------------------------------------------------------------

"$PYTHON" "$here/resp-clients.py" "$DIR/stop" "$(client_port n1)" "$(client_port n2)" "$(client_port n3)" \
    >"$DIR/python.out" 2>&1 &
clients=$!
OTHERS+=("$clients")
wait_until 20 "the clients in Python" grep -qs '^working' "$DIR/python.out"
for name in n1 n2 n3; do
    node_kill "$name"
    wait_until 20 "writes without $name" quiet ctl_but "$name" -t 1s put "after-$name" 1
    node_start "$name"
    wait_until 30 "$name to answer again" quiet cli "$name" ping
    cluster_wait_ready
done
touch "$DIR/stop"
code=0
wait "$clients" || code=$?
[[ $code == 0 ]] || fail "the clients in Python: $(tail -n 20 "$DIR/python.out")"
say "$(tail -n 1 "$DIR/python.out")"

# --- nc ---------------------------------------------------------------------------------------------------------

talk() { printf '%b' "$1" | timeout 20 nc -N 127.0.0.1 "$(client_port n3)"; }
expect_out $'OK\nhello\nNOT_FOUND\nOK\nNOT_FOUND\nNOT_FOUND' \
    talk 'PUT key hello\nGET key\nGET other\nDELETE key\nDELETE key\nGET key\nEXIT\nGET key\n'
expect_out $'OK\nhello world' talk 'PUT key "hello world"\nGET key\n' # nc -N sends nothing more, and hears the answer
expect_out '' talk 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n'
for name in n1 n2 n3; do
    node_stop "$name"
done
