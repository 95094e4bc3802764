#!/usr/bin/env bash
# Prints the version of this source tree. Fails unless all files that contain the version agree.
set -euo pipefail
cd "$(dirname "$0")/../.."

version=$(sed -n 's/^const Release = "\(.*\)"/\1/p' internal/version/version.go)
status=0

# expect FILE LINE
expect() {
  if ! grep -qxF -- "$2" "$1"; then
    echo "error: internal/version/version.go has the version $version, but $1 lacks the line: $2" >&2
    status=1
  fi
}

expect clients/c/Makefile "VERSION ?= $version"
expect clients/python/arion/__init__.py "__version__ = \"$version\""
expect clients/python-ikv/setup.py "    version=\"$version\","
expect deploy/helm/arion/Chart.yaml "version: $version"
expect deploy/helm/arion/Chart.yaml "appVersion: $version"
# The manual mentions this release's file and image names, so check those too.
if git grep -noE '\barion(_ikv)?[-_:][0-9]+\.[0-9]+\.[0-9]+' -- '*.md' ':!test' | grep -v "[-_:]${version%%-*}\$" >&2; then
  echo "error: internal/version/version.go has the version $version, but the lines above name another" >&2
  status=1
fi
echo "$version"
exit $status
