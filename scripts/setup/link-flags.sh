#!/usr/bin/env bash
# Prints the Go linker flags for a build of the servers.
#
#   link-flags.sh                 for the program, which reports its commit
#   link-flags.sh --test          for tests: enable the invariant checks, and select a faster linker
#   link-flags.sh --invariants    the same with the default linker
set -euo pipefail
cd "$(dirname "$0")/../.."

# Go relinks when a linker flag changes, but not when a C library does, so put the Lua version in a flag. The
# variable does not have to exist.
flags="-X fetched.lua=$(cat .build/lua/version 2>/dev/null || echo none)"

if (($#)); then
  flags+=" -s -X github.com/arionkv/arion/internal/invariant.linked=on"
elif [[ -e .git ]] && commit=$(git rev-parse HEAD 2>/dev/null); then # git distrusts another user's checkout
  # A plus sign marks uncommitted changes.
  changes=$(git status --porcelain)
  flags+=" -X github.com/arionkv/arion/internal/version.linked=${commit:0:12}${changes:++}"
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
