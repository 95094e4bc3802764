#!/usr/bin/env bash
# Gives the image of bin/packages to skopeo in both of its formats, and checks its files. package.sh runs this, and
# The release stage docker starts the image.
set -Eeuo pipefail
cd "$(dirname "$0")/../.."

work=$(mktemp -d)
root=$work/root
mkdir "$root"
trap 'rm -rf "$work"' EXIT
trap 'echo "FAIL: line $LINENO: $BASH_COMMAND"' ERR

echo '--- the image'
image=$(echo bin/packages/arion_*_"$(dpkg --print-architecture)".image.tar)
name=arion:$(cut -d_ -f2 <<<"$image")
skopeo copy --quiet "docker-archive:$image:$name" "dir:$work/classic"
skopeo copy --quiet "oci-archive:$image:$name" "dir:$work/oci"
layer=$(skopeo inspect --format '{{index .Layers 0}}' "dir:$work/classic")
tar -xf "$work/classic/${layer#sha256:}" -C "$root"

cmp bin/static/arion "$root/usr/bin/arion"
cmp LICENSE "$root/usr/share/doc/arion/LICENSE"
cmp {bin/packages,"$root/usr/share/doc/arion"}/THIRD-PARTY-NOTICES.txt
public=(/usr/share/ca-certificates/mozilla/*.crt)
[[ $(grep -c 'BEGIN CERTIFICATE' "$root/etc/ssl/certs/ca-certificates.crt") == "${#public[@]}" ]]
