#!/usr/bin/env bash
# Builds all files of a release into bin/packages: the packages for amd64 and arm64, the macOS and Windows binaries,
# the Python packages, and their checksums.
set -euo pipefail
cd "$(dirname "$0")/../.."
source scripts/versions.sh

version=$(scripts/release/version.sh)
out=$PWD/bin/packages
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

scripts/package.sh
scripts/package.sh arm64
cp bin/packages-arm64/*.{deb,rpm,tar,tar.gz} "$out"
cp bin/packages-arm64/arion.cdx.json "$out/arion_arm64.cdx.json"
scripts/combine-images.sh "$out"

scripts/wheel.sh --built "$out"
git archive HEAD clients/python | tar -x -C "$work"
for kind in sdist wheel; do
  (cd "$work/clients/python" &&
    /usr/bin/python3 -c "import sys; from setuptools import build_meta; build_meta.build_$kind(sys.argv[1])" "$out")
done

rm -rf bin/cross
export GOTOOLCHAIN=go$go_release
make cross
for dir in bin/cross/*/*; do
  platform=${dir#bin/cross/}
  top=arion-shell_${version}_${platform/\//_}
  mkdir "$work/$top"
  cp "$dir"/arion* "$work/$top"
  scripts/release/notices.sh "$dir"/arion* "$work/$top"
  case $platform in
    windows/*) /usr/bin/python3 -m zipfile --create "$out/$top.zip" "$work/$top" ;;
    *) tar -czf "$out/$top.tar.gz" --owner=0 --group=0 --sort=name -C "$work" "$top" ;;
  esac
done

cd "$out"
rm SHA256SUMS
sha256sum -- * >SHA256SUMS
cat SHA256SUMS
