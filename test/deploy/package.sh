#!/usr/bin/env bash
# Boots a fresh Debian tree with its own systemd and no network, and runs package-inside.sh
# there on the .deb of bin/packages. Needs root; `make test-package` installs the tools.
set -euo pipefail
cd "$(dirname "$0")/../.."

debian=.build/debian.tar
if [[ ! -f $debian ]]; then
  mkdir -p .build
  mmdebstrap --variant=minbase --include=systemd,passwd bookworm .build/new.tar
  mv .build/new.tar "$debian"
fi
tree=$(mktemp -d)
trap 'rm -rf --one-file-system "$tree"' EXIT
tar -xf "$debian" -C "$tree"
cp test/deploy/package-inside.sh "$tree/root"
cp bin/packages/arion_*.deb "$tree/root/old.deb"

# Until there is a former release, the upgrade is to the same program under a higher version.
dpkg-deb -R "$tree/root/old.deb" "$tree/root/new"
sed -i 's/^Version: .*/&+next/' "$tree/root/new/DEBIAN/control"
dpkg-deb -Znone -b "$tree/root/new" "$tree/root/new.deb"

cat >"$tree/etc/systemd/system/check.service" <<'UNIT'
[Unit]
SuccessAction=exit
FailureAction=exit

[Service]
ExecStart=/bin/bash /root/package-inside.sh
StandardOutput=file:/root/log
UNIT
nested=()
[[ -d /run/systemd/system ]] || nested=(--keep-unit)
timeout 600 systemd-nspawn --quiet --boot --register=no "${nested[@]}" --private-network --console=passive --machine arion-test \
  --directory "$tree" systemd.unit=check.service || true # the log decides
cat "$tree/root/log"
grep -qx PASS "$tree/root/log"
