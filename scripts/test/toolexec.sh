#!/usr/bin/env bash
# Runs one of Go's tools for scripts/test.sh, which passes this script to -toolexec. It shortens the build of the tests.
#
#   toolexec.sh TOOL [ARGUMENT]...
set -euo pipefail

# The compiler and linker run for only seconds, so disable their garbage collection below a memory limit.
# This does not affect their output.
export GOGC=off GOMEMLIMIT=1GiB

# Without inlining, a package compiles with its tests in two thirds of the time. Go's cache does not record this flag,
# so it is added only together with the Makefile's -dwarf=false. A plain go test, such as a benchmark, lacks that flag
# and never gets these results. Inlining changes the number of allocations, so tests that count them keep it.
last=${!#}
if [[ $1 == */compile && $last == *_test.go && " $* " == *' -dwarf=false '* ]] &&
  ! grep -qsE 'AllocsPer|MemStats' "$(dirname "$last")"/*_test.go; then
  exec "$1" -l "${@:2}"
fi
exec "$@"
