# shellcheck shell=bash disable=SC2034
# The dependency versions that Arion is tested and released with, and the functions that several scripts share.

go_oldest=1.26.8
go_newest=1.27.5
# The module checksums of the oldest Go toolchain for Linux. The system's Go may be too old to verify the
# download itself.
go_oldest_sum_amd64='h1:ZOmGe1OnfREDMIdb1Qi4G9JSuDPBLGExZMQ4nis1RXM='
go_oldest_sum_arm64='h1:sYL/O6MqS68ML0kjsQ36WoYIpJqkw60TxizWUYUKQMc='

# The Go version used for the packages, the images and the wheel. It is the newest patch release of the oldest
# tested series. Keep deploy/docker/Dockerfile in sync with it.
go_release=1.26.12
# RocksDB comes from conda-forge, because Debian's build has assertions enabled. Run
# scripts/release/test-rocksdb.sh with a new version before changing this one.
rocksdb_release=11.8.1
# conda-forge's build number for that RocksDB version, and the version of the C++ library that it is linked
# with.
rocksdb_release_build=1
libstdcxx_release=16.2.0
lua_release=5.4.9
lua_release_sha256=2335b6c582a52654f94612bf10d2f4672805d05329aa6568b1d8cd9e5c6fb8e6

# The commit of the last release. The tests upgrade from it, and run its manual.
last_release=e34aa2d7

# fail MESSAGE ends the script with an error.
fail() {
  printf 'error: %s\n' "$1" >&2
  exit 1
}

# use_make_environment gives a script that was started by hand the Makefile's Go and flags, so that both share the
# build cache. Call it in the root of the repository.
use_make_environment() {
  local setting
  [[ -z ${MAKELEVEL:-} ]] || return 0
  while IFS= read -r setting; do
    export "${setting?}"
  done < <(make --silent --eval='print-env: ; @env' print-env | grep -E '^(GOFLAGS|LIBRARY_PATH|PATH)=')
}

# go_series prints the major and minor version of the Go on PATH, such as 1.26.
go_series() { go env GOVERSION | sed -E 's/^[^0-9]*([0-9]+\.[0-9]+).*/\1/'; }

# use_go oldest|newest|other selects a tested Go series for the rest of the script. "other" is whichever of the two is
# not on PATH. Go downloads the toolchain if necessary.
use_go() {
  case $1:$(go_series) in
    "oldest:${go_oldest%.*}") ;;
    newest:* | "other:${go_oldest%.*}") export GOTOOLCHAIN=go$go_newest ;;
    *) export GOTOOLCHAIN=go$go_oldest ;;
  esac
}

# is_cross ARCH succeeds if ARCH is neither empty nor this machine's architecture.
is_cross() { [[ -n $1 && $1 != "$(go env GOHOSTARCH)" ]]; }

# arch_suffix ARCH prints what is appended to bin/static and bin/packages for that architecture.
arch_suffix() { if is_cross "$1"; then echo "-$1"; fi; }
