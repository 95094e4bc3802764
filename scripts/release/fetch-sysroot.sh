#!/usr/bin/env bash
# Unpacks Debian's arm64 libraries into .build/sysroot-arm64 for cross-compiling, and prints that directory.
# The system's package database is not changed.
set -euo pipefail
cd "$(dirname "$0")/../.."

root=$PWD/.build/sysroot-arm64
packages=(libbz2-dev libc6-dev liblua5.4-dev liblz4-dev librocksdb-dev libsnappy-dev libzstd-dev zlib1g-dev
  "libstdc++-$(aarch64-linux-gnu-g++ -dumpversion)-dev")
database=$root/var/lib/dpkg

if [[ ! -f $database/status ]]; then
  echo "unpacking for arm64: ${packages[*]}" >&2
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  rm -rf "$root"
  mkdir -p "$work"/{lists,archives}/partial "$database/info"
  touch "$work/status"
  ((EUID != 0)) || chown _apt "$work" # apt downloads as this user
  apt=(apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Acquire::Retries=3
    -o "Dir::State=$work" -o "Dir::State::status=$work/status" -o "Dir::Cache=$work")
  "${apt[@]}" update >&2
  "${apt[@]}" install --download-only --no-install-recommends "${packages[@]}" >&2
  # The third-party notices look up each library's package and version, so record both in dpkg's format.
  for package in "$work"/archives/*.deb; do
    dpkg-deb --vextract "$package" "$root" | sed 's/^\.//; s|/$||; /^$/d' >"$database/info/$(dpkg-deb --field "$package" Package).list"
    dpkg-deb --field "$package" Package Version Source Architecture Maintainer Description
    printf 'Status: install ok installed\n\n'
  done >"$work/installed"
  # An absolute link would lead to the host's libraries.
  find "$root" -type l -lname '/*' | while read -r link; do ln -sfn "$root$(readlink "$link")" "$link"; done
  mv "$work/installed" "$database/status"
fi
# The path is part of the keys of Go's build cache.
realpath "$root"
