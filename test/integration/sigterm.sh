#!/usr/bin/env bash
# SIGTERM: a node hands every local leader over, exits 0, and nobody notices: the next write does not wait for an
# election. An orderly restart of all nodes keeps the data.
source "$(dirname "$0")/../lib/cluster.sh"
NODE_FLAGS=(--election-timeout 3s) # so that a write that had to wait for an election would show
cluster_init "$@"
cluster_start

for shard in "${!KEY_OF[@]}"; do
    expect_out OK ctl put "${KEY_OF[$shard]}" "before $shard"
done

leads() { shard_table | awk -v name="$1" '$2 == name { print $1 }'; } # NAME

victim=$(leader_of "${KEY_OF[1]}")
read -ra led <<<"$(leads "$victim" | tr '\n' ' ')"
say "$victim leads shards ${led[*]}; it gets SIGTERM"
timed node_stop "$victim"
((TOOK < 5000)) || fail "it took $TOOK ms to leave"
for shard in "${led[@]}"; do
    [[ $shard != 0 ]] || continue
    timed expect_out OK ctl_but "$victim" put "${KEY_OF[$shard]}" "after $shard"
    ((TOOK < 2000)) || fail "the first put to shard $shard took $TOOK ms: its leader was not handed over"
done
say "all ${#led[@]} were handed over; it left after exit code 0"

node_start "$victim"
wait_until 20 "$victim to serve again" serves_itself "$victim" "${KEY_OF[1]}"

say "SIGINT does the same, and one more at the same moment, as make and timeout send it, changes nothing"
node_signal INT "$victim"
node_signal TERM "$victim"
node_wait "$victim" 20
[[ $EXIT_CODE == 0 ]] || fail "exit code $EXIT_CODE after SIGINT"
node_start "$victim"
wait_until 20 "$victim to serve again" serves_itself "$victim" "${KEY_OF[1]}"

say "all nodes stop in order, all start, all data is there"
for name in "${NAMES[@]}"; do
    node_signal TERM "$name"
done
for name in "${NAMES[@]}"; do
    node_wait "$name" 20
    [[ $EXIT_CODE == 0 ]] || fail "$name left with exit code $EXIT_CODE"
done
cluster_restart_all
for shard in "${!KEY_OF[@]}"; do
    expect 0 ctl get "${KEY_OF[$shard]}"
    [[ $OUT == "after $shard" || $OUT == "before $shard" ]] || fail "shard $shard answers '$OUT'"
done
for shard in "${led[@]}"; do
    [[ $shard == 0 ]] || expect_out "after $shard" ctl get "${KEY_OF[$shard]}"
done

say "SIGHUP ends no node, from its first moment to its last"
node_stop "$victim"
node_start "$victim"
holds_lock() { [[ $(<"$DIR/$victim/LOCK") == "${PIDS[$victim]}"* ]]; }
until holds_lock || process_is_gone "${PIDS[$victim]}"; do :; done # no pause: it is to be hit while it starts
while kill -HUP "${PIDS[$victim]}" 2>/dev/null; do read -rt 0.001 <> <(:) || true; done &
OTHERS+=("$!")
wait_until 20 "$victim to serve again" serves_itself "$victim" "${KEY_OF[1]}"
node_stop "$victim"
node_start "$victim"
wait_until 20 "$victim to serve again" serves_itself "$victim" "${KEY_OF[1]}"

say "a node without standard input, output and error leaves in order, too"
node_stop "$victim"
printf '#!/bin/sh\nexec "%s" "$@" <&- >&- 2>&-\n' "${DKVD:-$BIN/dkvd}" >"$DIR/closed"
chmod +x "$DIR/closed"
DKVD=$DIR/closed node_start "$victim"
wait_until 20 "$victim to serve again" serves_itself "$victim" "${KEY_OF[1]}"
node_stop "$victim"

say "a client that takes its answers slowly holds nobody up for long"
node_start "$victim"
wait_until 20 "$victim to serve again" serves_itself "$victim" "${KEY_OF[1]}"
head -c 1000000 /dev/zero | expect_out OK ctl put large
"$PYTHON" - "$(client_of "$victim")" "$DIR/reads" <<'EOF' &
import socket, sys, time
c = socket.socket()
c.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
c.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1448)  # else the kernel holds all that is sent
host, port = sys.argv[1].rsplit(":", 1)
c.connect((host, int(port)))
c.sendall(b"*2\r\n$3\r\nGET\r\n$5\r\nlarge\r\n" * 8)
try:
    while c.recv(16384):
        open(sys.argv[2], "w").close()
        time.sleep(0.1)
except ConnectionResetError:
    pass
EOF
OTHERS+=("$!")
wait_until 20 "the first bytes" test -e "$DIR/reads"
timed node_stop "$victim"
((TOOK < 10000)) || fail "it took $TOOK ms to leave"
