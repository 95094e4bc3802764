#!/usr/bin/env bash
# Runs the packages that have random tests, every fuzz target of the tree for a while, and a soak with damaged frames.
#
#   fuzz.sh FUZZ_TIME SOAK_TIME
set -euo pipefail
cd "$(dirname "$0")/../.."
source scripts/test/packages.sh

scripts/setup/tests.sh
scripts/setup/unpack-servers.sh krb5-kdc krb5-admin-server postgresql

time=$1
random_test_packages | xargs scripts/test.sh -count=1 -timeout 30m
git grep -l '^func Fuzz' -- '*_test.go' | while read -r file; do
  package=./$(dirname "$file")
  sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$file" | while read -r target; do
    echo "== $package $target"
    go test -tags invariants -run '^$' -fuzz "^$target\$" -fuzztime "$time" "$package" </dev/null
  done
done
ARION_SOAK=$2 scripts/test.sh --strict ./test/wire -timeout 0 -run TestDamagedFrames
