#!/usr/bin/env bash
# Checks the formatting, the modules, the version, the workflows and the import rules, and runs the linters and type
# checkers on new code: golangci-lint on Go, ruff and mypy on Python, and ESLint on JavaScript.
#
#   lint.sh [--format] [COMMIT]    lint the Go packages that have changed since COMMIT, by default the last release;
#                                  --format first formats the code instead of only checking it
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/versions.sh
root=$PWD

format=
if [[ ${1:-} == --format ]]; then format=yes && shift; fi
base=${1:-$last_release}

# Lines that are older than this commit, the first release, are not linted.
first_release=0b606ae2
git cat-file -e "$first_release^{commit}" 2>/dev/null ||
  fail "the linters need commit $first_release to tell new code from old: run git fetch --unshallow, or work in a clone"

# Raise git's rename limit. Otherwise git skips rename detection, and old files that were moved count as new.
n=${GIT_CONFIG_COUNT:-0}
export GIT_CONFIG_COUNT=$((n + 1)) "GIT_CONFIG_KEY_$n=diff.renameLimit" "GIT_CONFIG_VALUE_$n=20000"

# since COMMIT FILTER PATTERN lists the untracked files that match PATTERN, and the matching files that have changed
# since COMMIT according to git's --diff-filter=FILTER.
since() {
  git diff --name-only --diff-filter="$2" "$1" -- "$3"
  git ls-files --others --exclude-standard -- "$3"
}

# check_format applies gofmt to all files. golines also wraps the long lines of the files that were added after commit
# 292bae56.
check_format() {
  local new unformatted
  mapfile -t new < <(since 292bae56 A '*.go' | grep -v /testdata/)
  local wrap=(scripts/setup/tool.sh golangci-lint fmt --config scripts/lint/wrap.yml "${new[@]}")
  if [[ -n $format ]]; then
    since "$base" AMR '*.go' | xargs -r gofmt -l -w
    "${wrap[@]}"
  else
    unformatted=$(git ls-files -co --exclude-standard '*.go' | xargs gofmt -l)
    [[ -z $unformatted ]] || fail "run make check to format these files: $unformatted"
    "${wrap[@]}" --diff || fail 'run make check to wrap these lines'
  fi
}

# lint_go lints the changed packages. Those of the go.work workspace are linted in a single run, so that their
# dependencies are loaded once. Other modules are linted from their own root.
lint_go() (
  declare -A packages=()
  while read -r dir; do
    module=$dir
    until [[ -e $module/go.mod ]]; do module=$(dirname "$module"); done
    if grep -qxF "	./$module" go.work; then module=.; fi
    packages[$module]+=" ./$(realpath --relative-to="$module" "$dir")"
  done < <(since "$base" AMR '*.go' | grep -v /testdata/ | xargs -r dirname | sort -u)

  use_go oldest # the linter does not support newer ones
  # Cached findings contain absolute paths. With a cache shared between checkouts, the linter stops recognising
  # generated files once another checkout has been deleted.
  export GOLANGCI_LINT_CACHE=${GOLANGCI_LINT_CACHE:-$root/.build/golangci-lint}
  export GOFLAGS="${GOFLAGS:-} -trimpath" # as in make build, to reuse its build cache
  for module in "${!packages[@]}"; do
    cd "$root/$module"
    if [[ $module == . ]]; then export GOWORK=$root/go.work; else export GOWORK=off; fi
    # shellcheck disable=SC2086 # one word for each package
    "$root/scripts/setup/tool.sh" golangci-lint run --config "$root/.golangci.yml" --new-from-rev $first_release ${packages[$module]}
  done
)

check_format
scripts/release/version.sh >/dev/null
scripts/setup/tool.sh actionlint -shellcheck= -pyflakes=
scripts/lint/tidy.sh -diff
scripts/test.sh ./test/lint
if [[ -z $format ]]; then
  # The tests that only make test-full runs must still compile.
  go list -export -test -trimpath "-toolexec='$root/scripts/test/toolexec.sh'" work >/dev/null
fi
lint_go

mapfile -t python < <(since $first_release A '*.py')
# The FastAPI example needs its libraries, so TestPythonWithCurrentTools runs mypy on it.
mapfile -t source < <(since $first_release A '*.py' | grep -Ev '(^|/)(tests/|test_[^/]*$|fastapi_orders.py$)')
scripts/setup/tool.sh ruff check --no-cache --select E,F,W,I,B,UP --line-length 160 "${python[@]}"
scripts/setup/tool.sh mypy --strict --follow-imports=silent --allow-untyped-calls --cache-dir=.build/mypy "${source[@]}"

# ESLint applies to the files that were added after release 1.3.0.
mapfile -t javascript < <(since 7b290270 A '*.js'; since 7b290270 A '*.mjs')
scripts/setup/tool.sh eslint --max-warnings 0 "${javascript[@]}"
