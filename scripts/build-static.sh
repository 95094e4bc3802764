#!/usr/bin/env bash
# Builds bin/static/arion, which needs no library of the machine that it runs on. It has the Go, RocksDB and Lua of
# versions.sh. Fetching RocksDB needs micromamba.
#
#   build-static.sh [ARCH]    with arm64 on amd64, builds bin/static-arm64/arion with Debian's RocksDB
#   ROCKSDB=VERSION|system    another RocksDB of conda-forge, or the system's
set -euo pipefail
cd "$(dirname "$0")/.."
static_arch=${1:-}
source scripts/release/static-env.sh

GOWORK=off go build -trimpath -tags "$static_tags" \
  -ldflags "-w $static_ldflags $(scripts/setup/link-flags.sh)" \
  -o "bin/static$(arch_suffix "$static_arch")/arion" ./cmd/arion
