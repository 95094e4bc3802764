#!/usr/bin/env bash
# Prints the flags for Go's linker that every build of the servers needs.
set -euo pipefail
cd "$(dirname "$0")/.."

# Go links again when a flag has changed, but not when a C library has. No variable of this name is needed for that.
echo "-X fetched.lua=$(cat .build/lua/version 2>/dev/null || echo none)"
