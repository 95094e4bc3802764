# shellcheck shell=bash disable=SC2034
# Installs and selects the versions of Go, RocksDB and Lua that the packages are built with. Scripts `source`
# this file from the repository root, and then pass static_tags and static_ldflags to Go. To cross-compile on
# amd64, set static_arch=arm64 first.
source scripts/versions.sh

# The static RocksDB library needs the static compression libraries.
scripts/bootstrap.sh ca-certificates libbz2-dev liblz4-dev libsnappy-dev libzstd-dev zlib1g-dev
# Distributed builds always use the pinned Lua, because the system's may have known bugs.
scripts/fetch-lua.sh
if is_cross "${static_arch:-}"; then
  if [[ $static_arch != arm64 || ${ROCKSDB:-system} != system ]]; then
    echo "error: only arm64 can be cross-compiled, and only with Debian's RocksDB: use ARCH=arm64, and unset ROCKSDB" >&2
    exit 2
  fi
  scripts/bootstrap.sh g++-aarch64-linux-gnu qemu-user
  scripts/fetch-lua.sh --arm64
  sysroot=$(scripts/release/fetch-sysroot.sh)
  export GOARCH=arm64 CC=aarch64-linux-gnu-gcc CXX=aarch64-linux-gnu-g++ CGO_CPPFLAGS=--sysroot=$sysroot
  # -B selects the sysroot's C and C++ libraries, since the cross compiler's own copies get no security updates.
  CGO_LDFLAGS="--sysroot=$sysroot -L$(realpath .build/lua-arm64) -B$sysroot/usr/lib/aarch64-linux-gnu"
  export CGO_LDFLAGS+=" -B$sysroot/usr/lib/gcc/aarch64-linux-gnu/$($CXX -dumpversion)"
elif [[ ${ROCKSDB:-} != system ]]; then
  rocksdb_prefix=$(scripts/fetch-rocksdb.sh "${ROCKSDB:-$rocksdb_release}")
  # Link only these two archives from the conda prefix. Without --no-relax, GNU ld 2.40 gives some calls
  # inside them the wrong target.
  mkdir -p "$rocksdb_prefix/archives"
  ln -sf "$rocksdb_prefix/lib/librocksdb.a" "$rocksdb_prefix"/lib/gcc/*/*/libstdc++.a "$rocksdb_prefix/archives"
  export CGO_CPPFLAGS="-isystem $rocksdb_prefix/include" CGO_LDFLAGS="-L$rocksdb_prefix/archives -Wl,--no-relax"
fi
export GOTOOLCHAIN=go$go_release CGO_ENABLED=1

# netgo and osusergo make Go resolve hosts and users itself, because glibc would load shared libraries to do
# so.
static_tags=static,netgo,osusergo
static_ldflags='-linkmode external -extldflags -static'
