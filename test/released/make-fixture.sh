#!/usr/bin/env bash
# Generates the fixtures for test/released with the build of a given commit: one onebox that was stopped
# cleanly and one that was killed, each with its backups and client files. Run this for every commit that
# introduces a new format, and commit the result.
#
#   make-fixture.sh COMMIT      writes test/released/testdata/COMMIT/{stopped,killed}.tar.gz
set -euo pipefail
cd "$(dirname "$0")/../.."

program=$(scripts/build-commit.sh "${1:-}")
to=test/released/testdata/$(git rev-parse --short=8 "$1")
work=$(mktemp -d /tmp/arion-fixture.XXXXXX)
trap 'rm -rf "$work"' EXIT

# Raft directories are named after the host, so use a neutral host name if unshare is permitted.
rename=(unshare --uts sh -c 'hostname fixture && exec "$@"' sh)
"${rename[@]}" true 2>/dev/null || rename=()
"${rename[@]}" go test -trimpath -ldflags "$(scripts/setup/link-flags.sh --test)" -count=1 ./test/released -run TestWriteFixtures -released.program="$program" -released.dir="$work"

mkdir -p "$to"
# The headroom files hold only random bytes, and a server creates them again.
for ending in stopped killed; do
  tar --exclude=headroom --sparse --sort=name --owner=0 --group=0 --numeric-owner -C "$work/$ending" -c . | gzip -9n >"$to/$ending.tar.gz"
done
ls -l "$to"
