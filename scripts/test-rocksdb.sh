#!/usr/bin/env bash
# Tests the storage engine with this system's RocksDB and with others from conda-forge, each linked
# dynamically and statically, and has their builds take turns on one database.
#
#   scripts/test-rocksdb.sh [VERSION...]
#
# Without a version it takes the newest. A directory with include/ and lib/ may stand for a version.
# LINKS="shared" leaves out the static builds. Downloads need micromamba.
set -euo pipefail
cd "$(dirname "$0")/.."

work=$PWD/.build/rocksdb
mkdir -p "$work"
[[ $# -gt 0 ]] || set -- newest
programs=()

# build NAME PREFIX builds and runs the tests with the RocksDB below PREFIX, or with the system's.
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

# conda-forge's archives need a newer C++ library than the system may have, so its own comes first.
# Without --no-relax, GNU ld 2.40 misdirects calls within those archives, and the program crashes.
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

# The system's build comes between all others, so files pass in both directions.
turns=$(mktemp -d)
trap 'rm -rf "$turns"' EXIT
for program in "${programs[@]}" "${programs[@]}"; do
  for next in "$program" "${programs[0]}"; do
    "$next" -test.run '^TestExchange$' -test.v -rocks.exchange "$turns" | grep -v -e '^=== RUN' -e '^--- PASS' -e '^PASS'
  done
done
echo "all builds read each other's files"
