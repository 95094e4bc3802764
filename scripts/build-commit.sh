#!/usr/bin/env bash
# Builds the arion binary of a git commit, unless it is already cached, and prints its path.
#
#   build-commit.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/versions.sh

commit=$(git rev-parse --verify --quiet --short=12 "${1:-}^{commit}") || {
  echo "error: '${1:-}' is not a commit in this clone (a shallow clone needs git fetch --unshallow)" >&2
  exit 2
}
program=$PWD/.build/commits/$commit/arion
if [[ ! -x $program ]]; then
  source=$(mktemp -d)
  trap 'rm -rf "$source"' EXIT
  git archive "$commit" | tar -x -C "$source"
  tags=$(sed -n 's/^TAGS *:= *//p' "$source/Makefile")
  # Releases before 0.13.0 compile only with the oldest tested Go.
  use_go oldest
  go -C "$source" build -trimpath -buildvcs=false -tags "$tags" -o "$program" ./cmd/arion >&2
fi
echo "$program"
