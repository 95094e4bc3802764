#!/usr/bin/env bash
# Measures a table that is larger than memory, beside fio and db_bench, and writes bin/bench-disk/report.md.
#
# Usage: scripts/bench-disk.sh [flags of test/bench/disk, such as -quick or -cases 6GB/1KB]
#   ARION=BINARY   measure one that is built already
#   BENCH_DIR=DIR  on the disk to measure, with up to 40 GB free; default $TMPDIR
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d "${BENCH_DIR:-${TMPDIR:-/tmp}}/arion-disk.XXXXXX")
trap 'rm -rf "$work"' EXIT
if [ -z "${ARION:-}" ]; then
  ARION=bin/arion
  go build -trimpath -o "$ARION" ./cmd/arion
fi
go build -o "$work/disk" ./test/bench/disk
"$work/disk" -arion "$ARION" -dir "$work" "$@"
