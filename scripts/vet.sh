#!/usr/bin/env bash
# Runs go vet with the given flags and packages.
set -uo pipefail

# stdmethods: Thrift's protocol has a ReadByte of its own.
vet() { go vet -stdmethods=false "$@"; }

# trimpath: as in make build, or everything would be compiled once more.
found=$(vet -trimpath "$@" 2>&1)
status=$?

# What cgo has generated names the checkout that compiled it first, and vet opens those files. If that
# checkout is gone, vet has to do without the shared builds.
if [[ $found == *"can't parse raw cgo file"* ]]; then
  vet -trimpath=false "$@"
  exit
fi
[[ -z $found ]] || echo "$found" >&2
exit $status
