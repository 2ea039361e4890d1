# cluster.sh - clusters of real processes for test scripts; source it, it has no effect of its own.
#
# A test script begins with
#     source "$(dirname "$0")/../lib/cluster.sh"
#     cluster_init "$@"
# and may then start nodes as children of its own shell, so that their exit codes can be seen and nothing but them is
# ever signalled. Whatever happens, a trap ends the nodes, looks through their logs for what a sanitizer or a failed
# ensure() wrote, and removes the directory. Nothing here sleeps for a guessed time: it waits for a state, with a
# deadline.
#
# Variables after cluster_init:
#   BIN    directory of dkvd, dkvctl and hammer: first argument, or $BIN, or build/; another dkvd is used if $DKVD says so
#   DIR    scratch directory; node N lives in $DIR/N, its log is $DIR/N.log
#   PIDS   associative array: node name -> pid of a started node
#   RELAYED associative array: the names of nodes that the others call through a relay (relay.sh)
#   HOSTS   associative array: where nodes live that are not at 127.0.0.1 (network.sh)
#   MOUNTS  array: what is mounted below DIR (disk.sh)
# Settings, to be changed before cluster_plan:
#   NODES SHARDS REPLICAS TOKEN, and NODE_FLAGS (an array) for every dkvd
#   LEAKS=1, before cluster_init: in a build with sanitizers dkvctl and others look for leaks, as nodes always do. That is
#   half of the time of a short program, so only tests of the programs themselves do it
# shellcheck shell=bash disable=SC2034  # variables are for the scripts that source this
set -euo pipefail

NODES=3
SHARDS=8
REPLICAS=3
TOKEN='test'
NODE_FLAGS=()
LEAKS=0
declare -A PIDS=() RELAYED=() HOSTS=()
BUGS='(ERROR|WARNING): [A-Z][a-z]+Sanitizer|runtime error:|event=bug |"event":"bug"' # in a log: of the program itself
declare -a MOUNTS=()
declare -a OTHERS=() # pids of helpers (strace, hammer): children that die with the script

say() { printf '  %s\n' "$*"; }

fail() {
    printf '  FAILED: %s\n' "$*" >&2
    exit 1
}

# The comment at the top of the script is its help.
usage() { # CODE
    sed -nE '2,/^[^#]/s/^# ?//p' "$0"
    exit "$1"
}

# The flags and numbers of a script. Numbers go to NUMBERS; "shards=SHARDS together" says that --shards N sets SHARDS, and
# --together the variable together to 1. All know --help and --bin DIR, which sets BIN.
script_flags() { # KNOWN ARGS...
    local known=" bin=BIN $1 " name variable
    shift
    NUMBERS=()
    while (($# > 0)); do
        name=${1#--}
        if [[ $1 =~ ^[0-9]+$ ]]; then
            NUMBERS+=("$1")
        elif [[ $1 == --help || $1 == -h ]]; then
            usage 0
        elif [[ $1 == --* && $known == *" $name="* ]]; then
            variable=${known#*" $name="}
            printf -v "${variable%% *}" %s "${2:?}"
            shift
        elif [[ $1 == --* && $known == *" $name "* ]]; then
            printf -v "$name" 1
        else
            usage 2 >&2
        fi
        shift
    done
}

# Go on in process, mount and network namespaces of the script's own: when it ends, by whatever signal, so do all its
# processes, and with them go mounts and networks. Call it before cluster_init.
own_world() { # ARGS... of the script
    if [[ -n ${OWN_WORLD:-} ]]; then
        ip link set lo up
        return
    fi
    if [[ $(id -u) != 0 ]] || ! quiet unshare --pid --fork --kill-child --mount-proc --net ip link set lo up; then
        echo "  NOT SHOWN: needs root, namespaces for processes, mounts and networks, and ip (package iproute2)"
        exit 77
    fi
    OWN_WORLD=1 exec unshare --pid --fork --kill-child --mount-proc --net bash "$0" "$@"
}

cluster_init() { # [BIN]
    local root
    root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
    BIN=$(realpath -ms "${1:-${BIN:-$root/build}}")
    [[ -x $BIN/dkvd && -x $BIN/dkvctl ]] || fail "$BIN has no dkvd and dkvctl: build first (scripts/setup)"
    DIR=$(mktemp -d "${TMPDIR:-/tmp}/dkv-test.XXXXXX")
    trap cluster_cleanup EXIT
    trap 'exit 143' TERM INT HUP
    export ASAN_OPTIONS=${ASAN_OPTIONS:-abort_on_error=0:exitcode=99}:detect_leaks=$LEAKS
    export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1:halt_on_error=1}
    # Only what a test sets itself may reach the programs.
    unset "${!DKVCTL_@}" "${!DKVD_@}"
    ports_find
    export DKVD_HTTP=127.0.0.1:$((PORT_BASE + 31)) # of a dkvd that is started by hand
}

# --- ports ----------------------------------------------------------------------------------------------------

port_is_free() { ! (: <"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# 32 consecutive free ports below the range from which the kernel serves outgoing connections: client ports from
# $PORT_BASE on, the relay's 8, peer ports 16 and HTTP ports 24 above them. Tests that run at the same time are
# started with different numbers in DKV_TEST_PORTS, for nobody listens on the ports of a node that is down.
ports_find() {
    local try port first=${DKV_TEST_PORTS:-$RANDOM}
    for try in {1..50}; do
        PORT_BASE=$((10000 + (first + try * 101) % 600 * 32))
        for ((port = PORT_BASE; port < PORT_BASE + 32; port++)); do
            port_is_free "$port" || continue 2
        done
        return 0
    done
    fail "no 32 consecutive free ports found in $try tries"
}

client_port() { echo $((PORT_BASE + ${1#n} - 1)); }
peer_port() { echo $((PORT_BASE + 16 + ${1#n} - 1)); }
relay_port() { echo $((PORT_BASE + 8 + ${1#n} - 1)); }
http_port() { echo $((PORT_BASE + 24 + ${1#n} - 1)); }
host_of() { echo "${HOSTS[$1]:-127.0.0.1}"; }
http_of() { echo "$(host_of "$1"):$(http_port "$1")"; }
client_of() { echo "$(host_of "$1"):$(client_port "$1")"; }
peer_of() { echo "$(host_of "$1"):$(peer_port "$1")"; }

# Where the other nodes call it.
called_at() { [[ -z ${RELAYED[$1]:-} ]] && peer_of "$1" || echo "127.0.0.1:$(relay_port "$1")"; }

# --- nodes ----------------------------------------------------------------------------------------------------

# The names, endpoints and --initial-cluster text of NODES nodes.
cluster_plan() {
    local i
    NAMES=()
    ENDPOINTS=
    INITIAL=
    for ((i = 1; i <= NODES; i++)); do
        NAMES+=("n$i")
        ENDPOINTS+=${ENDPOINTS:+,}$(client_of "n$i")
        INITIAL+=${INITIAL:+,}n$i=$(called_at "n$i")
    done
}

# Become a node's process: the last thing that its subshell does, so that its pid is the node's.
node_exec() { # NAME COMMAND...
    exec "${@:2}"
}

# Start one node as a child; more flags may follow and win over the ones here.
node_start() { # NAME [FLAG...]
    local name=$1
    shift
    ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=1 node_exec "$name" "${DKVD:-$BIN/dkvd}" \
        --name "$name" --data-dir "$DIR/$name" --http "$(http_of "$name")" --client "$(client_of "$name")" \
        --peer "$(peer_of "$name")" \
        --initial-cluster "$INITIAL" --shards "$SHARDS" --replicas "$REPLICAS" --cluster-token "$TOKEN" \
        "${NODE_FLAGS[@]}" "$@" >>"$DIR/$name.log" 2>&1 </dev/null &
    PIDS[$name]=$!
}

node_listens() { ! port_is_free "$(client_port "$1")"; } # NAME: from then on it ends in order

node_signal() { # SIGNAL NAME
    [[ -n ${PIDS[$2]:-} ]] || fail "node $2 was not started"
    kill "-$1" "${PIDS[$2]}"
}

# SIGKILL, and wait until it is gone, so that its ports and its lock are free.
node_kill() { # NAME
    node_signal KILL "$1"
    wait "${PIDS[$1]}" 2>/dev/null || true
    unset "PIDS[$1]"
}

# The exit code of a node that ends by itself or was told to; in EXIT_CODE.
node_wait() { # NAME SECONDS
    local pid=${PIDS[$1]}
    (wait_until "$2" "the end of node $1" process_is_gone "$pid") || fail "its log ends: $(tail -n 5 "$DIR/$1.log")"
    EXIT_CODE=0
    wait "$pid" 2>/dev/null || EXIT_CODE=$?
    unset "PIDS[$1]"
}

# A zombie is gone, too: only we keep it, until wait reads its exit code.
process_is_gone() { # PID
    local stat
    ! read -r stat 2>/dev/null <"/proc/$1/stat" || [[ ${stat##*) } == [ZX]* ]]
}

# dkvctl blocks SIGINT and SIGTERM while it asks, to read them. A shell that forks does so too, but with SIGCHLD.
process_hears_ctrl_c() { # PID
    (((0x$(awk '$1 == "SigBlk:" { print $2 }' "/proc/$1/status") & 0x14002) == 0x4002))
}

waits_for_reader() { # PID of a child: it sleeps in a system call on standard output or error
    local fd
    read -r _ fd _ 2>/dev/null <"/proc/$1/syscall" && [[ $fd == 0x[12] ]]
}

ends_at_sigterm() { # PID WHAT [EXIT-CODES], as 143|6; else it is to end by the signal
    local code=0
    kill "$1"
    wait_until 10 "$2 to end" process_is_gone "$1"
    wait "$1" || code=$?
    [[ $code =~ ^(${3:-143})$ ]] || fail "$2 left with $code"
}

has_sanitizers() { grep -q '__[at]san_init' "$1"; } # PROGRAM
need_plain_build() { ! has_sanitizers "$BIN/dkvd" || { say "NOT SHOWN: needs a build without sanitizers" && exit 77; }; }

PYTHON=/usr/bin/python3 # the one that has Debian's packages
need_redis_py() { quiet "$PYTHON" -c 'import redis' || { say "NOT SHOWN: needs python3-redis" && exit 77; }; }

fills_up() { # PIPE: it is given more, and is full
    [[ $(LC_ALL=C dd if=/dev/zero of="$1" bs=1 count=4097 oflag=nonblock 2>&1) == *'temporarily unavailable'* ]]
}

node_stop() { # NAME
    node_signal TERM "$1"
    node_wait "$1" 20
    [[ $EXIT_CODE == 0 ]] || fail "node $1 left with exit code $EXIT_CODE after SIGTERM: $(tail -n 3 "$DIR/$1.log")"
}

# Start all nodes and wait until all vote and every shard has a leader. A node that comes last to a new cluster has to meet
# all others first: it would wait for ever for one that the test kills too soon.
cluster_start_nodes() {
    local name
    cluster_plan
    for name in "${NAMES[@]}"; do
        node_start "$name"
    done
    wait_until 30 "all nodes to vote" every_node_has_voted
    cluster_wait_ready
}

every_node_has_voted() {
    local name
    nodes_are_alive
    for name in "${NAMES[@]}"; do
        grep -qs event=voting "$DIR/$name.log" || return 1
    done
}

# As cluster_start_nodes, and find a key of each shard. With hundreds of shards that takes minutes.
cluster_start() {
    cluster_start_nodes
    cluster_find_keys
}

cluster_kill_all() {
    local name
    kill -KILL "${PIDS[@]}"
    for name in "${!PIDS[@]}"; do
        wait "${PIDS[$name]}" 2>/dev/null || true
    done
    PIDS=()
}

cluster_restart_all() {
    local name
    for name in "${NAMES[@]}"; do
        node_start "$name"
    done
    cluster_wait_ready
}

cluster_wait_ready() {
    wait_until 30 "a leader for every shard" every_shard_has_a_leader
}

every_shard_has_a_leader() {
    local leaders
    nodes_are_alive
    leaders=$(shard_table 2>/dev/null | awk '$1 > 0 && $2 != "-"' | wc -l) || return 1
    [[ $leaders -ge $SHARDS ]]
}

# Some seconds after a start leaders go to the nodes meant to lead; a test that watches leaders waits for that first.
cluster_wait_spread() {
    wait_until 30 "leaders to spread" all_lead_their_share
}

all_lead_their_share() {
    (($(look -t 2s leader list -o raw 2>/dev/null | awk '$2 == $3' | wc -l) == SHARDS))
}

leads_something() { shard_table 2>/dev/null | awk '{ print $2 }' | grep -qx "$1"; } # NAME

leads_nothing() { # NAME; not true while there is no status
    { shard_table 2>/dev/null || true; } | awk -v name="$1" '$2 == name { leads = 1 } END { exit leads || NR == 0 }'
}

every_shard_takes_writes() {
    local key
    for key in "${KEY_OF[@]}"; do
        quiet ctl -t 1s put "$key" back || return 1
    done
}

# A node that ended while we wait for the cluster will not come back: say so at once.
nodes_are_alive() {
    local name
    for name in "${!PIDS[@]}"; do
        if process_is_gone "${PIDS[$name]}"; then
            node_has_ended "$name"
        fi
    done
}

node_has_ended() { fail "node $1 has ended: $(tail -n 3 "$DIR/$1.log")"; } # NAME

# The number of a helper that has ended long ago may be another process's by now.
process_is_child() { [[ $(sed 's/.*) . \([0-9]*\).*/\1/' "/proc/$1/stat" 2>/dev/null) == "$BASHPID" ]]; } # PID

cluster_cleanup() {
    local code=$? pid mount
    trap - EXIT TERM INT HUP
    set +e
    for pid in "${OTHERS[@]}" "${PIDS[@]}"; do
        process_is_child "$pid" || continue
        kill -CONT "$pid" 2>/dev/null
        kill -KILL "$pid" 2>/dev/null
        wait "$pid" 2>/dev/null # one by one: else bash tells of each that was killed
    done
    for mount in "${MOUNTS[@]}"; do
        umount -l "$mount"
    done
    if grep -lE "$BUGS" "$DIR"/*.log 2>/dev/null; then
        grep -hE -A 12 "$BUGS" "$DIR"/*.log | head -n 60
        printf '  FAILED: a program reported a bug of its own, see above\n' >&2
        code=1
    fi
    if [[ $code != 0 && $code != 77 && -n ${KEEP:-} ]]; then
        printf '  kept: %s\n' "$DIR" >&2
    else
        rm -rf "$DIR"
    fi
    exit "$code"
}

# --- asking ---------------------------------------------------------------------------------------------------

ctl() { "$BIN/dkvctl" -e "$ENDPOINTS" "$@"; }                     # any node
ctl_at() { "$BIN/dkvctl" -e "$(client_of "$1")" "${@:2}"; }       # NAME ARGS...: this node first
ctl_but() { "$BIN/dkvctl" -e "$(endpoints_but "$1")" "${@:2}"; }  # NAME ARGS...: through all others

# For what a script has to know in order to go on, and does not test. It asks thousands of times, and sanitizers make the
# start of a program five times as long: DKV_TEST_LOOK may name a dkvctl without them.
look() { "${DKV_TEST_LOOK:-$BIN/dkvctl}" -e "$ENDPOINTS" "$@"; }

endpoints_but() { # NAME
    local name list=
    for name in "${NAMES[@]}"; do
        [[ $name == "$1" ]] || list+=${list:+,}$(client_of "$name")
    done
    echo "$list"
}

# dkvctl learns of other nodes and asks them when the first is silent; this fails unless NAME itself has served the key.
# A linearizable read that it serves itself needs all that was committed when the read began: it has caught up.
serves_itself() { # NAME KEY
    [[ $(ctl_at "$1" -t 2s -o json get --meta "$2" 2>/dev/null | json_field node) == "$1" ]]
}

# One field of a flat JSON object on stdin: json_field leader.
json_field() { sed -nE 's/.*"'"$1"'":("([^"]*)"|([^,}]*)).*/\2\3/p' | head -n 1; }

# "SHARD LEADER COMMIT" per line; LEADER is - when there is none.
shard_table() {
    look -t 2s status -o json | sed 's/{"id":/\n&/g' |
        sed -nE 's/^\{"id":([0-9]+),"leader":("([^"]*)"|null)?.*"commit":([0-9]+|null).*/\1 \3 \4/p' |
        awk 'NF == 3 { print } NF == 2 { print $1, "-", $2 }'
}

# Entries that all shards have committed; whether there are more than N.
commits() { shard_table | awk '{ sum += $3 } END { print sum }'; }
commits_passed() { (($(commits) > $1)); } # N

# What a process has resident, or had at most, in KiB.
memory_of() { awk -v field="$2:" '$1 == field { print $2 }' "/proc/$1/status"; } # PID VmRSS|VmHWM

# The most that one of these nodes had resident since memory_reset, in KiB.
memory_peak() { # NAME...
    local name
    for name in "$@"; do
        memory_of "${PIDS[$name]}" VmHWM
    done | sort -n | tail -n 1
}
memory_reset() { # NAME...
    local name
    for name in "$@"; do
        echo 5 >"/proc/${PIDS[$name]}/clear_refs"
    done
}

shard_of() { look ring locate "$1" -o json | json_field shard; } # KEY

# Right after its start a node that is asked knows none yet.
leader_of() { # KEY
    local leader
    wait_until 10 "a leader of $1" leader_is_known "$1"
    printf '%s\n' "$leader"
}
leader_is_known() { # KEY; leaves it in leader
    leader=$(look ring locate "$1" -o json | json_field leader)
    [[ -n $leader && $leader != null ]]
}

term_of() { look status -o json | sed 's/{"id":/\n&/g' | grep "^{\"id\":$1,\"leader\"" | json_field term; } # SHARD

replicas_of() { look ring locate "$1" -o json | sed -nE 's/.*"replicas":\[([^]]*)\].*/\1/p' | tr -d '"' | tr ',' ' '; }

# One key per shard: KEY_OF[SHARD]. Where a key lives never changes in these tests.
cluster_find_keys() {
    local i shard
    declare -gA KEY_OF=()
    for ((i = 0; ${#KEY_OF[@]} < SHARDS && i < 64 * SHARDS; i++)); do
        shard=$(shard_of "probe-$i")
        [[ -n $shard ]] || fail "ring locate probe-$i says no shard"
        [[ -n ${KEY_OF[$shard]:-} ]] || KEY_OF[$shard]=probe-$i
    done
    [[ ${#KEY_OF[@]} -eq SHARDS ]] || fail "keys were found for ${#KEY_OF[@]} of $SHARDS shards only"
}

# --- expecting ------------------------------------------------------------------------------------------------

now_ms() { echo $((${EPOCHREALTIME//[!0-9]/} / 1000)); }

# Try COMMAND every 20 ms until it succeeds.
wait_until() { # SECONDS WHAT COMMAND...
    local deadline=$(($(now_ms) + $1 * 1000)) what=$2
    shift 2
    until "$@"; do
        (($(now_ms) < deadline)) || fail "waited in vain for $what"
        sleep 0.02
    done
}

quiet() { "$@" >/dev/null 2>&1; }

# The command must leave with this code; its output is in OUT, its words in ERR.
expect() { # CODE COMMAND...
    local want=$1 code=0
    shift
    OUT=$("$@" 2>"$DIR/stderr") || code=$?
    ERR=$(<"$DIR/stderr")
    [[ $code == "$want" ]] || fail "$(without_path "$@"): exit code $code instead of $want; it said: $OUT $ERR"
}

without_path() { printf '%s' "$*" | sed "s|$BIN/||g"; }

expect_out() { # TEXT COMMAND...
    local want=$1
    shift
    expect 0 "$@"
    [[ $OUT == "$want" ]] || fail "$(without_path "$@"): printed '$OUT' instead of '$want'"
}

# A line comes a moment after what it tells of: a thread of its own writes the log.
expect_logged() { # NAME TEXT
    wait_until 10 "the log of $1 to say $2" grep -qsF -- "$2" "$DIR/$1.log"
}

logged_since() { # NAME LINES PATTERN [-F]: behind so many lines; with -F the pattern is plain text
    grep -q "${4:--E}" -- "$3" <(tail -n "+$(($2 + 1))" "$DIR/$1.log")
}

node_reload() { # NAME TEXT: SIGHUP, and wait until a new line of the log says so
    local lines
    lines=$(wc -l <"$DIR/$1.log")
    node_signal HUP "$1"
    wait_until 10 "the log of $1 to say $2" logged_since "$1" "$lines" "$2" -F
}

times_logged() { grep -c "event=$2" "$DIR/$1.log" || (($? == 1)); } # NAME EVENT; 0 is an answer, no log is none

# A put to every shard.
every_put_is_ok() { # WHAT
    local shard
    for ((shard = 1; shard <= SHARDS; shard++)); do
        expect_out OK ctl put "${KEY_OF[$shard]}" "$1"
    done
}

# The command's duration in milliseconds, in TOOK.
timed() { # COMMAND...
    local begin
    begin=$(now_ms)
    "$@"
    TOOK=$(($(now_ms) - begin))
}
