#!/usr/bin/env bash
# Runs go test in a known environment, with the invariant checks enabled. Go repeats only the tests whose code or inputs
# have changed.
#
#   test.sh [--strict] ARGUMENT...    the arguments of go test; a group of scripts/test/packages.sh stands for its packages
#
# --strict is for tests that are selected by flags. It prints their output, and uses no cached result. In CI, it fails
# if a test is skipped or none runs. Only such a run obeys these variables:
#
#   ARION_BIN      the program that the tests start, instead of a new build
#   LINK=static    link the tests like the release binary, with the same RocksDB and Lua
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/versions.sh
(($#)) && [[ $1 != --help ]] || fail 'usage: scripts/test.sh [--strict] PACKAGE|GROUP... [FLAG OF GO TEST]...'
use_make_environment
source scripts/test/env.sh
source scripts/test/packages.sh

strict=
if [[ ${1:-} == --strict ]]; then strict=yes && shift; fi

linker="-ldflags=$(scripts/setup/link-flags.sh --test)"
# This makes a test in internal/invariant verify that the linker flags have enabled the invariant checks.
export ARION_INVARIANTS=expected

# read_by_children lists the files that the tests' child processes read: scripts, charts, and the clients and small
# programs that they compile. It does not ask git, because a source archive has no repository.
read_by_children() {
  {
    find scripts deploy client clients -type f
    find test -type f \( -name '*.cc' -o -name '*.py' \) ! -path 'test/clients/*'
  } | grep -Ev '(\.md|_test\.go|\.(o|so|a|pc|pyc))$' | LC_ALL=C sort
}

# build_program builds the arion binary for the tests that start it, and prints its path. Go's test cache
# does not track the binary's sources or the files that child processes read, but it does track ARION_BIN.
# The path therefore includes a hash of those files' contents, modes and names. The binary is built without a
# commit stamp, so that unrelated commits do not change the hash.
build_program() {
  local built=.build/test/unstamped/arion files hash dir
  go build -trimpath -buildvcs=false "$linker" -o "$built" ./cmd/arion || return
  mapfile -t files < <(read_by_children)
  hash=$({ sha256sum "$built" "${files[@]}" && stat -c %A "${files[@]}" | cut -c4; } | sha256sum) || return
  dir=$PWD/.build/test/program-${hash:0:40}
  # Another run in this checkout may be using the same program, so only other versions are removed.
  find .build/test -maxdepth 1 -name 'program-*' ! -name "${dir##*/}" -exec rm -rf {} + || return
  if [[ ! -e $dir/arion ]]; then
    # Use a fixed modification time, because the test cache also compares the times of the files that a test
    # accesses.
    mkdir -p "$dir" && cp "$built" "$dir/$$" && touch -t 200001010000 "$dir/$$" && mv "$dir/$$" "$dir/arion" || return
  fi
  echo "$dir/arion"
}

if [[ -n $strict && -n ${ARION_BIN:-} ]]; then
  ARION_BIN=$(realpath "$ARION_BIN")
else
  echo 'Building the program and the tests. Each package prints a line when it is done.'
  ARION_BIN=$(build_program)
fi
export ARION_BIN

# Tests of clusters wait for half of their time, so one package per processor leaves the machine idle. Many more starve
# their elections. Later flags override these.
flags=(-p "$(scripts/setup/jobs.sh 4)" -timeout 25m)
output=(--format pkgname)
if [[ " $* " == *' -short '* ]]; then output+=(--hide-summary skipped); fi
if [[ -n $strict ]]; then
  echo "Testing $ARION_BIN: $("$ARION_BIN" version)"
  flags+=(-count=1)
  output=(--format standard-verbose)
  if [[ ${LINK:-} == static ]]; then
    source scripts/release/static-env.sh
    linker="-ldflags=$static_ldflags $(scripts/setup/link-flags.sh --invariants)"
    flags+=(-tags "$static_tags")
  fi
fi
for argument; do
  expanded=$(expand_group "$argument")
  mapfile -t -O "${#flags[@]}" flags <<<"$expanded"
done

mkdir -p .build/test
events=.build/test/events.$$
trap 'mv -f "$events" .build/test/events.json 2>/dev/null || true' EXIT
# With -trimpath, all checkouts and make build share cached builds and results.
scripts/setup/tool.sh gotestsum "${output[@]}" --format-hide-empty-pkg --format-icons text --jsonfile "$events" -- \
  -vet=off -trimpath "-toolexec='$PWD/scripts/test/toolexec.sh'" "$linker" "${flags[@]}"

if [[ -n $strict && -n ${CI:-} ]]; then
  ! grep -q '"Action":"skip".*"Test":' "$events" || fail 'a test was skipped; provide what it needs'
  grep -q '"Action":"pass".*"Test":' "$events" || fail 'no test has run'
fi
