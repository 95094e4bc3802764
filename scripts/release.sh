#!/usr/bin/env bash
# Builds the release of this commit into bin/packages, and tests that program. It neither tags nor publishes.
# See docs/internals/releasing.md.
#
#   release.sh             run the stages that have not passed yet
#   release.sh STAGE...    the same for these stages and the build
#   release.sh --check     only say whether the tree is ready
set -euo pipefail
cd "$(dirname "$0")/.."

stages=(build failover upgrade stored migration engine clients published package docker machines kubernetes arm64 faults splits spared asan source ci)
# The arguments of make for each stage that tests the program.
declare -A targets=(
  [failover]='test-failover LINK=static'
  [upgrade]=test-upgrade
  [stored]=test-stored
  [migration]=test-migration
  [engine]=test-engine
  [clients]=test-clients
  [published]='test-published NEWEST=1 FULL=1 WHEELS=bin/packages'
  [package]=test-deb
  [docker]=test-docker
  [machines]=test-machines
  [kubernetes]=test-kubernetes
  [arm64]=test-arm64
  [faults]='chaos-faults LINK=static'
  [splits]='chaos-splits LINK=static'
  [spared]=test-spared
  [asan]=test-asan
  [source]='test-install INSTALL_TESTS=1'
)
# The variables that change what a stage tests. The summary shows those that were set.
declare -A variables=(
  [upgrade]=LAST_RELEASE
  [kubernetes]=LAST_RELEASE
  [faults]='ARION_SEED CHAOS_INCREMENTS CHAOS_RUN CHAOS_SHARD_MB CHAOS_TIME'
  [splits]='ARION_SEED CHAOS_RUN CHAOS_SPLITS'
)
# No other stage runs beside these.
alone=(build failover)

program=bin/static/arion
# Each stage has a log here, and a stamp once it has ended well: STAGE.passed, or STAGE.shortened. A stamp has the line of
# `subject`, and one for the summary. A stage that fails leaves an empty STAGE.cause instead.
state=.build/release

fail() {
  printf 'error: %s\n' "$1" >&2
  exit 1
}

is_clean() { [[ -z $(git status --porcelain) ]]; }

# subject prints what is being tested: the commit, and the checksums of the program and of the list of packages.
subject() { { git rev-parse HEAD && sha256sum "$program" bin/packages/SHA256SUMS 2>&1 || true; } | paste -sd ' '; }

# has_stamp NAME SUBJECT
has_stamp() { [[ -f $state/$1 && $(head -n 1 "$state/$1") == "$2" ]]; }

# has_passed STAGE SUBJECT
has_passed() { has_stamp "$1.passed" "$2"; }

# amount prints a number, or the seconds of a duration such as 1h30m. It prints 0 for anything else.
amount() {
  if [[ $1 =~ ^(([0-9]+)h)?(([0-9]+)m)?(([0-9]+)s?)?$ ]]; then
    echo $((10#0${BASH_REMATCH[2]} * 3600 + 10#0${BASH_REMATCH[4]} * 60 + 10#0${BASH_REMATCH[6]}))
  else
    echo 0
  fi
}

# shortens VARIABLE succeeds if its value may leave out some of what the default in the Makefile tests.
shortens() {
  local default
  default=$(sed -n "s/^$1 *?= //p" Makefile)
  case $1 in
    ARION_SEED) false ;;
    CHAOS_INCREMENTS | CHAOS_SHARD_MB | CHAOS_SPLITS | CHAOS_TIME) (($(amount "${!1}") < $(amount "$default"))) ;;
    *) [[ ${!1} != "$default" ]] ;;
  esac
}

# require_cause STAGE fails if the stage has failed, and nobody has written down why. It keeps the cause for the summary.
require_cause() {
  local file=$state/$1.cause
  [[ -e $file ]] || return 0
  grep -q '[^[:space:]]' "$file" || fail "the stage $1 has failed before; see $state/$1.log, and write the cause into $file"
  echo "  $1: $(<"$file")" >>"$causes"
  rm "$file"
}

ci_has_passed() { [[ -f .build/tested && $(<.build/tested) == "$(git rev-parse 'HEAD^{tree}')" ]]; }

# perform STAGE does the work of a stage.
perform() {
  case $1 in
    build) make release-files ;;
    ci) ci_has_passed || { .ci/run && ci_has_passed; } ;;
    *)
      # shellcheck disable=SC2086 # a list of words
      make ${targets[$1]} SKIPS=release ARION_BIN="$PWD/$program" ARION="$PWD/$program"
      ;;
  esac
}

# wait_for_turn STAGE takes the locks that let several terminals work on one release. They end with the subshell.
wait_for_turn() {
  local kind=--shared
  [[ " ${alone[*]} " != *" $1 "* ]] || kind=--exclusive
  exec 8>"$state/$1.lock" 9>"$state/lock"
  flock --nonblock 8 || { echo "== $1: waiting for another run of it" && flock 8; }
  has_passed "$1" "$(subject)" && return
  flock --nonblock $kind 9 || { echo "== $1: waiting for other stages" && flock $kind 9; }
}

# run_stage STAGE runs a stage and stamps it, unless it has passed.
run_stage() (
  stage=$1
  log=$state/$stage.log
  wait_for_turn "$stage"
  tested=$(subject)
  has_passed "$stage" "$tested" && return
  [[ $stage != build ]] || make --no-print-directory check-updates
  require_cause "$stage"
  rm -f "$state/$stage.shortened"
  echo "== $stage: running; the log is $log"
  SECONDS=0
  # A process that the stage leaves behind must not inherit the locks.
  if ! (perform "$stage") </dev/null >"$log" 2>&1 8>&- 9>&-; then
    tail -n 40 "$log"
    touch "$state/$stage.cause"
    fail "the stage $stage has failed; see $log. Once its cause is in $state/$stage.cause, the same command continues there."
  fi
  [[ $stage != build ]] || tested=$(subject)
  if ! is_clean || [[ $tested != "$commit "* || $tested != "$(subject)" ]]; then
    fail "the tree or the program has changed during the stage $stage, so its result does not count"
  fi
  result=$(printf '%6d s' $SECONDS)
  outcome=passed
  for name in ${variables[$stage]:-}; do
    [[ -v $name ]] || continue
    result+=" $name=${!name}"
    if shortens "$name"; then outcome=shortened; fi
  done
  printf '%s\n%s\n' "$tested" "$outcome $result" >"$state/$stage.$outcome"
)

summary() {
  local tested stage result
  tested=$(subject)
  printf '\nArion %s, commit %s\n' "$version" "${commit:0:12}"
  if has_passed build "$tested"; then sha256sum "$program"; fi
  for stage in "${stages[@]}"; do
    result='to do'
    if has_stamp "$stage.shortened" "$tested"; then result="to do; $(tail -n 1 "$state/$stage.shortened")"; fi
    if [[ -e $state/$stage.cause ]]; then result='to do; failed'; fi
    if has_passed "$stage" "$tested"; then result=$(tail -n 1 "$state/$stage.passed"); fi
    printf '  %-10s %s\n' "$stage" "$result"
  done
  if [[ -f $causes ]]; then printf 'Stages that failed and were repeated:\n%s\n' "$(<"$causes")"; fi
}

if [[ $* != --check ]]; then
  for stage; do
    [[ " ${stages[*]} " == *" $stage "* ]] || fail "'$stage' is neither --check nor one of the stages: ${stages[*]}"
  done
fi
version=$(scripts/version.sh)
commit=$(git rev-parse HEAD)
causes=$state/causes-$version.txt
notes=$(awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md)
is_clean || fail 'the tree has changes: commit them'
[[ -z $(git tag --list "v$version") ]] || fail "v$version exists: raise Release in internal/version/version.go"
[[ -n $notes ]] || fail "CHANGELOG.md has no section '## $version': write it"
[[ -z ${ROCKSDB:-} ]] || fail 'a release has the RocksDB of scripts/versions.sh: unset ROCKSDB'
[[ ! " ${GOFLAGS:-}" =~ \ --?(test\.)?(short|run|skip) ]] || fail 'GOFLAGS would leave out tests: unset it'
echo "$version can be released from $(git rev-parse --short HEAD)"
[[ $* != --check ]] || exit 0

mkdir -p "$state"
(($#)) || set -- "${stages[@]}"
trap summary EXIT
for stage in build "$@"; do run_stage "$stage"; done
trap - EXIT

summary | tee "$state/summary.txt"
tested=$(subject)
for stage in "${stages[@]}"; do has_passed "$stage" "$tested" || exit 0; done
(cd bin/packages && sha256sum --check --quiet SHA256SUMS) || fail "bin/packages has changed: remove $state, and start again"
printf 'Arion %s\n%s\n' "$version" "$notes" >bin/packages/NOTES.md
echo "To release: git tag --cleanup=verbatim -s v$version -F bin/packages/NOTES.md, push the tag, and publish bin/packages."
