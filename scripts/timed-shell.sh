#!/usr/bin/env bash
# The shell of make during .ci/run. It runs one line of a recipe, and records its duration for test-times.py.
#
#   timed-shell.sh target=NAME BASH_ARGUMENT...
target=${1#target=}
shift
[[ -n $target ]] || exec bash "$@" # a call of $(shell)

TIMEFORMAT="%R %U %S $target"
{ time bash "$@" 2>&3 3>&-; } 3>&2 2>>"$(dirname "$0")/../.build/test/targets"
