#!/usr/bin/env bash
# What dkvctl prints may go to somebody who does not read: a pager, a terminal after Ctrl-S. A signal ends it all the same, and
# a command whose lock is lost is ended. watch.sh has this for a watch.
source "$(dirname "$0")/../lib/cluster.sh"
NODES=1
REPLICAS=1
SHARDS=1
cluster_init "$@"
cluster_start

mkfifo "$DIR/full" "$DIR/lines"
exec 7<>"$DIR/full" 8<>"$DIR/lines"
wait_until 10 "the pipe to be full" fills_up "$DIR/full"

unread() { # ARGS... of dkvctl, whose messages nobody reads; it hears a hangup even if this script runs under nohup
    env --default-signal=HUP "$BIN/dkvctl" -e "$ENDPOINTS" -t 60s "$@" <"$DIR/lines" 2>"$DIR/full" 7<&- 8<&- &
    OTHERS+=("$!")
}

printf 'imported\tx\n' >&8
unread import --format tsv -
wait_until 20 "a line to be stored" quiet ctl exists imported
ends_at_sigterm "$!" "an import" '143|6'

before=$(commits)
unread bench --clients 4 --keys 50 --seconds 600 >"$DIR/full"
wait_until 20 "the first puts" commits_passed "$((before + 100))"
ends_at_sigterm "$!" "a bench" 6

expect 0 ctl backup --rate 0 "$DIR/backup"
unread restore --overwrite "$DIR/backup" >"$DIR/full"
wait_until 20 "a restore to tell what it did" waits_for_reader "$!"
ends_at_sigterm "$!" "a restore"

# The first signal only ends its faults.
unread chaos run --seconds 600 --seed 1 --faults none --clients 1 --out "$DIR/chaos" >/dev/null
wait_until 20 "the load to begin" test -s "$DIR/chaos/1/history.jsonl"
kill -INT "$!"
wait_until 20 "a chaos run to say that it has heard" waits_for_reader "$!"
ends_at_sigterm "$!" "a chaos run"

one_waits() { [[ $(ctl lock held --wait 1ms -- true 2>&1) == *'waiting before this: 1' ]]; }
unread lock held --ttl 5s -- sh -c "echo \$\$ >'$DIR/job'; exec sleep 60"
holder=$!
wait_until 20 "a holder" test -s "$DIR/job"
unread lock held --wait 100ms -- true
wait_until 20 "one that gives up" waits_for_reader "$!"
! one_waits || fail "one that has given up keeps its place while it says so"
ends_at_sigterm "$!" "one that has given up"
unread lock held --wait 60s -- true
wait_until 20 "a waiter" one_waits
node_signal STOP n1
ends_at_sigterm "$!" "a waiter"
wait_until 10 "the end of a command whose lock is lost" process_is_gone "$(<"$DIR/job")"
ends_at_sigterm "$holder" "its holder" '143|4'
node_signal CONT n1

# A signal that the command takes for itself costs no message. The three seconds are a measuring interval.
reload="trap 'sleep 3; touch $DIR/reloaded' HUP; touch $DIR/began; while sleep 0.1; do :; done"
unread lock other -- sh -c "$reload"
wait_until 20 "a holder" test -e "$DIR/began"
kill -HUP "$!"
wait_until 20 "the command to go on" test -e "$DIR/reloaded"
[[ /proc/$!/fd/2 -ef $DIR/full ]] || fail "a holder that goes on has given up its standard error"
ends_at_sigterm "$!" "that holder"

# It has to say that the second write may have happened.
echo 'put first x' >&8
unread >"$DIR/first"
wait_until 20 "a write" test -s "$DIR/first"
node_signal STOP n1
echo 'put second x' >&8
wait_until 20 "a question" process_hears_ctrl_c "$!"
ends_at_sigterm "$!" "a put" 6
