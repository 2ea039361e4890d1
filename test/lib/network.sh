# network.sh - a network of its own for the nodes of a test: each in a namespace behind a switch that drops what it is told
# to; source it after cluster.sh, and call network_begin between cluster_init and cluster_plan.
#
#   network_cut FROM TO        packets of node FROM do not reach node TO any more
#   network_sever ONE OTHER    the same both ways
#   network_part NAMES...      none of these nodes reaches the others, nor they them
#   network_lose NAME PERCENT  so many of the packets between that node and others are dropped, by chance; NAME may be "all"
#   network_heal               every packet gets through again
#   network_narrow NAME KBIT   so much a second gets to that node, and as much from it, also of clients; 0: as much as it likes
#
# The script has to run in a network namespace of its own, which becomes the switch (own_world). Nothing has to
# be removed: a namespace goes with the last process in it.
# shellcheck shell=bash disable=SC2034,SC2154  # variables of cluster.sh, and for the scripts that source this

declare -A NETWORK_HOLDER=() # node name -> pid of a process that only keeps the namespace

network_begin() {
    local i name holder
    ip link add br0 type bridge stp_state 0 forward_delay 0
    ip link set br0 up
    ip address add 10.77.0.254/24 dev br0
    for ((i = 1; i <= NODES; i++)); do
        name=n$i
        unshare --net sleep infinity &
        holder=$!
        OTHERS+=("$holder")
        NETWORK_HOLDER["$name"]=$holder
        HOSTS["$name"]=10.77.0.$i
        wait_until 10 "the namespace of $name" network_has_own "$holder"
        ip link add "v$i" type veth peer name eth0 netns "$holder"
        ip link set "v$i" master br0 up
        nsenter --net="/proc/$holder/ns/net" sh -c \
            "ip address add 10.77.0.$i/24 dev eth0 && ip link set lo up && ip link set eth0 up"
    done
    nft -f - <<'END'
table bridge dkv {
    set cut { type ifname . ifname; }
    chain pass { type filter hook forward priority 0; policy accept; iifname . oifname @cut counter drop; }
    chain lose { type filter hook forward priority 1; policy accept; }
}
END
    NODE_FLAGS+=(--insecure) # a node behind this switch is reached by nobody else
}

network_has_own() { [[ $(readlink "/proc/$1/ns/net") != "$(readlink /proc/self/ns/net)" ]]; } # PID

node_exec() { # NAME COMMAND...
    exec nsenter --net="/proc/${NETWORK_HOLDER[$1]}/ns/net" "${@:2}"
}

network_cut() { # FROM TO
    nft add element bridge dkv cut "{ \"v${1#n}\" . \"v${2#n}\" }"
}

network_sever() { # ONE OTHER
    network_cut "$1" "$2"
    network_cut "$2" "$1"
}

network_part() { # NAMES...
    local name other
    for name in "$@"; do
        for other in "${NAMES[@]}"; do
            if [[ " $* " != *" $other "* ]]; then
                network_sever "$name" "$other"
            fi
        done
    done
}

network_lose() { # NAME PERCENT
    local by_chance=(numgen random mod 100 '<' "$2" drop)
    if [[ $1 == all ]]; then
        nft add rule bridge dkv lose "${by_chance[@]}"
    else
        nft add rule bridge dkv lose iifname "v${1#n}" "${by_chance[@]}" &&
            nft add rule bridge dkv lose oifname "v${1#n}" "${by_chance[@]}"
    fi
}

network_heal() { nft 'flush set bridge dkv cut; flush chain bridge dkv lose'; }

network_narrow() { # NAME KBIT
    local how=(replace root tbf rate "$2kbit" burst 4kb latency 200ms)
    (($2 > 0)) || how=(delete root)
    tc qdisc "${how[0]}" dev "v${1#n}" "${how[@]:1}"
    nsenter --net="/proc/${NETWORK_HOLDER[$1]}/ns/net" tc qdisc "${how[0]}" dev eth0 "${how[@]:1}"
}
