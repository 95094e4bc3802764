#!/usr/bin/env bash
# Installs what a Debian 12 machine lacks for building Arion, and says what is
# missing on any other. Quick and silent when nothing is. Arguments are further packages.
set -euo pipefail
cd "$(dirname "$0")/.."

go_wanted=1.26
# What is fetched where there is none, and the sums of these modules.
go_fetched=1.26.8
declare -A go_sums=(
  [amd64]='h1:ZOmGe1OnfREDMIdb1Qi4G9JSuDPBLGExZMQ4nis1RXM='
  [arm64]='h1:sYL/O6MqS68ML0kjsQ36WoYIpJqkw60TxizWUYUKQMc='
)
# What replica/engine/rocks is written for and tested with.
rocksdb_wanted=7.8

# librocksdb-dev depends on the compression libraries, but a static link needs
# their archives by name, so they are listed. Python is for clients/python-ikv.
packages=(ca-certificates g++ gcc git libbz2-dev liblua5.4-dev liblz4-dev librocksdb-dev
  libsnappy-dev libzstd-dev make python3 python3-setuptools python3-wheel zlib1g-dev)
packages+=("$@")

fail() {
  printf 'error: %s\n' "$1" >&2
  shift
  if (($#)); then printf '  %s\n' "$@" >&2; fi
  exit 1
}

is_debian12() {
  [[ -r /etc/os-release ]] && (. /etc/os-release && [[ ${ID:-} == debian && ${VERSION_ID:-} == 12 ]])
}

missing_packages() {
  local name
  for name in "${packages[@]}"; do
    [[ $(dpkg-query -W -f='${Status}' "$name" 2>/dev/null) == 'install ok installed' ]] || echo "$name"
  done
}

install_packages() {
  local sudo=()
  if ((EUID != 0)); then
    command -v sudo >/dev/null || fail "packages are missing and this is not root: $*" \
      "run as root: apt-get install $*"
    sudo=(sudo)
  fi
  echo "installing: $*"
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get update -q
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "$@"
}

# On a system other than Debian 12 nothing is installed; the parts are looked
# for and all that is missing is named at once.
check_other_system() {
  local lacks=() tool version
  for tool in gcc g++ make; do
    command -v "$tool" >/dev/null || lacks+=("$tool")
  done
  if command -v gcc >/dev/null; then
    version=$(printf '#include <rocksdb/version.h>\nV ROCKSDB_MAJOR.ROCKSDB_MINOR\n' |
      gcc -E -P - 2>/dev/null | sed -n 's/^V //p' | tr -d ' ') || version=
    [[ $version == "$rocksdb_wanted" ]] ||
      lacks+=("RocksDB $rocksdb_wanted headers and static library (found: ${version:-none})")
    for lib in snappy lz4 zstd bz2 z lua5.4; do
      [[ $(gcc -print-file-name="lib$lib.a") == /* ]] || lacks+=("static library lib$lib.a")
    done
  fi
  if ((${#lacks[@]})); then
    fail 'this is not Debian 12, so nothing was installed; missing here:' "${lacks[@]}"
  fi
}

# have_go: there is one that builds this module. Asked inside of it, so that a Go
# that fetches newer ones has done so.
have_go() {
  local found
  command -v go >/dev/null && found=$(go env GOVERSION 2>/dev/null) &&
    printf '%s\n%s\n' "$go_wanted" "${found#go}" | sort -V -C
}

# fetch_go puts the official Go into .build/go, where the Makefile looks first. The
# distribution's own is too old to build with and good enough to fetch a module,
# which is how toolchains are published.
fetch_go() {
  local arch sum json dir
  arch=$(dpkg --print-architecture)
  sum=${go_sums[$arch]:-}
  [[ -n $sum ]] || fail "Go $go_wanted or newer is needed" 'install it from https://go.dev/dl/ (unpack to /usr/local/go)'
  command -v go >/dev/null || install_packages golang-go
  echo "fetching Go $go_fetched"
  json=$(cd / && GO111MODULE=on GOFLAGS='' GOTOOLCHAIN=local \
    go mod download -json "golang.org/toolchain@v0.0.1-go$go_fetched.linux-$arch") || fail "Go $go_fetched cannot be fetched: $json"
  [[ $json == *"\"Sum\": \"$sum\""* ]] || fail "what was fetched is not Go $go_fetched: its sum is another one" "$json"
  dir=$(sed -n 's/.*"Dir": "\(.*\)".*/\1/p' <<<"$json")
  rm -rf .build/go.tmp .build/go
  mkdir -p .build
  cp -r "$dir" .build/go.tmp
  chmod -R u+w .build/go.tmp
  chmod +x .build/go.tmp/bin/* .build/go.tmp/pkg/tool/*/* # a module has no programs
  mv .build/go.tmp .build/go
}

if is_debian12; then
  mapfile -t missing < <(missing_packages)
  if ((${#missing[@]})); then install_packages "${missing[@]}"; fi
else
  check_other_system
fi
PATH=$PWD/.build/go/bin:$PATH:/usr/local/go/bin
if ! have_go; then
  is_debian12 || fail "Go $go_wanted or newer is needed" 'install it from https://go.dev/dl/ (unpack to /usr/local/go)'
  fetch_go
fi
