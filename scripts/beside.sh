#!/usr/bin/env bash
# Runs a command, and a second command in the background at the lowest priority. Cluster tests spend much of
# their time waiting, so linters and compilers can use the idle processors. The background command's output
# is printed last. The script fails if either command fails.
#
#   beside.sh 'SECOND COMMAND' COMMAND [ARGUMENT]...
set -euo pipefail

log=$(mktemp)
trap 'rm "$log"' EXIT
echo "In the background: $1"
# Background commands ignore SIGINT by default. Reset the trap in a subshell so that Ctrl-C stops this one.
(trap - INT && exec nice -n 19 bash -c "$1") >"$log" 2>&1 &
status=0
"${@:2}" || status=$?
echo "Waiting for: $1"
wait $! || status=$?
cat "$log"
exit $status
