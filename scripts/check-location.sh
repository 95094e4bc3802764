#!/usr/bin/env bash
# Removes the installed tools and servers if this checkout has been moved or copied, because they contain absolute
# paths. The targets that need them install them again.
#
# This also runs under the bash 3.2 of macOS.
set -euo pipefail
cd "$(dirname "$0")/.."

record=.build/location
here=$(pwd -P)
if [[ -e $record ]]; then
  [[ $(<"$record") != "$here" ]] || exit 0
  echo "note: this checkout was in $(<"$record"), so its tools will be installed again" >&2
  rm -rf .build/servers .build/tools
fi
mkdir -p .build
echo "$here" >"$record"
