#!/usr/bin/env bash
# Runs go vet with the given flags and packages.
set -uo pipefail

# Disable stdmethods, because Thrift's protocol has a ReadByte method with a non-standard signature.
vet() { go vet -stdmethods=false "$@"; }

# Use -trimpath, as make build does, to reuse its build cache.
found=$(vet -trimpath "$@" 2>&1)
status=$?

# Cached cgo output refers to files in the checkout that first compiled it, and vet opens those files. If
# that checkout has been deleted, run vet without the shared cache entries.
if [[ $found == *"can't parse raw cgo file"* ]]; then
  vet -trimpath=false "$@"
  exit
fi
[[ -z $found ]] || echo "$found" >&2
exit $status
