# bytes.sh - bytes that no client would send, written down; source it, it has no effect of its own.
# shellcheck shell=bash

rep() { printf "%.0s$2" $(seq "$1"); }                     # N TEXT: N times
hex() { printf '%b' "$1" | od -An -v -tx1 | tr -d ' \n'; } # TEXT, which may have \r, \n and \x00
unhex() { printf '%b' "$(sed 's/../\\x&/g')"; }            # of standard input
