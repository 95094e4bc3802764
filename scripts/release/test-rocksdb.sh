#!/usr/bin/env bash
# Tests the storage engine with the system's RocksDB and with versions from conda-forge, each linked both
# dynamically and statically. It then runs the builds in turn on one database, to check that they can read
# each other's files.
#
#   scripts/release/test-rocksdb.sh [VERSION...]
#
# The default version is the newest. A directory with include/ and lib/ can be given instead of a version.
# LINKS="shared" skips the static builds. Downloads require micromamba.
set -euo pipefail
cd "$(dirname "$0")/../.."

work=$PWD/.build/rocksdb
mkdir -p "$work"
[[ $# -gt 0 ]] || set -- newest
programs=()

# build NAME PREFIX builds and runs the tests with the RocksDB installed under PREFIX, or with the system's
# if PREFIX is empty.
build() {
  local link tags program
  for link in ${LINKS:-shared static}; do
    tags=invariants program=$work/$1-$link.test
    [[ $link == shared ]] || tags+=,static
    echo "== RocksDB $1, $link"
    CGO_CPPFLAGS=${2:+-isystem $2/include} CGO_LDFLAGS=${2:+$(libraries "$2" "$link")} \
      go test -tags "$tags" -c -o "$program" ./replica/engine/rocks
    (cd replica/engine/rocks && "$program")
    programs+=("$program")
  done
}

# conda-forge's static libraries may need a newer C++ library than the system has, so link conda-forge's
# first. Without --no-relax, GNU ld 2.40 gives some calls inside those libraries the wrong target, and the
# program crashes.
libraries() {
  echo "-L$1/lib -Wl,-rpath,$1/lib"
  [[ $2 == shared ]] || echo "-Wl,--no-relax -Wl,--push-state,--no-as-needed $1/lib/libstdc++.so.6 -Wl,--pop-state"
}

build system ""
for version; do
  prefix=$version
  [[ -d $prefix ]] || prefix=$(scripts/fetch-rocksdb.sh "$version")
  build "$(basename "$prefix")" "$prefix"
done

# Run the system's build after each of the other builds, so that files are exchanged in both directions.
turns=$(mktemp -d)
trap 'rm -rf "$turns"' EXIT
for program in "${programs[@]}" "${programs[@]}"; do
  for next in "$program" "${programs[0]}"; do
    "$next" -test.run '^TestExchange$' -test.v -rocks.exchange "$turns" | grep -v -e '^=== RUN' -e '^--- PASS' -e '^PASS'
  done
done
echo "all builds read each other's files"
