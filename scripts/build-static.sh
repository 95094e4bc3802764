#!/usr/bin/env bash
# Builds bin/static/arion, which needs no library of the machine that it runs on.
set -euo pipefail
cd "$(dirname "$0")/.."

# RocksDB's archive needs those of the compression libraries.
scripts/bootstrap.sh libbz2-dev liblz4-dev libsnappy-dev libzstd-dev zlib1g-dev
# netgo and osusergo have Go look up hosts and users itself: glibc would load libraries for that.
GOWORK=off go build -trimpath -tags static,netgo,osusergo \
  -ldflags "-w -linkmode external -extldflags -static -X github.com/arionkv/arion/internal/version.linked=$(scripts/commit.sh)" \
  -o bin/static/arion ./cmd/arion
