#!/usr/bin/env bash
# Installs what test/console needs: Chromium; axe, which checks accessibility; and the published clients of Aerospike
# and Oxia, which run the console's code samples.
set -euo pipefail
cd "$(dirname "$0")/../.."

scripts/bootstrap.sh chromium fonts-inter python3-venv
command -v npm >/dev/null || scripts/bootstrap.sh npm

if [[ ! -f .build/axe.min.js ]]; then
  archive=.build/$(npm pack --silent --pack-destination .build axe-core@4.10.3)
  sha256sum --check --quiet <<<"0f2b4d7dcdf7d1219df8d1959ad68e565f51d14c3f0d88bb71cd59abeb956292  $archive"
  tar -xzf "$archive" -C .build --strip-components=1 package/axe.min.js
fi

versions=test/published/requirements.txt
dir=$PWD/.build/tools/sample-clients
if ! cmp --silent "$versions" "$dir/installed"; then
  echo "installing the Python clients of Aerospike and Oxia" >&2
  python3 -m venv --clear "$dir"
  "$dir/bin/pip" install --quiet --disable-pip-version-check --constraint "$versions" aerospike oxia
  cp "$versions" "$dir/installed"
fi
GOWORK=off go -C test/clients mod download github.com/aerospike/aerospike-client-go/v8
