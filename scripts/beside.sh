#!/usr/bin/env bash
# Runs a command, and beside it a second one with the lowest priority. Tests of clusters wait much of their time,
# which linters and compilers can use. The output of the second command comes last. It fails if either fails.
#
#   beside.sh 'SECOND COMMAND' COMMAND [ARGUMENT]...
set -euo pipefail

log=$(mktemp)
trap 'rm "$log"' EXIT
echo "In the background: $1"
# The subshell makes it end on an interrupt, which a plain background command would ignore.
(trap - INT && exec nice -n 19 bash -c "$1") >"$log" 2>&1 &
status=0
"${@:2}" || status=$?
echo "Waiting for: $1"
wait $! || status=$?
cat "$log"
exit $status
