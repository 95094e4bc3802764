#!/usr/bin/env bash
# Fails, and says what to change, if this checkout or this user's limits would make a build or the tests fail later.
# Removes the installed tools of a checkout that has been moved or copied.
#
#   preflight.sh [test]    with "test", also checks what the tests need
#
# This also runs under the bash 3.2 of macOS.
set -euo pipefail
cd "$(dirname "$0")/../.."

# A onebox of the tests keeps the files of about fifty replicas open, beside its connections.
min_open_files=4096

fail() {
  printf 'error: %s\n  %s\n' "$1" "$2" >&2
  exit 1
}

# The cgo flags of internal/lua contain this path, and Go accepts few special characters in them.
unsupported=$(LC_ALL=C tr -d 'A-Za-z0-9 +,./=_:$@%!~^\200-\377-' <<<"$(pwd -P)")
if [[ -n $unsupported ]]; then
  fail "Go cannot build with C libraries in $(pwd -P), because the path contains $unsupported" \
    'Rename or move the directory.'
fi

# The build creates bin and .build. They belong to root after a run with sudo.
for dir in bin .build .build/test .build/tools .build/servers; do
  [[ -e $dir ]] || dir=$(dirname "$dir")
  if [[ -e $dir && ! -w $dir ]]; then
    fail "cannot write to $(cd "$dir" && pwd)" "Work in your own copy, or run: sudo chown -R $EUID $(printf %q "$PWD")"
  fi
done

# The installed tools and servers contain absolute paths. The targets that need them install them again.
if [[ -e .build/location && $(<.build/location) != "$(pwd -P)" ]]; then
  echo "note: this checkout was in $(<.build/location), so its tools will be installed again" >&2
  rm -rf .build/servers .build/tools
fi
mkdir -p .build
pwd -P >.build/location

[[ ${1:-} == test ]] || exit 0

open_files=$(ulimit -Hn)
if [[ $open_files != unlimited ]] && ((open_files < min_open_files)); then
  fail "the tests need $min_open_files open files, but the hard limit is $open_files" \
    "Raise nofile in /etc/security/limits.conf and log in again, or start the container with --ulimit nofile=$min_open_files."
fi
