#!/usr/bin/env bash
# Builds bin/static/arion, which needs no library of the machine that it runs on.
set -euo pipefail
cd "$(dirname "$0")/.."

# The tags have Go look up hosts and users itself: glibc would load libraries for that.
go build -trimpath -tags netgo,osusergo -ldflags '-w -linkmode external -extldflags -static' -o bin/static/arion ./cmd/arion
