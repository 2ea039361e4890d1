# chaos.sh - what the demonstrations in scripts/chaos share; source it first, it brings cluster.sh.
#
#   chaos_flags "$@"      COUNT, --bin DIR and --help, which prints the comment at the top of the script
#   chaos_need PACKAGE... before own_world: on Debian, scripts/setup installs those that are missing. Exit 77 if it cannot
#   chaos_begin           after cluster_start: clients begin to work on the cluster and write down what they see
#   chaos_ballast         beside them large values are written, so that faults meet snapshots and reused segments
#   hurt NAME [WORDS]     from now on what goes wrong is called so: before it is done
#   healed                and from now on it is over
#   chaos_end             every shard takes writes again, nothing acknowledged is missing, no promise was broken, all
#                         replicas catch up and are equal; then the nodes end. Exit 9 if not
#
# Variables: COUNT, how often; BIN as in cluster.sh. From the environment: CHAOS_CLIENTS (16) and CHAOS_VALUE_SIZE (0),
# the --clients and --value-size of dkvctl chaos run.
# shellcheck shell=bash disable=SC2034,SC2154  # variables are for the scripts that source this
source "$(dirname "${BASH_SOURCE[0]}")/cluster.sh"
NODE_FLAGS=(--drift-check 1s --snapshot-bytes 4M)
BALLAST=

chaos_flags() { # [COUNT] [--bin DIR]
    script_flags '' "$@"
    COUNT=${NUMBERS[0]:-$COUNT}
}

# One at a time, as scripts/soak runs several demonstrations and apt bears no second one.
chaos_need() {
    local setup
    setup=$(dirname "${BASH_SOURCE[0]}")/../../scripts/setup
    if quiet command -v dpkg-query && [[ $(dpkg-query -W -f '${db:Status-Status}\n' "$@" 2>&1 | sort -u) != installed ]]; then
        flock "$setup" "$setup" "$@" || { say "NOT SHOWN: needs the packages $*" && exit 77; }
    fi
}

chaos_begin() {
    local pipe=$DIR/faults before
    before=$(commits)
    mkfifo "$pipe"
    "$BIN/dkvctl" -e "$ENDPOINTS" chaos run --faults - --must-compare --clients "${CHAOS_CLIENTS:-16}" \
        --value-size "${CHAOS_VALUE_SIZE:-0}" --out "$DIR/chaos" <"$pipe" &
    CHAOS=$!
    exec {CHAOS_IN}>"$pipe"
    OTHERS+=("$CHAOS")
    wait_until 60 "the clients to have something to lose" commits_passed "$((before + 200))"
}

# The clients alone would take a minute to fill one segment of the journal.
chaos_ballast() {
    local name
    "$BIN/dkvctl" -e "$ENDPOINTS" -q bench --op put --clients 3 --keys 64 --value-size 32768 --rate 300 --seconds 86400 \
        >"$DIR/ballast.log" 2>&1 </dev/null &
    BALLAST=$!
    OTHERS+=("$BALLAST")
    for name in "${NAMES[@]}"; do
        wait_until 60 "a snapshot on $name" grep -q event=snapshot_taken "$DIR/$name.log"
    done
}

chaos_tell() {
    kill -0 "$CHAOS" 2>/dev/null || fail "the clients have ended"
    printf '%s\n' "$*" >&"$CHAOS_IN"
}

hurt() {
    nodes_are_alive # a kill would hide that one has crashed
    chaos_tell "$*"
}

healed() { chaos_tell heal; }

chaos_end() {
    local code=0 ballast=0 name
    if [[ -n $BALLAST ]]; then
        kill -INT "$BALLAST" || fail "the ballast has ended: $(<"$DIR/ballast.log")"
        wait "$BALLAST" || ballast=$?
        [[ $ballast == 6 ]] || fail "the ballast left with $ballast, not as interrupted: $(<"$DIR/ballast.log")"
    fi
    chaos_tell end # nodes hold the pipe, too: closing it would not end it
    wait "$CHAOS" || code=$?
    nodes_are_alive
    [[ $code == 0 ]] || keep_and_leave "$code"
    for name in "${!PIDS[@]}"; do
        node_stop "$name"
    done
}

# What the nodes and the clients left behind tells what was wrong.
keep_and_leave() { # CODE
    KEEP=1
    exit "$1"
}

# Instead of that of cluster.sh. A node that ends because its data is damaged (4), or not what the others know it to have
# had (3), did not outlast the fault: that is a verdict, like a write that is missing.
node_has_ended() { # NAME
    local said
    KEEP=1
    node_wait "$1" 1
    said="node $1 has ended with exit code $EXIT_CODE: $(tail -n 3 "$DIR/$1.log")"
    [[ -n ${CHAOS:-} && $EXIT_CODE == [34] ]] || fail "$said"
    say "violation: $said"
    exit 9
}

# Some time, for a fault or between two: no moment is better than another.
a_while() { # MS-LEAST MS-MOST
    local ms=$(($1 + RANDOM % ($2 - $1 + 1)))
    sleep "$((ms / 1000)).$(printf '%03d' $((ms % 1000)))"
}

# The node that leads most shards.
busiest_leader() {
    shard_table | awk '$2 != "-" { n[$2]++ } END { for (i in n) if (n[i] > most) { most = n[i]; best = i } print best }'
}

a_shard_key() { echo "${KEY_OF[$((1 + RANDOM % SHARDS))]}"; }

# A put is refused as not applied.
refuses() { # NAME KEY
    local code=0
    ctl_at "$1" -t 500ms put "$2" no >/dev/null 2>&1 || code=$?
    [[ $code == 5 ]]
}

# A node whose data is lost gets a new life under its name, and all its replicas again. It is down.
node_replace() { # NAME
    rm -rf "${DIR:?}/$1"
    wait_until 30 "a new life for $1" quiet ctl_but "$1" -q member replace "$1"
    node_start "$1"
    wait_until 120 "$1 to vote in every shard and in group 0" quiet ctl -t 2s health --cluster
}
