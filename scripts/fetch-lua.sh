#!/usr/bin/env bash
# Builds a pinned release of Lua into .build/lua, which internal/lua searches first. The Lua in Debian 13,
# Ubuntu 24.04 and their predecessors has known bugs. The system's Lua is not modified.
#
#   fetch-lua.sh [--daily]    with --daily, a failed download is not retried for a day
#   fetch-lua.sh --arm64      cross-compiles Lua into .build/lua-arm64
#   DEBIAN_MIRROR=URL         the Debian mirror to use; defaults to this system's mirror
set -euo pipefail
cd "$(dirname "$0")/.."

source scripts/versions.sh
version=$lua_release
failed=.build/lua-download-failed
out=.build/lua tools=
[[ ${1:-} != --arm64 ]] || out=.build/lua-arm64 tools=aarch64-linux-gnu-

[[ ! -f $out/version || $(<$out/version) != "$version" ]] || exit 0
if [[ ${1:-} == --daily && -f $failed && -n $(find "$failed" -mtime -1) ]]; then
  echo "Lua $version could not be downloaded earlier today. Run scripts/fetch-lua.sh to try again." >&2
  exit 1
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# download URL fetches the sources and verifies their checksum. It prefers apt's helper, which uses the
# system's proxy settings.
download() {
  rm -f "$work/lua.tar.gz"
  if [[ -x /usr/lib/apt/apt-helper ]]; then
    ((EUID != 0)) || chown _apt "$work" # apt downloads as this user
    /usr/lib/apt/apt-helper -qq -o Acquire::Retries=0 -o Acquire::http::Timeout=15 \
      download-file "$1" "$work/lua.tar.gz" || return
  else
    curl --fail --silent --show-error --location --connect-timeout 15 --output "$work/lua.tar.gz" "$1" || return
  fi
  sha256sum --check --quiet <<<"$lua_release_sha256  $work/lua.tar.gz"
}

from_debian() {
  local mirror=${DEBIAN_MIRROR:-}
  if [[ -z $mirror ]]; then
    # shellcheck disable=SC2016 # apt expands it
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Component: main' 2>/dev/null |
      grep -E '/debian(/|\.list/?)$' | sed -n 1p) || return
  fi
  download "${mirror%/}/pool/main/l/lua5.4/lua5.4_$version.orig.tar.gz"
}

echo "fetching Lua $version"
mkdir -p .build
# Debian removes a release once it has a newer one, so fall back to lua.org, which keeps all releases.
if ! from_debian && ! download "https://www.lua.org/ftp/lua-$version.tar.gz"; then
  touch "$failed"
  exit 1
fi
tar -xzf "$work/lua.tar.gz" --strip-components=1 --no-same-owner -C "$work"
MAKEFLAGS='' make --silent --jobs "$(getconf _NPROCESSORS_ONLN)" -C "$work/src" liblua.a \
  CC="${tools}gcc -std=gnu99" AR="${tools}ar rc" RANLIB="${tools}ranlib" \
  SYSCFLAGS=-DLUA_USE_POSIX MYCFLAGS='-fPIE -fstack-protector-strong'

rm -rf $out "$failed"
mkdir $out
cp "$work/src/liblua.a" $out/liblua5.4.a
sed -n '/^\* Copyright/,/^\*\*\*/s/^\*\+[ /]\?//p' "$work/src/lua.h" >$out/copyright
echo "$version" >$out/version
