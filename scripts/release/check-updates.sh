#!/usr/bin/env bash
# Fails if the packages would be built with an outdated patch release of Go, or with outdated certificate authorities,
# glibc or zlib. If it cannot look up the current versions, it only warns.
#
#   ALLOW_OUTDATED=1    report what is outdated, but succeed
set -euo pipefail
cd "$(dirname "$0")/../.."
source scripts/versions.sh

# The image contains the first of these, and the static program links the others.
packages=(ca-certificates libc6-dev zlib1g-dev)
sysroot=.build/sysroot-arm64
outdated=()

if newest=$(cd / && go list -m -f '{{.Version}}' "go@${go_release%.*}") && [[ -n $newest ]]; then
  if ! printf '%s\n' "$newest" "$go_release" | sort -V -C; then
    outdated+=("Go $go_release is older than $newest: change go_release in scripts/versions.sh, and deploy/docker/Dockerfile")
  fi
else
  echo 'warning: cannot look up the newest release of Go' >&2
fi

# is_older PACKAGE VERSION [FLAG] succeeds if an older version is installed. The flag selects another database.
is_older() {
  local installed
  installed=$(dpkg-query "${@:3}" -W -f='${Version}' "$1" 2>/dev/null) && dpkg --compare-versions "$installed" lt-nl "$2"
}

if apt-get -qq -o APT::Update::Error-Mode=any update; then
  for package in "${packages[@]}"; do
    candidate=$(LC_ALL=C apt-cache policy "$package" | sed -n 's/^ *Candidate: //p')
    if is_older "$package" "$candidate"; then
      outdated+=("$package is older than $candidate: run apt-get install --only-upgrade $package")
    fi
    if is_older "$package" "$candidate" --admindir="$sysroot/var/lib/dpkg"; then
      outdated+=("$package for arm64 is older than $candidate: remove $sysroot")
    fi
  done
else
  echo "warning: cannot look up the current versions of ${packages[*]}" >&2
fi

((${#outdated[@]})) || exit 0
if [[ -n ${ALLOW_OUTDATED:-} ]]; then
  printf 'warning: %s\n' "${outdated[@]}" >&2
else
  printf 'error: %s\n' "${outdated[@]}" >&2
  echo 'To build with these versions anyway, set ALLOW_OUTDATED=1.' >&2
  exit 1
fi
