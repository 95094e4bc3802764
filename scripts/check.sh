#!/usr/bin/env bash
# Formats, lints and tests the changes, committed or not, since this branch diverged from BASE.
#
#   check.sh BASE [FLAG]...      the flags are passed to go test
set -euo pipefail
cd "$(dirname "$0")/.."

base=$(git merge-base HEAD "$1")
changed() { git diff --name-only --no-renames "$base" "$@" && git ls-files --others --exclude-standard; }

changed --diff-filter=d | sed -n '/\.go$/p' | xargs -r gofmt -l -w
scripts/lint.sh "$base"

# Map each changed file to the nearest enclosing Go package. The checks in test/lint run for every change.
touched=$(changed | sed 's|/testdata/.*|/testdata|' | xargs -r dirname | sort -u | while read -r dir; do
  until [[ $dir == . ]] || compgen -G "$dir/*.go" >/dev/null; do dir=$(dirname "$dir"); done
  echo "./$dir"
done)
tested=$(for tier in first race drivers; do go run -trimpath ./test/plan $tier; done | sort -u | grep -xF -e ./test/lint -e "$touched")
clusters=$(go run -trimpath ./test/plan program)
# shellcheck disable=SC2046 # one word for each package
scripts/test.sh short "${@:2}" $(grep -vxF "$clusters" <<<"$tested")
if left=$(grep -xF "$clusters" <<<"$tested"); then echo "Skipped packages that start clusters (run make test and make test-deep for them): ${left//$'\n'/ }"; fi
echo "The check of the changes since ${base:0:8} took $SECONDS s."
