#!/usr/bin/env bash
# Prepares the release of this commit in bin/packages. It neither tags nor publishes.
#
#   release.sh [--check]    --check only says whether the tree is ready
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
  printf 'error: %s\n' "$1" >&2
  exit 1
}

[[ $* == '' || $* == --check ]] || fail 'usage: release.sh [--check]'
version=$(sed -n 's/^const Release = "\(.*\)"/\1/p' internal/version/version.go)
notes=$(awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md)
[[ -z $(git status --porcelain) ]] || fail 'the tree has changes: commit them'
[[ -z $(git tag --list "v$version") ]] || fail "v$version exists: raise Release in internal/version/version.go"
[[ -n $notes ]] || fail "CHANGELOG.md has no section '## $version': write it"
echo "$version can be released from $(git rev-parse --short HEAD)"
[[ $* == '' ]] || exit 0

make released
[[ -z $(git status --porcelain) ]] || fail 'the lists in test/released/lists lacked new entries, which are now added: commit them'
make test test-deep test-migration test-console test-package test-helm test-install cross
printf 'Arion %s\n%s\n' "$version" "$notes" >bin/packages/NOTES.md
echo "To release: git tag --cleanup=verbatim -s v$version -F bin/packages/NOTES.md, push the tag, and publish bin/packages."
