#!/usr/bin/env bash
# Provides the third-party servers that the tests start. Installing their Debian packages would enable them
# as services, so they are unpacked into .build/servers instead, along with any libraries that the system
# lacks. The Makefile adds .build/servers/bin to PATH.
#
#   unpack-servers.sh PACKAGE...
set -euo pipefail
cd "$(dirname "$0")/../.."

if ! command -v apt-get >/dev/null; then
  echo "note: this step also needs the equivalents of the Debian packages $*; install any that are missing" >&2
  exit
fi

servers=$PWD/.build/servers
root=$servers/root
missing=no
for name; do
  [[ -e $servers/$name.unpacked || $(dpkg-query -W -f='${Status}' "$name" 2>/dev/null) == 'install ok installed' ]] || missing=yes
done
[[ $missing == yes ]] || exit 0

echo "unpacking: $*"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$root" "$servers/bin"
((EUID != 0)) || chown _apt "$work" # apt downloads as this user
# Use private package lists, so that apt does not need root.
apt=(apt-get -qq -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work" -o Acquire::Retries=3)
"${apt[@]}" update
needed=$("${apt[@]}" --simulate --no-install-recommends --reinstall install "$@" | awk '$1 == "Inst" { print $2 }')
# shellcheck disable=SC2086 # one word for each package
(cd "$work" && "${apt[@]}" download $needed)
for package in "$work"/*.deb; do dpkg-deb --extract "$package" "$root"; done

libraries=lib/$(gcc -print-multiarch)
for program in "$root"/usr/{bin,sbin}/*; do
  [[ -x $program ]] || continue
  launcher=$servers/bin/${program##*/}
  printf '#!/bin/bash\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$root/usr/$libraries:$root/$libraries" "$program" >"$launcher"
  chmod +x "$launcher"
done
for name; do touch "$servers/$name.unpacked"; done
