#!/usr/bin/env bash
# Installs the published clients of Aerospike and Oxia, with which test/console runs the console's code samples.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)

versions=$root/test/published/requirements.txt
dir=$root/.build/tools/sample-clients

if ! cmp --silent "$versions" "$dir/installed"; then
  echo "installing the Python clients of Aerospike and Oxia" >&2
  rm -rf "$dir"
  "$root/scripts/bootstrap.sh" python3-venv
  python3 -m venv "$dir"
  "$dir/bin/pip" install --quiet --disable-pip-version-check --constraint "$versions" aerospike oxia
  cp "$versions" "$dir/installed"
fi
GOWORK=off go -C "$root/test/clients" mod download github.com/aerospike/aerospike-client-go/v8
