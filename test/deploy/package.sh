#!/usr/bin/env bash
# Boots a fresh Debian tree with its own systemd and no network, and runs package-inside.sh
# there on the .deb of bin/packages. Needs root; the release stage package installs the tools.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/deploy/containers.sh

test/deploy/package-image.sh

arch=$(dpkg --print-architecture)
tree=$work/tree
unpack_debian "$tree"
cp test/deploy/package-inside.sh "$tree/root"
cp bin/packages/arion_*_"$arch".deb "$tree/root/old.deb"
cp bin/packages/arion_*_"$arch".tar.gz "$tree/root/arion.tar.gz"
commands_of docs/start/install.md >"$tree/root/drop-in.sh"

# The upgrade is to the same program under a higher version. The stage upgrade starts from the last release.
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
boot "$tree" --private-network systemd.unit=check.service
wait $! || true # the log decides
cat "$tree/root/log"
grep -qx PASS "$tree/root/log"
