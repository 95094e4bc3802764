#!/usr/bin/env bash
# Combines the images of `make package` and `make package ARCH=arm64` into one multi-architecture image.
#
#   combine-images.sh [DIRECTORY]    writes arion_VERSION_multiarch.image.tar there, by default into bin/packages
set -euo pipefail
out=$(realpath "${1:-$(dirname "$0")/../bin/packages}")
cd "$(dirname "$0")/.."

version=$(scripts/release/version.sh)
GOWORK=off go run -C deploy/image -trimpath . --name "arion:$version" --out "$out/arion_${version}_multiarch.image.tar" --combine \
  "$PWD/bin/packages/arion_${version}_amd64.image.tar" "$PWD/bin/packages-arm64/arion_${version}_arm64.image.tar"
