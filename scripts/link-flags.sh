#!/usr/bin/env bash
# Prints the Go linker flags that every server build needs. --test adds the flags for tests and selects a
# faster linker. --invariants adds the same flags, but keeps the default linker.
set -euo pipefail
cd "$(dirname "$0")/.."

# Go relinks when a linker flag changes, but not when a C library does, so put the Lua version in a flag. The
# variable does not have to exist.
flags="-X fetched.lua=$(cat .build/lua/version 2>/dev/null || echo none)"

if [[ ${1:-} == --test || ${1:-} == --invariants ]]; then
  flags+=" -s -X github.com/arionkv/arion/internal/invariant.linked=on"
fi
if [[ ${1:-} == --test ]]; then
  # Linking dominates the build time of a test binary that includes RocksDB, so use the fastest linker
  # installed.
  for name in mold gold; do
    if "${CC:-cc}" "-fuse-ld=$name" -Wl,--version &>/dev/null; then
      flags+=" -extldflags=-fuse-ld=$name"
      break
    fi
  done
fi
echo "$flags"
