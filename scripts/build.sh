#!/usr/bin/env bash
# Builds bin/arion, and reports the progress of a long build. The arguments go to go build.
set -euo pipefail
cd "$(dirname "$0")/.."

export GOWORK=off
# The compiler spends less on garbage collection when its heap may grow further.
export GOGC=${GOGC:-400}

total=$(go list -trimpath -deps -f '{{if .Stale}}{{.ImportPath}}{{end}}' ./cmd/arion | wc -l)
echo "Building bin/arion; packages to compile: $((total))."
((total < 100)) || echo "A first build takes about six minutes on two processors, including the engine's C++. Later builds reuse it."
log=$(mktemp)
while sleep 10 &>/dev/null; do echo "  $SECONDS s: [$(grep -c . "$log")/$((total))] $(tail -1 "$log")"; done &
disown # or bash 3.2 would report that it was terminated
# At the end, the log is shown without the names of packages.
trap 'kill $!; sed "\|^[[:alnum:]_./-]*$|d" "$log" >&2; rm "$log"' EXIT
go build -v -trimpath "$@" -o bin/arion ./cmd/arion 2>"$log"
echo "Built bin/arion in $SECONDS s."
