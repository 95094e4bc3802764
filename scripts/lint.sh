#!/usr/bin/env bash
# Runs the linters on the code added since the first release: golangci-lint on new Go lines, ruff on new
# Python files, and mypy on new Python files other than tests. ESLint checks the JavaScript files added since 1.3.0.
#
#   lint.sh [COMMIT]      with a commit, lint only the Go packages that have changed since then
set -euo pipefail
cd "$(dirname "$0")/.."

released=0b606ae2
git cat-file -e "$released^{commit}" 2>/dev/null || {
  echo "error: the linters need commit $released to tell new code from old: run git fetch --unshallow, or work in a clone" >&2
  exit 1
}

# Raise git's rename limit. Otherwise git skips rename detection, and old files that were moved count as new.
n=${GIT_CONFIG_COUNT:-0}
export GIT_CONFIG_COUNT=$((n + 1)) "GIT_CONFIG_KEY_$n=diff.renameLimit" "GIT_CONFIG_VALUE_$n=20000"

# since FILTER PATTERN [COMMIT] lists the untracked files that match PATTERN, and the matching files that
# have changed since COMMIT (default: the first release) according to git's --diff-filter=FILTER.
since() {
  git diff --name-only --diff-filter="$1" "${3:-$released}" -- "$2"
  git ls-files --others --exclude-standard -- "$2"
}

# density COMMIT [FLAG] runs test/lint/density on the lines added since a commit. Each rule applies from the
# release that preceded its introduction.
density() {
  git diff --unified=0 --no-ext-diff --dst-prefix=b/ --find-renames "$1" -- '*.go' | go run -trimpath ./test/lint/density "${@:2}"
}
density 292bae56 --parentheses=false
density e1ef9cf4

# Lint only the packages that have new lines. Packages in the go.work workspace are linted in a single run,
# so that their dependencies are loaded once. Other modules are linted from their own root.
declare -A packages=()
while read -r dir; do
  module=$dir
  until [[ -e $module/go.mod ]]; do module=$(dirname "$module"); done
  if grep -qxF "	./$module" go.work; then module=.; fi
  packages[$module]+=" ./$(realpath --relative-to="$module" "$dir")"
done < <(since AMR '*.go' "${1:-}" | grep -v /testdata/ | xargs -r dirname | sort -u)
root=$PWD
# Cached findings contain absolute paths. With a cache shared between checkouts, the linter stops recognising generated
# files once another checkout has been deleted.
export GOLANGCI_LINT_CACHE=${GOLANGCI_LINT_CACHE:-$root/.build/golangci-lint}
for module in "${!packages[@]}"; do
  read -ra dirs <<<"${packages[$module]}"
  if [[ $module == . ]]; then workspace=$root/go.work; else workspace=off; fi
  # Use -trimpath, as make build does, to reuse its build cache. Use the oldest Go, because the linter does
  # not support newer ones.
  (cd "$module" && GOWORK=$workspace GOFLAGS="${GOFLAGS:-} -trimpath" "$root/scripts/with-go.sh" oldest "$root/scripts/tool.sh" golangci-lint run --config "$root/.golangci.yml" --new-from-rev "$released" "${dirs[@]}")
done

mapfile -t python < <(since A '*.py')
# The FastAPI example needs its libraries, so TestPythonWithCurrentTools runs mypy on it.
mapfile -t source < <(since A '*.py' | grep -Ev '(^|/)(tests/|test_[^/]*$|fastapi_orders.py$)')
if ((${#python[@]})); then scripts/tool.sh ruff check --no-cache --select E,F,W,I,B,UP --line-length 160 "${python[@]}"; fi
if ((${#source[@]})); then scripts/tool.sh mypy --strict --follow-imports=silent --allow-untyped-calls --cache-dir=.build/mypy "${source[@]}"; fi

mapfile -t javascript < <(since A '*.js' 7b290270; since A '*.mjs' 7b290270)
if ((${#javascript[@]})); then scripts/tool.sh eslint --max-warnings 0 "${javascript[@]}"; fi
