#!/usr/bin/env bash
# Runs a command that mostly waits for the network. Until it ends, a second command fills Go's build cache. That one is
# then stopped, and its output is dropped: a later step repeats what is left, and reports any error.
#
#   meanwhile.sh 'SECOND COMMAND' COMMAND [ARGUMENT]...
set -euo pipefail

# A go command that is stopped leaves its work directory behind.
work=$(mktemp -d)
# Job control gives the second command a process group of its own. It starts late, because there is usually nothing to
# wait for.
set -m
(sleep 1 && GOTMPDIR=$work exec bash -c "$1") </dev/null &>/dev/null &
set +m
trap 'kill -- -$! 2>/dev/null || true; wait $! 2>/dev/null || true; rm -rf "$work" 2>/dev/null || true' EXIT
"${@:2}"
