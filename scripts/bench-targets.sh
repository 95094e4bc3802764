#!/usr/bin/env bash
# Measures a onebox against the speed of its parts and prints a table.
#
# Usage: scripts/bench-targets.sh [flags of test/bench/targets, such as -rounds 5]
#   -pegasus       instead, hold gets and puts against figures of Apache Pegasus
#   ARION=BINARY   measure one that is built already
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d "${BENCH_DIR:-${TMPDIR:-/tmp}}/arion-targets.XXXXXX")
trap 'rm -rf "$work"' EXIT
command -v redis-server >/dev/null || DEBIAN_FRONTEND=noninteractive apt-get install -y -q redis-server >&2
if [ -z "${ARION:-}" ]; then
  ARION=bin/arion
  go build -trimpath -o "$ARION" ./cmd/arion
fi
go build -trimpath -o "$work/peer" ./test/bench/peer
go build -trimpath -o "$work/targets" ./test/bench/targets
"$work/targets" -arion "$ARION" -peer "$work/peer" -dir "$work" "$@"
