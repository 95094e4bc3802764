#!/usr/bin/env bash
# Prints the flags for Go's linker that every build of the servers needs. With --test it adds the flags for tests.
# --invariants does too, but keeps the default linker.
set -euo pipefail
cd "$(dirname "$0")/.."

# Go links again when a flag has changed, but not when a C library has. No variable of this name is needed for that.
flags="-X fetched.lua=$(cat .build/lua/version 2>/dev/null || echo none)"

if [[ ${1:-} == --test || ${1:-} == --invariants ]]; then
  flags+=" -s -X github.com/arionkv/arion/internal/invariant.linked=on"
fi
if [[ ${1:-} == --test ]]; then
  # Linking is most of the work for a test program that has RocksDB, so the fastest linker that is installed does it.
  for name in mold gold; do
    if "${CC:-cc}" "-fuse-ld=$name" -Wl,--version &>/dev/null; then
      flags+=" -extldflags=-fuse-ld=$name"
      break
    fi
  done
fi
echo "$flags"
