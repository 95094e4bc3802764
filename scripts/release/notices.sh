#!/usr/bin/env bash
# Writes LICENSE and THIRD-PARTY-NOTICES.txt for a binary built from this checkout, either by build-static.sh
# or without cgo. Fails if a library has an unknown licence.
#
#   notices.sh PROGRAM DIRECTORY [SBOM]    SBOM is a CycloneDX file to add the non-Go components to
#   ROCKSDB=VERSION|system                 the same value that was given to build-static.sh
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
source "$root/scripts/versions.sh"

(($# == 2 || $# == 3)) || { echo 'usage: notices.sh PROGRAM DIRECTORY [SBOM]' >&2 && exit 2; }
conda=.build/rocksdb/${ROCKSDB:-$rocksdb_release}
[[ ${ROCKSDB:-} != system ]] || conda=
# A cross-compiled program has the libraries of the sysroot.
sysroot=
if is_cross "$(go version -m "$1" | sed -n 's/^.*GOARCH=//p')"; then conda='' sysroot=.build/sysroot-arm64; fi
mkdir -p "$2"
GOTOOLCHAIN=go$go_release GOWORK=off go run -C "$root/deploy/notices" -trimpath . \
  --conda "$conda" --sysroot "$sysroot" \
  --sbom "${3:+$(realpath "$3")}" "$root" "$(realpath "$1")" "$(realpath "$2")/THIRD-PARTY-NOTICES.txt"
cp "$root/LICENSE" "$2"
