#!/usr/bin/env bash
# Makes the wheel of clients/python-ikv in a directory, with the program and the C library.
#
#   wheel.sh [--built] [DIRECTORY]              --built takes bin/static/arion as it is
#   wheel.sh --for-tests PROGRAM [DIRECTORY]    takes any build, uncompressed and without the licence notices
set -euo pipefail
cd "$(dirname "$0")/.."
program=bin/static/arion for_tests='' compression=deflated
case ${1:-} in
  --built) shift ;;
  --for-tests) program=$2 for_tests=yes compression=stored && shift 2 ;;
  *) scripts/build-static.sh ;;
esac
out=$(realpath -m "${1:-bin/packages}")

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
scripts/bootstrap.sh python3 python3-setuptools python3-wheel
make -s -C clients/c libarion_embedded.so
cp -r clients/python-ikv/. "$stage"
[[ -n $for_tests ]] || scripts/release/notices.sh "$program" "$stage"
mkdir "$stage/ikvpy/lib"
install -m 755 -s "$program" "$stage/ikvpy/lib/arion"
install -m 755 clients/c/libarion_embedded.so "$stage/ikvpy/lib/"
cd "$stage"
# The wheel is for any Python 3 of this kind of machine.
/usr/bin/python3 setup.py -q bdist_wheel --python-tag py3 --plat-name "linux_$(uname -m)" --compression $compression --dist-dir "$out"
ls "$out"/*.whl
