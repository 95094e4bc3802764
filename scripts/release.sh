#!/usr/bin/env bash
# Builds the release of this commit into bin/packages, and tests it. It neither tags nor publishes.
# See docs/internals/releasing.md.
#
#   release.sh             run the stages whose inputs have changed since they last passed
#   release.sh STAGE...    the same for these stages and the build
#   release.sh --check     only say whether the tree is ready
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/versions.sh
source scripts/release/inputs.sh

read -ra stages <<<"build ci $(scripts/test-full.sh --list) package docker machines kubernetes arm64 chaos source"
# No other stage runs beside these.
alone=(build failover fixtures)

# Each stage has a log here. One that passes leaves STAGE.passed, with the hash of its inputs, its duration and the
# commit. One that fails leaves an empty STAGE.cause instead.
state=.build/release

is_clean() { [[ -z $(git status --porcelain) ]]; }

has_passed() { [[ -f $state/$1.passed && $(head -n 1 "$state/$1.passed") == "$(inputs "$1")" ]]; }

# require_cause STAGE fails if the stage has failed, and nobody has written down why. It keeps the cause for the summary.
require_cause() {
  local file=$state/$1.cause
  [[ -e $file ]] || return 0
  grep -q '[^[:space:]]' "$file" || fail "the stage $1 has failed before; see $state/$1.log, and write the cause into $file"
  echo "  $1: $(<"$file")" >>"$causes"
  rm "$file"
}

# wait_for_turn STAGE takes the locks that let several terminals work on one release. They end with the subshell.
wait_for_turn() {
  local kind=--shared
  [[ " ${alone[*]} " != *" $1 "* ]] || kind=--exclusive
  exec 8>"$state/$1.lock" 9>"$state/lock"
  flock --nonblock 8 || { echo "== $1: waiting for another run of it" && flock 8; }
  has_passed "$1" && return
  flock --nonblock $kind 9 || { echo "== $1: waiting for other stages" && flock $kind 9; }
}

# run_stage STAGE runs a stage and stamps it, unless it has passed.
run_stage() (
  stage=$1
  log=$state/$stage.log
  wait_for_turn "$stage"
  has_passed "$stage" && return
  [[ $stage != build ]] || scripts/release/check-updates.sh
  require_cause "$stage"
  echo "== $stage: running; the log is $log"
  SECONDS=0
  # A process that the stage leaves behind must not inherit the locks.
  if ! scripts/release/stages.sh "$stage" </dev/null >"$log" 2>&1 8>&- 9>&-; then
    tail -n 40 "$log"
    touch "$state/$stage.cause"
    fail "the stage $stage has failed; see $log. Once its cause is in $state/$stage.cause, the same command continues there."
  fi
  if ! is_clean || [[ $(git rev-parse HEAD) != "$commit" ]] || { [[ $stage != build ]] && ! has_passed build; }; then
    fail "the tree or the program has changed during the stage $stage, so its result does not count"
  fi
  printf '%s\npassed %6d s on %s\n' "$(inputs "$stage")" $SECONDS "${commit:0:12}" >"$state/$stage.passed"
)

summary() {
  local stage result
  printf '\nArion %s, commit %s\n' "$version" "${commit:0:12}"
  if has_passed build; then sha256sum bin/static/arion; fi
  for stage in "${stages[@]}"; do
    result='to do'
    if [[ -e $state/$stage.cause ]]; then result='to do; failed'; fi
    if has_passed "$stage"; then result=$(tail -n 1 "$state/$stage.passed"); fi
    printf '  %-10s %s\n' "$stage" "$result"
  done
  if [[ -f $causes ]]; then printf 'Stages that failed and were repeated:\n%s\n' "$(<"$causes")"; fi
}

if [[ $* != --check ]]; then
  for stage; do
    [[ " ${stages[*]} " == *" $stage "* ]] || fail "'$stage' is neither --check nor one of the stages: ${stages[*]}"
  done
fi
version=$(scripts/release/version.sh)
commit=$(git rev-parse HEAD)
causes=$state/causes-$version.txt
notes=$(awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md)
is_clean || fail 'the tree has changes: commit them'
[[ -z $(git tag --list "v$version") ]] || fail "v$version exists: raise Release in internal/version/version.go"
[[ -n $notes ]] || fail "CHANGELOG.md has no section '## $version': write it"
[[ -z ${ROCKSDB:-} ]] || fail 'a release has the RocksDB of scripts/versions.sh: unset ROCKSDB'
[[ ! " ${GOFLAGS:-}" =~ \ --?(test\.)?(short|run|skip) ]] || fail 'GOFLAGS would leave out tests: unset it'
for name in "${!CHAOS_@}" "${!SIM_@}" ${PACKAGES:+PACKAGES}; do fail "a release runs every stage in full: unset $name"; done
echo "$version can be released from $(git rev-parse --short HEAD)"
[[ $* != --check ]] || exit 0

mkdir -p "$state"
(($#)) || set -- "${stages[@]}"
trap summary EXIT
for stage in build "$@"; do run_stage "$stage"; done
trap - EXIT

summary | tee "$state/summary.txt"
! grep -qE '^  [a-z0-9]+ +to do' "$state/summary.txt" || exit 0
(cd bin/packages && sha256sum --check --quiet SHA256SUMS) || fail "bin/packages has changed: remove $state/build.passed, and start again"
printf 'Arion %s\n%s\n' "$version" "$notes" >bin/packages/NOTES.md
echo "To release: git tag --cleanup=verbatim -s v$version -F bin/packages/NOTES.md, push the tag, and publish bin/packages."
