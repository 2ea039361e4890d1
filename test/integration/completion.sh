#!/usr/bin/env bash
# A Tab in bash, zsh and fish completes dkvctl's commands, flags and values; the scripts for it know none of them and ask
# the program, so a completion is right as long as the program is. No cluster is needed.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/talk.sh"
cluster_init "$@"
export HOME=$DIR PATH=$BIN:$PATH ENDPOINTS=127.0.0.1:1

# What the words before the last one and a part of it can become.
becomes() { # EXPECTED WORD...
    local want=$1
    expect 0 dkvctl completion -- "${@:2}"
    [[ $(cut -f 1 <<<"$OUT" | tr '\n' ' ') == "$want " ]] || fail "completion of '${*:2}': $OUT"
}

becomes 'cluster' cl
becomes 'cluster' CL
becomes 'kill' cluster k
becomes 'list show' shard ''
becomes '--ttl --timeout --trace' put k --t
becomes '--ttl --timeout --trace' -v -e h:1 --output json put --t
becomes 'json jsonl' get -vo j
becomes '--output=json --output=jsonl' get --output=j
becomes 'bash zsh fish' completion ''
becomes 'list show' help shard ''
becomes 'verify FILE' backup ''
becomes 'FILE' backup verify ''
becomes '' backup file ''
becomes '' backup -5 ''
becomes 'FILE' import ''
becomes 'FILE' export --output-file ''
becomes 'DIR' recover --plan ''
becomes 'FILE' lock name -- ''
becomes '' nonsense ''
becomes '' put -- --t
expect 2 dkvctl completion tcsh
expect 2 dkvctl completion
say "commands, flags, values, files and directories, from the program's own tables"

# The flags that --help lists for a command, and those that Tab offers.
flags_of_help() {
    local line
    while IFS= read -r line; do
        [[ ! $line =~ ^\ \ (-.,|\ \ \ )\ (--[a-z0-9-]+) ]] || printf '%s ' "${BASH_REMATCH[2]}"
    done < <(dkvctl help "$@")
}
flags_of_tab() {
    local flag rest
    while IFS=$'\t' read -r flag rest; do
        printf '%s ' "$flag"
    done < <(dkvctl completion -- "$@" --)
}

commands=0
while read -r command; do
    read -ra words <<<"$command"
    flags=$(flags_of_help "${words[@]}")
    [[ $flags == *--help* && $flags == "$(flags_of_tab "${words[@]}")" ]] || fail "$command: $flags are not all completed"
    commands=$((commands + 1))
done < <(dkvctl help | sed -nE 's/^  ([a-z]+( [a-z]+)?).*/\1/p')
((commands > 30)) || fail "only $commands commands found in --help"
say "all flags of all $commands commands that --help lists"

# A shell at a terminal, to which a begun line and a Tab are typed; what dkvctl then prints shows what it became.
asks_for_help() { # SHELL PREPARE
    talk_begin "$1"
    talk_type "$2; echo re''ady"$'\n'
    talk_hear ready
    talk_type $'dkvctl cluster ki\t--he\t\n'
    talk_hear 'usage: dkvctl [flags] cluster kill NODE'
    talk_type $'dkvctl --output=jsonl\tversion\n'
    talk_hear '{"version":"'
    talk_type $'dkvctl -e 127.0.0.1:1 log dump --he\t\n'
    talk_hear 'usage: dkvctl [flags] log dump DIR'
    mkdir -p "$DIR/a folder"
    talk_type "dkvctl log dump $DIR/a"$'\t\n'
    talk_hear 'a folder'
    talk_type $'exit\n'
    talk_end
    say "$1"
}

missing=()
if can_talk; then
    asks_for_help 'bash --norc --noprofile -i' "source <(dkvctl completion bash)"
    if quiet command -v zsh; then
        asks_for_help 'zsh -f -i' "autoload -U compinit; compinit -u -D; source <(dkvctl completion zsh)"
    else
        missing+=(zsh)
    fi
fi
if quiet command -v fish; then
    ask_fish() { fish --no-config -c 'dkvctl completion fish | source; complete -C $argv[1]' "$1" | cut -f 1 | tr '\n' ' '; }
    [[ $(ask_fish 'dkvctl cluster ki') == 'kill ' ]] || fail "fish: cluster ki becomes $(ask_fish 'dkvctl cluster ki')"
    [[ $(ask_fish 'dkvctl --output=js') == '--output=json --output=jsonl ' ]] || fail "fish does not complete --output="
    mkdir "$HOME/a b" && touch "$HOME/a b/words"
    [[ $(ask_fish 'dkvctl import ~/a\ b/wo') == *'/a b/words ' ]] || fail "fish does not complete files"
    [[ $(ask_fish "dkvctl --session=$HOME/a\\ b/wo") == "--session=$HOME/a b/words " ]] || fail "fish: no files behind ="
    ln -s "$BIN/dkvctl" "$HOME/dkvctl"
    [[ $(ask_fish \~'/dkvctl cluster ki') == 'kill ' ]] || fail "fish does not find a program at home"
    say "fish"
else
    missing+=(fish)
fi
[[ ${#missing[@]} == 0 ]] || { echo "${missing[*]} cannot be asked: install them" && exit 77; }
