#!/usr/bin/env bash
# The log of a real node: single requests when asked for, slow ones, text or JSON, changed while it runs; whatever clients
# send stays inside its quotes, and no value is ever in it. The node waits for no line.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/disk.sh"
NODES=1 REPLICAS=1
SHARDS=2
cluster_init "$@"
conf=$DIR/dkv.conf
log=$DIR/n1.log
settings() { printf '%s\n' "$@" >"$conf.new" && mv "$conf.new" "$conf"; }
cluster_plan
settings 'log-format = json' 'log-requests = true' 'slow-op = 0s'
node_start n1 --config "$conf"
cluster_wait_ready
cluster_find_keys

nasty=$'a"\n2026-01-01T00:00:00.000Z error event=fatal \e[31m\xff'
shown='a\"\u000a2026-01-01T00:00:00.000Z error event=fatal \u001b[31m\\xff'

say "as JSON every line is one object, and a request's has its operation, outcome and key"
expect_out OK ctl put "$nasty" secret-value
expect 3 ctl get "missing$nasty"
curl -sf -X PUT "http://$(http_of n1)/v1/kv/a%22%0Aevent%3Dfatal" --data-binary secret-value >/dev/null ||
    fail "no answer to a PUT"
expect_logged n1 '"proto":"http"' # the last of them
grep -F '"event":"request","op":"put","outcome":"ok","ms":' "$log" | grep -qF "\"proto\":\"native\",\"shard\":" ||
    fail "no line for the put"
grep -qF "\"key\":\"$shown\"}" "$log" || fail "its key is not there, or looks otherwise"
grep -F '"op":"get","outcome":"not found"' "$log" | grep -qF "\"key\":\"missing$shown\"}" || fail "no line for the miss"
grep -F '"proto":"http"' "$log" | grep -qF '"key":"a\"\u000aevent=fatal"}' || fail "no line for the request by HTTP"
string='"([^"\\[:cntrl:]]|\\(["\\]|u[0-9a-f]{4}))*"'
all_json() {
    local head='"time":"[0-9TZ:.-]{24}","level":"(error|warn|info|debug)"'
    ! grep -vE "^\{$head(,\"[a-z0-9_-]+\":($string|-?[0-9]+(\.[0-9]+)?))*\}\$" "$log"
}
all_json || fail "that is no such object"

say "SIGHUP: from now on text, no line for each request, but one for each that takes over a millisecond"
settings 'slow-op = 1ms'
node_reload n1 'event=reloaded log-format=text log-requests=false slow-op=1ms'
lines=$(wc -l <"$log")
large() { head -c 1000000 /dev/zero | tr '\0' v; }
put_large() { ctl put "$nasty" - < <(large) >/dev/null; }
slow='Z warn event=slow_request op=put outcome="ok" ms=[0-9.]+ proto=native shard=[12] .*commit_ms='
told() { put_large && logged_since n1 "$lines" "$slow"; }
wait_until 20 "a slow put" told
tail -n "+$((lines + 1))" "$log" | grep -F event=slow_request | head -1 |
    grep -qF 'key="a\"\x0a2026-01-01T00:00:00.000Z error event=fatal \x1b[31m\xff"' || fail "its key looks otherwise"
! logged_since n1 "$lines" event=request || fail "there is a line for each request still"
! grep -F '[31m' "$log" | grep -q $'\e' || fail "an escape reached the log"
! grep -E '^[^{]*error event=fatal' "$log" | grep -vF event=slow_request || fail "a key forged an event"

say "no value is in it, and a refused file changes nothing"
settings 'log-format = xml'
node_reload n1 'event=reload_failed reason="'
! grep -qF secret-value "$log" || fail "there is a value in the log"
settings 'log-format = json' 'slow-op = 0s'
node_reload n1 '"event":"reloaded","log-format":"json","slow-op":0'

say "the disk with the log stands still: the node does not, and the lines come later"
if command -v strace >/dev/null; then
    settings 'log-requests = true'
    node_reload n1 'event=reloaded log-format=text log-requests=true'
    disk_inject n1 write delay_enter=600s "$log"
    expect_out OK ctl put first written
    expect_out OK ctl put second written
    ! grep -F 'key="first"' "$log" || fail "the log did not stand still: this shows nothing"
    disk_let_go
    expect_logged n1 'key="first"'
    expect_logged n1 'key="second"'
else
    say "NOT SHOWN: needs strace"
fi
