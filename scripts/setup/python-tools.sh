#!/usr/bin/env bash
# Prints the path of a Python environment for testing the Python client: the newest Python, with pinned
# libraries and type checkers. The first run installs it into .build/tools.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

version=3.15.1
requirements=$root/clients/python/tests/current/requirements.txt
dir=$root/.build/tools/python-$version

create() {
  if command -v micromamba >/dev/null; then
    micromamba create --yes --quiet --prefix "$dir" --channel conda-forge "python=$version" pip
  elif command -v "python${version%.*}" >/dev/null; then
    "python${version%.*}" -m venv "$dir"
  else
    echo "error: the tests need Python ${version%.*}; put python${version%.*} or micromamba into the PATH"
    return 1
  fi
}

if ! cmp --silent "$requirements" "$dir/installed"; then
  echo "installing Python $version and the packages of $requirements" >&2
  rm -rf "$dir"
  create >&2
  "$dir/bin/python" -m pip install --quiet --no-compile --only-binary :all: --requirement "$requirements" >&2
  cp "$requirements" "$dir/installed"
fi
echo "$dir/bin/python"
