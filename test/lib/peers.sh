# peers.sh - etcd and Redis as children of a script, to be compared with; source it after cluster.sh.
#
#   peers_need etcd|redis       get it from Debian, if it is missing; false: it cannot be had, and why was said
#   peers_version etcd|redis    of the one that was got
#   etcd_start                  three nodes, until each answers a linearizable read
#   redis_start FSYNC REPLICAS  Redis with appendfsync FSYNC, until its replicas follow
#
# Their pids are in PIDS as those of nodes are, so that cluster_kill_all and the end of the script end them; ENDPOINTS is
# where clients reach them. They have the ports of dkv's nodes, which must be down.
# shellcheck shell=bash disable=SC2034,SC2153,SC2154  # variables of cluster.sh, and for the scripts that source this

# --- where they come from -------------------------------------------------------------------------------------

peers_root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)

# What is fetched or built stays in the build folder.
peers_need() { # etcd|redis
    local log=$DIR/$1.install
    if ! "peers_get_$1" >"$log" 2>&1; then
        printf '  %s cannot be had from Debian: %s\n' "$1" "$(tail -n 3 "$log")" >&2
        return 1
    fi
}

peers_version() { # etcd|redis
    case $1 in
    etcd) "$BIN/peers/usr/bin/etcd" --version ;;
    redis) (exec -a redis-server redis-check-rdb --version) ;;
    esac | sed -nE 's/^(etcd Version: |Redis server v=)([^ ]*).*/\2/p'
}

# Debian's redis-check-rdb is the server under another name, and brings no service that would be started.
peers_get_redis() {
    command -v redis-check-rdb || "$peers_root/scripts/setup" redis-tools
}

# The server is unpacked, not installed: the package would start it as a service. Its own client needs the Go packages.
peers_get_etcd() {
    local dir=$BIN/peers go=(env GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE="$BIN/peers/cache" go)
    local sources=/usr/share/gocode/src/go.etcd.io/etcd client=clientv3
    mkdir -p "$dir"
    if [[ ! -d $sources ]] || ! command -v go; then
        "$peers_root/scripts/setup" golang-go golang-etcd-server-dev || return
    fi
    if [[ ! -x $dir/usr/bin/etcd ]]; then
        (cd "$dir" && apt-get download etcd-server && dpkg-deb -x etcd-server_*.deb . && rm etcd-server_*.deb) || return
    fi
    if [[ ! $dir/etcd-load -nt $peers_root/test/bench/etcd.go ]]; then
        [[ -d $sources/$client ]] || client=client/v3 # its name since etcd 3.5
        sed "s|etcd/clientv3|etcd/$client|" "$peers_root/test/bench/etcd.go" >"$dir/etcd.go" &&
            "${go[@]}" build -o "$dir/etcd-load" "$dir/etcd.go"
    fi
}

# --- etcd -----------------------------------------------------------------------------------------------------

# Defaults, but for room: all versions of a key count until they are compacted.
etcd_node_start() { # NAME
    local url peer
    url=http://$(client_of "$1")
    peer=http://$(peer_of "$1")
    "$BIN/peers/usr/bin/etcd" --name "$1" --data-dir "$DIR/$1" \
        --listen-client-urls "$url" --advertise-client-urls "$url" \
        --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "${INITIAL//=/=http://}" \
        --quota-backend-bytes $((8 << 30)) --logger zap --log-level error >>"$DIR/$1.log" 2>&1 </dev/null &
    PIDS[$1]=$!
}

etcd_start() {
    local name
    cluster_plan
    for name in "${NAMES[@]}"; do
        etcd_node_start "$name"
    done
    wait_until 60 "etcd" all_answer /health
}

# --- Redis ----------------------------------------------------------------------------------------------------

redis_node_start() { # NAME FSYNC [FLAG...]
    local dir=$DIR/$1
    mkdir -p "$dir"
    (exec -a redis-server redis-check-rdb --port "$(client_port "$1")" --bind 127.0.0.1 --dir "$dir" --save '' \
        --appendonly yes --appendfsync "$2" "${@:3}") >>"$DIR/$1.log" 2>&1 </dev/null &
    PIDS[$1]=$!
}

redis_start() { # FSYNC REPLICAS
    local name
    NODES=$((1 + $2)) cluster_plan
    for name in "${NAMES[@]}"; do
        if [[ $name == n1 ]]; then
            redis_node_start n1 "$1"
        else
            redis_node_start "$name" "$1" --replicaof 127.0.0.1 "$(client_port n1)"
        fi
    done
    ENDPOINTS=$(client_of n1)
    wait_until 60 "Redis and its replicas" redis_is_ready "$2"
}

redis_is_ready() { # REPLICAS
    local info
    info=$(redis-cli -p "$(client_port n1)" info replication 2>/dev/null) || return 1
    [[ $(grep -c 'state=online' <<<"$info") == "$1" ]]
}

# --- asking ---------------------------------------------------------------------------------------------------

# Whether a GET is answered with 200.
answers() { # HOST:PORT PATH
    local status='' socket
    exec {socket}<>"/dev/tcp/${1%:*}/${1#*:}" || return 1
    printf 'GET %s HTTP/1.0\r\nHost: localhost\r\n\r\n' "$2" >&"$socket"
    read -r -t 5 -u "$socket" _ status _
    exec {socket}>&-
    [[ $status == 200 ]]
}

# etcd's port for clients speaks HTTP, too; dkv has another one.
all_answer() { # PATH [http]
    local name
    nodes_are_alive
    for name in "${NAMES[@]}"; do
        (answers "$("${2:-client}_of" "$name")" "$1") 2>/dev/null || return 1
    done
}
