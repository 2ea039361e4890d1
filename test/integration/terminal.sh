#!/usr/bin/env bash
# What only a person at a terminal meets: bytes that are no text are not thrown at the screen, a put without a value is no
# empty write, Ctrl-C says whether a write had been sent (6) or not (130). And the prompt: words in any case, history,
# completion and hints, and a Ctrl-C that ends a line or a command, but never the prompt.
source "$(dirname "$0")/../lib/cluster.sh"
source "$(dirname "$0")/../lib/talk.sh"
LEAKS=1
cluster_init "$@"
export HOME=$DIR
unset XDG_STATE_HOME NO_COLOR
cluster_start
cluster_wait_spread

# The command with a terminal of its own for stdin, stdout and stderr; what it printed is in SAID, its code in CODE.
at_terminal() { # WORDS
    CODE=0
    SAID=$(script -qec "${BIN@Q}/dkvctl -e $ENDPOINTS $1" /dev/null </dev/null) || CODE=$?
}

ctl put text 'plain words' >/dev/null
printf 'bell \a and escape \033[2J' | ctl put binary - >/dev/null
if can_talk; then
    at_terminal 'get text'
    [[ $CODE == 0 && $SAID == 'plain words'* ]] || fail "get at a terminal: $CODE: $SAID"
    at_terminal 'get binary'
    [[ $CODE == 1 && $SAID == *"--output raw"* && $SAID != *$'\033[2J'* ]] || fail "a binary value at a terminal: $CODE: $SAID"
    at_terminal 'get binary --raw'
    [[ $CODE == 0 && $SAID == *$'\033[2J'* ]] || fail "a binary value with --raw: $CODE: $SAID"
    printf 'then\nget binary\n' >"$DIR/txn"
    for words in 'scan binary' "txn @$DIR/txn" 'put binary text --prev'; do
        at_terminal "$words"
        [[ $CODE == 0 && $SAID == *'escape \x1b[2J'* ]] || fail "$words at a terminal: $CODE: ${SAID@Q}"
    done
    printf 'hidden\rshown' | ctl put steers1 - >/dev/null
    printf '\302\2332J' | ctl put steers2 - >/dev/null
    printf 'two\r\nlines \302\240' | ctl put steers3 - >/dev/null
    at_terminal 'scan steers'
    [[ $SAID == *'hidden\x0dshown'*'\xc2\x9b2J'*$'two\r'* ]] || fail "controls at a terminal: ${SAID@Q}"
    at_terminal 'put text'
    [[ $CODE == 2 ]] || fail "a put without a value at a terminal: $CODE: $SAID"
    expect_out 'plain words' ctl get text
    nobody="-e 127.0.0.1:$(relay_port n1) -t 1500ms" # the last -e counts
    at_terminal "$nobody get text"
    [[ $CODE == 5 && $SAID == *'no answer yet, still trying'*refused* ]] || fail "get without a server: $CODE: $SAID"
    at_terminal "$nobody -q get text"
    [[ $CODE == 5 && $SAID != *'no answer yet'* ]] || fail "get -q without a server: $CODE: $SAID"
    say "a terminal gets text, and nothing is written by leaving out a value"

    # Whoever reads the scan begins a second late, so there is something to tell.
    seq 1 4000 | awk '{ printf "many-%d\t%0100d\n", $1, $1 }' | ctl mput >/dev/null
    at_terminal "scan | { sleep 1; cat >/dev/null; }"
    [[ $SAID =~ \[=*\>?\ *\]\ +[0-9]+%\ +[0-9]+\ keys\ +[0-9]+/s\ +[0-9:]+\ left ]] ||
        fail "no progress of a scan is shown: ${SAID@Q}"
    at_terminal "-q scan | { sleep 1; cat >/dev/null; }"
    [[ -z $SAID ]] || fail "--quiet shows ${SAID@Q}"
    say "how far it is, how fast and how long still, when data goes elsewhere"

    talk_begin "${BIN@Q}/dkvctl -e $ENDPOINTS"
    talk_hear 'dkv> '
    talk_type $'PUT k "a b"\n'
    talk_hear $'\nOK'
    talk_hear 'dkv> '
    talk_type $'Get k\n'
    talk_hear $'\na b'
    talk_hear 'dkv> '
    talk_type $'DELETE k\n'
    talk_hear $'\nOK'
    talk_hear 'dkv> '
    talk_type $'GET k\n'
    talk_hear $'\nNOT_FOUND'
    talk_hear 'dkv> '
    talk_type $'incr n 5\n'
    talk_hear $'\n5'
    talk_hear 'dkv> '
    say "at the prompt words in any case are answered by OK, the value or NOT_FOUND"

    talk_type 'put'
    talk_hear 'KEY [VALUE'
    talk_type $' k v\n'
    talk_hear $'\nOK'
    talk_hear 'dkv> '
    talk_type $'ring lo\tk --output=js\t\t'
    talk_hear '--output=jsonl'
    talk_type $'\n'
    talk_hear '"key":"k"'
    talk_hear 'dkv> '
    say "it tells what a command takes, and completes commands, flags and values"

    talk_type "lock l -- sh -c 'echo terminals=\$(readlink /proc/\$\$/fd/* | grep -c pts).'"$'\n'
    talk_hear 'terminals=3.'
    talk_hear 'dkv> '
    say "a command gets the terminal as its three standard descriptors, and as no other"

    talk_type $'put lost'
    talk_hear 'VALUE'
    talk_type $'\x03'
    talk_hear 'dkv> '
    talk_type $'get lost\n'
    talk_hear $'\nNOT_FOUND'
    talk_hear 'dkv> '
    talk_type "lock l -- perl -e 'syswrite STDOUT, uc q(held); sleep 60'"$'\n'
    talk_hear HELD
    talk_type $'\x03'
    talk_hear 'dkv> '
    say "Ctrl-C ends the line or the command"

    talk_type $'put k more -c session\n'
    talk_hear $'\nOK'
    talk_hear 'dkv> '
    talk_type $' get k\n'
    talk_hear $'\nmore'
    talk_hear 'dkv> '
    talk_type 'put'
    talk_hear 'KEY'
    talk_type $'\x15\x04' # away with the line, then Ctrl-D
    talk_end
    [[ $CODE == 0 ]] || fail "Ctrl-D left with $CODE"
    past=$DIR/.local/state/dkvctl/history
    [[ $(stat -c %a "$past" "$(dirname "$past")") == $'600\n700' ]] || fail "others can read the history"
    grep -q 'incr n 5' "$past" || fail "the history does not have what was typed"
    ! grep -qE '^put|more|^ ' "$past" || fail "the history has values, or a line that began with a blank"
    talk_begin "${BIN@Q}/dkvctl -e $ENDPOINTS"
    talk_hear 'dkv> '
    talk_type $'\e[A\e[A\n' # the last but one
    talk_hear $'\nNOT_FOUND'
    talk_hear 'dkv> '
    talk_type $'exit\n'
    talk_end
    [[ $CODE == 0 ]] || fail "EXIT left with $CODE"
    say "the next prompt knows the lines of this one, but for values"
else
    say "NOT SHOWN: what a terminal gets needs pseudo-terminals (/dev/pts)"
fi

# A signal that comes with an answer, the second after the greeting's, is not kept until the next line was sent.
if command -v strace >/dev/null; then
    ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 expect 6 strace -o /dev/null -e inject=recvfrom:signal=TERM:when=2 \
        "$BIN/dkvctl" -e "$(client_of "$(leader_of in-time)")" -t 20s <<<$'put in-time yes\nput too-late yes'
    expect 3 ctl get too-late

    # A message is one write: those of commands that run side by side do not get into each other.
    ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 expect 2 strace -o "$DIR/calls" "$BIN/dkvctl" get --no-such-flag
    [[ $(grep -c '^write(2,' "$DIR/calls") == 1 ]] || fail "a message in pieces: $(grep '^write(2,' "$DIR/calls")"
else
    say "NOT SHOWN: needs strace"
fi

# Both followers are frozen: the leader takes the write into its log, and nobody can confirm it.
leader=$(leader_of text)
mkfifo "$DIR/commands"
"$BIN/dkvctl" -e "$(client_of "$leader")" -t 20s <"$DIR/commands" >"$DIR/answers" &
writer=$!
OTHERS+=("$writer")
exec {commands}>"$DIR/commands"
echo 'get text' >&"$commands"
wait_until 20 "the first answer" grep -q 'plain words' "$DIR/answers"
for name in "${NAMES[@]}"; do
    [[ $name == "$leader" ]] || node_signal STOP "$name"
done
echo 'put text unconfirmed' >&"$commands"
wait_until 10 "the write in the log of $leader" grep -rqaF unconfirmed "$DIR/$leader/journal"
kill -INT "$writer"
code=0
wait "$writer" || code=$?
[[ $code == 6 ]] || fail "Ctrl-C during a write: $code"
expect 130 timeout --foreground --preserve-status -s INT 0.5 "$BIN/dkvctl" -e "$(client_of "$leader")" -t 20s get text
for name in "${NAMES[@]}"; do
    [[ $name == "$leader" ]] || node_signal CONT "$name"
done
say "Ctrl-C: 6 when a write was on its way, else 130"
