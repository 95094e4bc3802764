#!/usr/bin/env bash
# Runs install-inside.sh on the last commit in a fresh Debian tree, which has only git and make.
# Needs root and the network; the release stage source installs the tools.
#
#   install.sh [SUITE]    trixie, which is Debian 13, unless told
#
#   INSTALL_TESTS=1       also run make run and make test in a source archive
set -euo pipefail
cd "$(dirname "$0")/../.."

tree=$(mktemp -d)
trap 'rm -rf --one-file-system "$tree"' EXIT
mmdebstrap --variant=minbase --include=git,make "${1:-trixie}" "$tree"
git init -q --bare -b main "$tree/root/arion.git"
git push -q "$tree/root/arion.git" HEAD:refs/heads/main
cp test/deploy/install-inside.sh "$tree/root"
cp /etc/ssl/certs/ca-certificates.crt "$tree/root" # a proxy's authority may be among them

# This machine's modules serve as a first proxy. Its build cache is valid there too: Go's keys
# include the versions of its own compiler and of the C compiler.
mkdir -p "$tree/root/modules" "$tree/root/.cache/go-build"
unshare --mount --pid --fork --kill-child sh -ec '
  mount --bind -o ro "$1/cache/download" "$0/root/modules"
  mount --bind "$2" "$0/root/.cache/go-build"
  mount --rbind /dev "$0/dev"
  mount -t proc proc "$0/proc"
  mount -t tmpfs tmpfs "$0/tmp"
  exec chroot "$0" env -i HOME=/root PATH=/usr/sbin:/usr/bin SSL_CERT_FILE=/root/ca-certificates.crt \
    GOPROXY="file:///root/modules,$3" INSTALL_TESTS="$4" bash /root/install-inside.sh
' "$tree" "$(go env GOMODCACHE)" "$(go env GOCACHE)" "$(go env GOPROXY)" "${INSTALL_TESTS:-}"
