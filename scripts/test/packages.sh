# shellcheck shell=bash
# Divides the packages into groups, for scripts/test.sh. The group `units` has every package that no other group names,
# so a new package cannot be left out.
#
#   make test            the short tests of units, faults, fixtures and manual
#   make test-cluster    the short tests of scenarios
#   make test-full       all tests; each group is the part with the same name

# The directories below test that belong to each group.
declare -A groups=(
  [console]='console'
  [faults]='chaos'
  [fixtures]='released'
  [manual]='docs'
  [scenarios]='system duplicate sim split backup trust addresses cluster compat embedded gate observe'
  [tools]='apply bench deploy helm image lint'
)

# changed_packages COMMIT lists the nearest package above each file that differs from the commit, or is untracked.
# The root package keeps the list from being empty.
changed_packages() {
  local dir
  { git diff --name-only --no-renames "$1" && git ls-files --others --exclude-standard; } |
    sed 's|/testdata/.*|/testdata|; \|^test/clients/|d' | xargs -r dirname | while read -r dir; do
    until [[ $dir == . ]] || compgen -G "$dir/*.go" >/dev/null; do dir=$(dirname "$dir"); done
    echo "./$dir"
  done | cat - <(echo .) | sort -u | grep -xF -f <(go list -f '{{.Dir}}' work | sed "s|^$PWD|.|")
}

# expand_group WORD prints the packages of a group or of changed:COMMIT, one per line. It prints any other word as it is.
expand_group() {
  local dirs
  if [[ $1 == units ]]; then
    dirs=${groups[*]}
    # In reverse order, the slowest packages start first, and do not leave a processor idle at the end.
    go list work | grep -vE "/arion/test/(${dirs// /|})(/|$)" | sort -r
  elif [[ $1 == changed:* ]]; then
    changed_packages "${1#changed:}"
  elif [[ -n $1 && -n ${groups[$1]:-} ]]; then
    # shellcheck disable=SC2086 # one word for each directory
    printf './test/%s/...\n' ${groups[$1]}
  else
    printf '%s\n' "$1"
  fi
}

# random_test_packages lists the packages whose tests depend on ARION_SEED, apart from the fault tests.
random_test_packages() {
  git grep -lE 'seed\.(Rand|Sample)\(|enginetest\.Metamorphic\(' -- '*_test.go' ':!test/chaos' | sed 's|^|./|; s|/[^/]*$||' | sort -u
}
