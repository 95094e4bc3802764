#!/usr/bin/env bash
# Makes the wheel of clients/python-ikv in a directory, with the program and the C library.
#
#   wheel.sh [--built] [DIRECTORY]    --built takes bin/static/arion as it is
set -euo pipefail
cd "$(dirname "$0")/.."
if [[ ${1:-} == --built ]]; then shift; else scripts/build-static.sh; fi
out=$(realpath -m "${1:-bin/packages}")

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
scripts/bootstrap.sh python3 python3-setuptools python3-wheel
make -s -C clients/c libarion_embedded.so
cp -r clients/python-ikv/. "$stage"
scripts/notices.sh bin/static/arion "$stage"
mkdir "$stage/ikvpy/lib"
install -m 755 -s bin/static/arion "$stage/ikvpy/lib/arion"
install -m 755 clients/c/libarion_embedded.so "$stage/ikvpy/lib/"
cd "$stage"
# The wheel is for any Python 3 of this kind of machine.
/usr/bin/python3 setup.py -q bdist_wheel --python-tag py3 --plat-name "linux_$(uname -m)" --dist-dir "$out"
ls "$out"/*.whl
