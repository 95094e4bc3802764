#!/usr/bin/env bash
# Prints the directory that contains conda-forge's RocksDB and the C++ library it was built against. The
# first run downloads them, which requires micromamba.
#
#   scripts/fetch-rocksdb.sh [VERSION|newest]    defaults to the version used in release packages
set -euo pipefail
cd "$(dirname "$0")/.."

source scripts/versions.sh
(($#)) || set -- "$rocksdb_release"
prefix=$PWD/.build/rocksdb/$1 wanted="rocksdb=${1/newest/*}=*default"
case $(uname -m) in
x86_64) platform=linux-64 ;;
*) platform=linux-$(uname -m) ;;
esac
libstdcxx=libstdcxx-devel_$platform
if [[ $1 == "$rocksdb_release" ]]; then
  wanted="rocksdb=$1=*_${rocksdb_release_build}_default"
  libstdcxx+="=$libstdcxx_release"
fi
if [[ ! -f $prefix/lib/librocksdb.a ]]; then
  if ! command -v micromamba >/dev/null; then
    echo "error: RocksDB $1 comes from conda-forge: install micromamba, or make packages with ROCKSDB=system" >&2
    exit 1
  fi
  micromamba create -y -q -p "$prefix" -c conda-forge "$wanted" "$libstdcxx" >&2
fi
# The path is part of Go's build cache keys. Resolve symlinks so that checkouts that share one .build/rocksdb
# also share the cache.
realpath "$prefix"
