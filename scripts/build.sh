#!/usr/bin/env bash
# Builds bin/arion, and prints progress during a long build. Arguments are passed to go build.
set -euo pipefail
cd "$(dirname "$0")/.."

export GOWORK=off
# A larger heap reduces the time that the compiler spends on garbage collection.
export GOGC=${GOGC:-400}

total=$(go list -trimpath -buildvcs=false -deps -f '{{if .Stale}}{{.ImportPath}}{{end}}' ./cmd/arion | wc -l)
echo "Building bin/arion; packages to compile: $((total))."
((total < 100)) || echo "A first build takes two to six minutes on two processors, including the engine's C++. Later builds reuse it."
log=$(mktemp)
while sleep 10 &>/dev/null; do echo "  $SECONDS s: [$(grep -c . "$log")/$((total))] $(tail -1 "$log")"; done &
disown # otherwise bash 3.2 prints a message when the job is killed
# On exit, print the log without the package names that go build -v lists.
trap 'kill $!; sed "\|^[[:alnum:]_./-]*$|d" "$log" >&2; rm "$log"' EXIT
go build -v -trimpath -buildvcs=false "$@" -o bin/arion ./cmd/arion 2>"$log"
echo "Built bin/arion in $SECONDS s."
