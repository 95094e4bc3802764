#!/usr/bin/env bash
# Builds bin/static/arion, which needs no library of the machine that it runs on.
#
#   ROCKSDB=VERSION    a RocksDB of conda-forge in place of the system's; see fetch-rocksdb.sh
set -euo pipefail
cd "$(dirname "$0")/.."

# RocksDB's archive needs those of the compression libraries.
scripts/bootstrap.sh libbz2-dev liblz4-dev libsnappy-dev libzstd-dev zlib1g-dev
# What is handed to others never has a Lua with known faults.
scripts/fetch-lua.sh
if [[ ${ROCKSDB:-system} != system ]]; then
  prefix=$(scripts/fetch-rocksdb.sh "$ROCKSDB")
  # Only these two archives are taken from there. Without --no-relax, GNU ld 2.40 misdirects calls within them.
  mkdir -p "$prefix/archives"
  ln -sf "$prefix/lib/librocksdb.a" "$prefix"/lib/gcc/*/*/libstdc++.a "$prefix/archives"
  export CGO_CPPFLAGS="-isystem $prefix/include" CGO_LDFLAGS="-L$prefix/archives -Wl,--no-relax"
fi
# netgo and osusergo have Go look up hosts and users itself: glibc would load libraries for that.
GOWORK=off go build -trimpath -tags static,netgo,osusergo \
  -ldflags "-w -linkmode external -extldflags -static $(scripts/link-flags.sh) -X github.com/arionkv/arion/internal/version.linked=$(scripts/commit.sh)" \
  -o bin/static/arion ./cmd/arion
