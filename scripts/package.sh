#!/usr/bin/env bash
# Makes the .deb, the .rpm, the container image and an archive of the static program in
# bin/packages, with third-party notices, an SBOM and checksums.
#
#   package.sh [ARCH]         with arm64 on amd64, cross-compiles them into bin/packages-arm64
#   ROCKSDB=VERSION|system    the RocksDB in them; see build-static.sh
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/versions.sh

# The tools, pinned: what writes packages, which runs nothing of its own on users' machines, and
# what lists the modules that the program is made of.
nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.0
cyclonedx=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.9.0

VERSION=$(sed -n 's/^const Release = "\(.*\)"/\1/p' internal/version/version.go)
ARCH=${1:-$(go env GOHOSTARCH)}
# Whoever publishes packages answers for them.
MAINTAINER=${MAINTAINER:-'The Arion project <https://github.com/arionkv/arion/issues>'}
program=bin/static$(arch_suffix "$ARCH")/arion
out=bin/packages$(arch_suffix "$ARCH")
# nfpm.yaml reads these.
export VERSION ARCH MAINTAINER PROGRAM=$program OUT=$out
export GOTOOLCHAIN=go$go_release GOWORK=off
emulator=()
! is_cross "$ARCH" || emulator=(qemu-aarch64)
scripts/build-static.sh "$ARCH"
rm -rf "$out" bin/manual
mkdir -p "$out"
# What the program is made of. With -trimpath, the tools share compiled packages with it and with other checkouts.
go run -trimpath "$cyclonedx" bin -version "v$VERSION" -json -output "$out/arion.cdx.json" "$program"
scripts/release/notices.sh "$program" "$out" "$out/arion.cdx.json"
notices=THIRD-PARTY-NOTICES.txt
"${emulator[@]}" "$program" manual bin/manual
gzip -9nf bin/manual/*.1
for kind in deb rpm; do
  go run -trimpath "$nfpm" package --config deploy/package/nfpm.yaml --packager "$kind" --target "$out"
done
# The image holds the program, and the public authorities by which it knows an S3 server. This machine's own bundle
# may include private authorities, which users must not be made to trust.
awk 1 /usr/share/ca-certificates/mozilla/*.crt >bin/ca-certificates.crt
go run -C deploy/image -trimpath . --arch "$ARCH" --name "arion:$VERSION" --out "$PWD/$out/arion_${VERSION}_$ARCH.image.tar" \
  "/usr/bin/arion=$PWD/$program" "/etc/ssl/certs/ca-certificates.crt=$PWD/bin/ca-certificates.crt" \
  "/usr/share/doc/arion/LICENSE=$PWD/LICENSE" "/usr/share/doc/arion/$notices=$PWD/$out/$notices"
# The archive has one top directory. Its settings keep the data below the current directory.
top=arion_${VERSION}_linux_$ARCH
mkdir -p "$out/$top/config"
cp -r "$program" LICENSE "$out/$notices" README.md CHANGELOG.md SECURITY.md docs "$out/$top"
cp --parents idl/thrift/store.thrift "$out/$top"
cp config/samples/arion.toml "$out/$top/config"
for role in meta replica; do
  sed 's|/var/lib/arion/|data/|; s|/usr/share/doc/arion/||' "deploy/package/$role.toml" >"$out/$top/config/$role.toml"
done
mkdir "$out/$top/deploy"
cp -r deploy/{grafana,helm,prometheus,systemd} "$out/$top/deploy"
tar -czf "$out/$top.tar.gz" --owner=0 --group=0 --sort=name -C "$out" "$top"
rm -r "${out:?}/$top"
(cd "$out" && sha256sum -- * >SHA256SUMS && cat SHA256SUMS)
