#!/usr/bin/env bash
# dkvctl cluster up, status, kill, pause, resume, logs, down: a local cluster by hand, also after kill -9 of everything.
source "$(dirname "$0")/../lib/cluster.sh"
cluster_init "$@"
cluster_plan
here="$DIR/a local cluster"

cluster() { "$BIN/dkvctl" cluster "$1" --dir "$here" "${@:2}"; } # before any "--" of the arguments

# Unlike the other tests' nodes these are not our children; the directory says which they are.
bring_down() {
    local code=$?
    set +e
    cluster down >/dev/null 2>&1
    (exit "$code") # which cluster_cleanup passes on
    cluster_cleanup
}
trap bring_down EXIT

say "a first start that fails leaves no settings that bind the next"
ports=(--client-port "$PORT_BASE" --peer-port $((PORT_BASE + 16)) --http-port $((PORT_BASE + 24)))
expect 1 cluster up -n 1 "${ports[@]}" -- --no-such-flag
[[ $ERR == *'n1 exited with 2'*'--no-such-flag'*'no node came up'* ]] || fail "the reason is not told: $ERR"
[[ ! -e $here/cluster.conf ]] || fail "settings were left behind: $(<"$here/cluster.conf")"

say "that it failed is heard of also under a parent that ignores SIGCHLD"
expect 1 env --ignore-signal=CHLD "$BIN/dkvctl" cluster up --dir "$here" -n 1 "${ports[@]}" -- --no-such-flag
[[ $ERR == *'n1 exited with 2'* ]] || fail "the end of the node is not told: $ERR"

say "nodes keep nothing open that their starter had, such as its lock"
expect 0 flock "$DIR/mine" "$BIN/dkvctl" cluster up --dir "$here" -n 1 "${ports[@]}"
expect 0 flock --nonblock "$DIR/mine" true
expect 0 cluster down
rm -rf "$here"

say "how to stop it is told in words that a shell takes"
expect 0 cluster up -n 1 "${ports[@]}"
expect 0 env PATH="$BIN:$PATH" sh -c "${ERR##*stop it with: }"
port_is_free "$(client_port n1)" || fail "it still runs"
rm -rf "$here"

say "but the settings stay when a node has begun a journal, which is bound to them"
printf '#!/bin/sh\nmkdir -p "%s/n1/data/journal"\nexit 1\n' "$here" >"$DIR/dkvd"
chmod +x "$DIR/dkvd"
expect 1 env DKVD="$DIR/dkvd" "$BIN/dkvctl" cluster up --dir "$here" -n 1 "${ports[@]}"
[[ -e $here/cluster.conf && $ERR == *'n1 exited with 1'* ]] || fail "the settings are gone: $ERR"
expect 0 cluster up
echo >>"$here/cluster.conf" # as an editor may leave it
expect 0 cluster down
rm -rf "$here"

say "what cluster up sets itself cannot stand behind --"
for flags in --shards:--shards --peer:--peer-port --initial-cluster:--nodes; do
    expect 2 cluster up -n 1 "${ports[@]}" -- --heartbeat 50ms "${flags%:*}" 4
    expect 2 cluster up -n 1 "${ports[@]}" -- --heartbeat 50ms "${flags%:*}=4"
    [[ $ERR == *"${flags%:*} cannot stand behind --; use ${flags#*:} before it"* ]] || fail "the right flag is not named: $ERR"
done

say "nor can a file that is found only from here"
expect 2 cluster up -n 1 "${ports[@]}" -- --config my.conf
expect 2 cluster up -n 1 "${ports[@]}" -- --config=my.conf

say "one whose ports are in use is not taken for the cluster that has them, and leaves nothing that binds the next"
expect 0 cluster up -n 1 "${ports[@]}"
other=$DIR/other
expect 1 "$BIN/dkvctl" cluster up --dir "$other" -n 2 --client-port $((PORT_BASE + 1)) --peer-port $((PORT_BASE + 16)) \
    --http-port $((PORT_BASE + 26))
[[ $ERR == *"n1 cannot start: port $((PORT_BASE + 16)) is in use"*'no node came up'* ]] || fail "the port is not told: $ERR"
[[ ! -e $other/cluster.conf && ! -e $other/n1 && ! -e $other/n2 ]] || fail "something was left behind: $(ls "$other")"
expect 0 cluster down

say "a cluster made anew is another one, though its flags are the same"
cluster_id() { grep -o 'cluster=[0-9a-f]*' "$here/n1/log" | uniq; }
former=$(cluster_id)
rm -rf "$here"
expect 0 cluster up -n 1 "${ports[@]}"
expect 0 cluster down
expect 0 cluster up
[[ $(cluster_id) =~ ^cluster=[0-9a-f]{16}$ && $(cluster_id) != "$former" ]] || fail "the ids are $former, then $(cluster_id)"
expect 0 cluster down
rm -rf "$here"

say "two that start a cluster at the same time start one, and it can start again"
cluster up -n 2 "${ports[@]}" >/dev/null &
expect 0 cluster up -n 2 "${ports[@]}"
wait $! || fail "the other one failed"
expect 0 cluster down
expect 0 cluster up
expect 0 cluster down
rm -rf "$here"

say "down leaves nothing behind of an up that is still at work, whether that is ended or was about to end"
cluster up -n 2 "${ports[@]}" >/dev/null 2>&1 &
wait_until 20 "the other one to begin" test -e "$here/cluster.conf"
expect 0 cluster down
wait $! || [[ $? == 137 ]] || fail "the other one left with neither 0 nor SIGKILL"
ports_are_free() { port_is_free "$(client_port n1)" && port_is_free "$(client_port n2)"; }
ports_are_free || fail "a node still runs"
rm -rf "$here"

say "nor of one that was killed or is stopped while its node has not begun yet"
cat >"$DIR/dkvd" <<EOF
#!/bin/sh
echo begun >"$DIR/begun"
exec sleep 600
EOF
for signal in KILL STOP; do
    DKVD=$DIR/dkvd cluster up -n 1 "${ports[@]}" >/dev/null 2>&1 &
    wait_until 20 "the node's script to begin" test -s "$DIR/begun"
    read -r up _ <"$here/cluster.lock"
    kill "-$signal" "$up"
    expect 0 cluster down
    [[ $ERR == *'n1 is down'* ]] || fail "the node is not found: $ERR"
    wait $! || [[ $? == 137 ]] || fail "up was not ended"
    rm -rf "$here" "$DIR/begun"
done

say "nor does an up start again what down stops"
expect 0 cluster up -n 3 "${ports[@]}"
expect 0 cluster pause n2
expect 0 cluster pause n3
cluster up >/dev/null 2>&1 &
wait_until 20 "up to be at work" test -s "$here/cluster.lock"
expect 0 cluster down
[[ $(grep -c 'is down$' <<<"$ERR") == 3 && $ERR == *'a cluster up was at work'* ]] || fail "not each is stopped once: $ERR"
wait $! || [[ $? == 137 ]] || fail "up was not ended"
rm -rf "$here"

say "a directory that cannot be made is told with the reason"
expect 1 "$BIN/dkvctl" cluster up --dir "$here/no/parent"
[[ $ERR == *'cannot make'*'No such file'* ]] || fail "up said: $ERR"

say "down in the directory of a node ends nothing"
expect 0 cluster up -n 1 "${ports[@]}"
read -r node _ <"$here/n1/data/LOCK"
for wrong in "$here/n1" "$here/n1/data"; do
    expect 1 "$BIN/dkvctl" cluster down --dir "$wrong"
    ! process_is_gone "$node" || fail "down in $wrong has ended the node"
    [[ $ERR == *'there is no cluster'* ]] || fail "down in $wrong said: $ERR"
done
mkdir "$here/journal" # that makes no node of it
expect 0 cluster down
rm -rf "$here"

say "a killed node closes thousands of connections before its ports: kill, up and down wait for that"
in_a_crowd() ( # COMMAND...
    ulimit -Sn 4096
    for ((i = 0; i < 4000; i++)); do
        exec {caller}<>"/dev/tcp/127.0.0.1/$PORT_BASE"
    done
    echo PING >&"$caller"
    quiet timeout 20 head -c 1 <&"$caller" || fail "the last of the crowd is not served"
    "$@"
)
frees_ports() { # COMMAND...
    "$@"
    port_is_free "$(http_port n1)" || fail "after $* the node still listens"
}
behind_kill() { # ARGS... of cluster
    read -r node _ <"$here/n1/data/LOCK"
    kill -KILL "$node"
    expect 0 cluster "$@"
}
expect 0 cluster up -n 1 "${ports[@]}"
in_a_crowd frees_ports expect 0 cluster kill n1
expect 0 cluster up
in_a_crowd behind_kill up
in_a_crowd frees_ports behind_kill down
rm -rf "$here"

say "nodes whose directory is removed end, which makes room for others"
expect 0 cluster up -n 2 "${ports[@]}"
rm -rf "$here"
wait_until 20 "both to end" ports_are_free
expect 0 cluster up -n 1 "${ports[@]}"
expect 0 cluster down
rm -rf "$here"

for flag in --nodes --shards --replicas --client-port; do
    expect 2 cluster up "$flag" 0
done

say "up returns when every shard has a leader"
expect 0 cluster up -n 3 --shards "$SHARDS" --replicas 3 "${ports[@]}"
every_shard_has_a_leader || fail "a shard has no leader: $(shard_table)"
cluster_find_keys
expect_out OK ctl put city Ulm

say "up again is a no-op; it tells how to reach all nodes"
expect 0 cluster up
[[ $ERR == *" export DKVCTL_ENDPOINTS=$ENDPOINTS"* ]] || fail "the endpoints are not told: $ERR"
expect_out Ulm ctl get city

say "status shows three nodes"
expect 0 cluster status
for name in n1 n2 n3; do
    [[ $OUT == *"$name"* ]] || fail "cluster status does not show $name: $OUT"
done
first=$(cluster status -o raw | awk '$1 == "n1" { print $3 }')
expect 0 cluster status -o json
[[ $OUT == *"\"nodes\":[{\"name\":\"n1\",\"state\":\"up\",\"pid\":$first,"*'"name":"n3"'* ]] || fail "as JSON: $OUT"

say "a node whose locks cannot be read is not called down"
for lock in "$here/n2/LOCK" "$here/n2/data/LOCK"; do
    mv "$lock" "$lock.aside"
    ln -s LOCK.aside "$lock" # root would read it whatever its mode
done
expect 0 cluster status -o raw
for lock in "$here/n2/LOCK" "$here/n2/data/LOCK"; do
    mv "$lock.aside" "$lock"
done
[[ $(awk '$1 == "n2" { print $2, $3 }' <<<"$OUT") == 'unknown -' ]] || fail "status says: $OUT"

say "a chaos run that two signals end leaves no node paused"
"$BIN/dkvctl" chaos run --dir "$here" --seconds 600 --faults pause --clients 1 --out "$DIR/out" >"$DIR/chaos" 2>&1 &
run=$!
OTHERS+=("$run")
has_a_paused_node() { [[ $(cluster status -o raw) == *paused* ]]; }
stands_still() { [[ $(<"/proc/$run/stat") == *') T '* ]]; }
is_held_in_a_pause() { # so that it gets both together, before it has healed anything
    has_a_paused_node || return 1
    kill -STOP "$run"
    wait_until 10 "the run to stand still" stands_still
    has_a_paused_node || { kill -CONT "$run" && return 1; }
}
wait_until 60 "a pause" is_held_in_a_pause
kill -INT "$run"
kill -TERM "$run"
kill -CONT "$run"
wait "$run" || [[ $? == 130 || $? == 143 ]] || fail "it did not end by the signals: $(<"$DIR/chaos")"
! has_a_paused_node || fail "status says: $(cluster status)"
wait_until 20 "a healthy cluster" quiet ctl health --cluster

say "logs of a node"
expect 0 cluster logs n1
[[ $OUT == *event=* ]] || fail "no log lines of n1: $OUT"

say "kill the leader, write, up starts what is down"
leader=$(leader_of city)
expect 0 cluster kill "$leader"
wait_until 20 "a write after the kill" quiet ctl_but "$leader" -t 5s put city Augsburg
expect 0 cluster up
wait_until 20 "$leader to serve" serves_itself "$leader" city
expect_out Augsburg ctl_at "$leader" get city

say "pause and resume; a paused node is told though its links stand, and holds up nobody"
leader=$(leader_of city)
wait_until 20 "a healthy cluster" quiet ctl health --cluster
expect 0 cluster pause "$leader"
names_the_paused() { [[ $(ctl_but "$leader" -t 2s health --cluster) == "not healthy: node $leader does not answer" ]]; }
wait_until 20 "health to name the paused node" names_the_paused
expect 0 ctl_but "$leader" -t 2s status
is_listed_as() { [[ $(ctl_but "$leader" member list | awk -v name="$leader" '$1 == name { print $NF }') == "$1" ]]; }
wait_until 20 "the list to show the paused node" is_listed_as silent
wait_until 20 "health to name it still" names_the_paused

say "with most of them paused, health names them beside what follows from it"
others=()
for name in n1 n2 n3; do
    [[ $name == "$leader" ]] || others+=("$name")
done
expect 0 cluster pause "${others[0]}"
names_both() {
    local said
    said=$(ctl_at "${others[1]}" -t 4s health --cluster)
    [[ $said == *" has no leader"* && $said == *"node $leader does not answer"* &&
        $said == *"node ${others[0]} does not answer"* ]]
}
wait_until 20 "health to name both" names_both
expect 0 cluster resume "${others[0]}"
wait_until 20 "a write during the pause" quiet ctl_but "$leader" -t 5s put city Passau
expect 0 cluster resume "$leader"
wait_until 20 "$leader to serve" serves_itself "$leader" city
expect_out Passau ctl_at "$leader" get city
wait_until 20 "the list to show it up" is_listed_as yes

say "a node that does not exist: usage"
expect 2 cluster kill n9

say "shard list and show"
wait_until 20 "a leader for every shard" every_shard_has_a_leader
expect 0 ctl shard list
[[ $(wc -l <<<"$OUT") == $((SHARDS + 1)) ]] || fail "shard list shows not $SHARDS shards: $OUT"
expect 0 ctl shard show 1
[[ $(grep -cE '^n[123] +(leader|voter) +[0-9]+ +[0-9]+ +ok$' <<<"$OUT") == 3 ]] || fail "shard show 1 has no three replicas: $OUT"
expect 3 ctl shard show $((SHARDS + 1))

say "with two of three nodes down the third one is quoted"
expect 0 cluster kill n2
expect 0 cluster kill n3
expect 5 ctl -t 6s get city
[[ $ERR == *"$(client_of n1): "*leader* ]] || fail "one node of three says why, and this is told: $ERR"
expect 0 cluster up

say "up starts a node again that was about to stop, which an idle client delays"
exec {idle}<>"/dev/tcp/127.0.0.1/$(client_port n3)"
former=$(cluster status -o raw | awk '$1 == "n3" { print $3 }')
kill "$former"
expect 0 cluster up -t 20s
exec {idle}>&-
expect 0 cluster status -o raw
[[ $(awk '$1 == "n3" && $2 == "up" { print $3 }' <<<"$OUT") != "$former" ]] || fail "n3 is still about to stop: $OUT"

say "down stops all, up finds the data"
expect 0 cluster down
expect 5 ctl -t 500ms get city
expect 0 cluster up
expect_out Passau ctl get city
expect 0 cluster down
