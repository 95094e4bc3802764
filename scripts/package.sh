#!/usr/bin/env bash
# Makes the .deb, the .rpm, the container image and an archive of the static program in
# bin/packages, with an SBOM and checksums.
set -euo pipefail
cd "$(dirname "$0")/.."

# The tools, pinned: what writes packages, which runs nothing of its own on users' machines, and
# what lists the modules that the program is made of.
nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.0
cyclonedx=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.9.0

VERSION=$(sed -n 's/^const Release = "\(.*\)"/\1/p' internal/version/version.go)
ARCH=$(go env GOARCH)
export VERSION ARCH
out=bin/packages
rm -rf "$out"
mkdir -p "$out"
scripts/build-static.sh
bin/static/arion manual bin/manual
gzip -9nf bin/manual/*.1
for kind in deb rpm; do
  # The build of the tool needs neither our flags nor a C compiler.
  CGO_ENABLED=0 GOFLAGS= go run "$nfpm" package --config deploy/package/nfpm.yaml --packager "$kind" --target "$out"
done
# The image holds the program, and the authorities by which it knows an S3 server.
authorities=/etc/ssl/certs/ca-certificates.crt
GOFLAGS= go run -C deploy/image . --name "arion:$VERSION" --out "$PWD/$out/arion_${VERSION}_$ARCH.image.tar" "/usr/bin/arion=$PWD/bin/static/arion" "$authorities=$authorities"
tar -czf "$out/arion_${VERSION}_linux_$ARCH.tar.gz" LICENSE -C bin/static arion
# What the program is made of, for those who watch over it.
CGO_ENABLED=0 GOFLAGS= go run "$cyclonedx" bin -version "v$VERSION" -json -output "$out/arion.cdx.json" bin/static/arion
scripts/sbom-native.py "$out/arion.cdx.json"
(cd "$out" && sha256sum -- * >SHA256SUMS && cat SHA256SUMS)
