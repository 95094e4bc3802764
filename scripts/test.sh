#!/usr/bin/env bash
# Runs Go tests for the Makefile. The flags and packages are passed to go test.
#
#   test.sh first|deep|drivers|quick [FLAG]...    make test, test-race, test-drivers and test-quick
#   test.sh skipped [FLAG]...                     make test-skipped
#   test.sh compile-first|compile-deep            only fill the build cache for first or deep
#   test.sh spared [FLAG]...                      make test-spared, without cached results
#   test.sh short [FLAG]... PACKAGE...            make check
#   test.sh uncached NAME PACKAGE [FLAG]...       one package, with verbose output and without cached results
#   test.sh program NAME PACKAGE [FLAG]...        the same for tests that start $ARION_BIN, by default a new build
#
#   SKIPS=ci|release    fail on skipped tests that test/skips/allowed.txt does not list for this kind of run
#   LINK=static         link the tests like the release binary, with the same RocksDB and Lua
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/test-env.sh

# These packages are slow and spend much of their time waiting. They start first so that other packages run
# alongside them; if they ran last, the processors would be idle.
waiting=(./test/chaos ./test/split ./test/released ./test/system ./test/docs ./test/wire ./test/oxia)

# Exclude the password hashes from race detection. They are slow by design and use only their own memory, and
# with instrumentation each login takes seconds.
uninstrumented=(-gcflags=golang.org/x/crypto/argon2=-race=false -gcflags=golang.org/x/crypto/blowfish=-race=false)

# A larger heap reduces the time that tests spend on garbage collection.
export GOGC=${GOGC:-300}
tools="-toolexec='$PWD/scripts/test-tool.sh'"

# Go's test cache is keyed on PATH for tests that look up a program. Remove duplicate and missing
# directories, so that PATH is the same however make was invoked.
PATH=$(tr : '\n' <<<"$PATH" | awk '!seen[$0]++' | while read -r dir; do [[ ! -d $dir ]] || echo "$dir"; done | paste -sd : -)

# The packages that `quick` skips: those that use whole clusters or RocksDB, or wait on real sockets. With
# -short, the other packages skip their longest generated tests.
slow='/arion/(test/|cmd/|client/admin/clustercopy$|meta$|replica/(engine/rocks|gate|host|read|shard)$|internal/(raft|gossip|rpc)$|front/(aerospike|httpapi|oxia|pegasus|redis)$|shell(/command)?$)'

linker="-ldflags=$(scripts/link-flags.sh --test)"
# This makes a test in internal/invariant verify that the linker flags have enabled the invariant checks.
export ARION_INVARIANTS=expected

# The test events and build timings of the last runs are stored here for scripts/test-times.py.
events=.build/test/events

format=pkgname

# run NAME FLAG... runs go test. With -trimpath, all checkouts and make build share cached builds and
# results.
run() {
  local status=0
  mkdir -p "$events"
  scripts/tool.sh gotestsum --format "$format" --format-hide-empty-pkg --format-icons text --hide-summary skipped \
    --jsonfile "$events/$1" -- -debug-actiongraph="$events/$1.actions" -vet=off -trimpath "$tools" "$linker" "${@:2}" || status=$?
  go run -trimpath ./test/skips -check "${SKIPS:-}" "$events/$1" || status=$?
  return $status
}

# run_uncached NAME PACKAGE FLAG...
run_uncached() {
  local flags=(-count=1)
  format=standard-verbose
  if [[ ${LINK:-} == static ]]; then
    source scripts/static-env.sh
    linker="-ldflags=$static_ldflags $(scripts/link-flags.sh --invariants)"
    flags+=(-tags "$static_tags")
  fi
  run "$1" "${flags[@]}" "${@:2}"
}

# read_by_children lists the files that the tests' child processes read: scripts, charts, and the clients and small
# programs that they compile. It does not ask git, because a source archive has no repository.
read_by_children() {
  {
    find scripts deploy client clients -type f
    find test -type f \( -name '*.cc' -o -name '*.py' \) ! -path 'test/clients/*'
  } | grep -Ev '(\.md|_test\.go|\.(o|so|a|pc|pyc))$' | LC_ALL=C sort
}

# build_program builds the arion binary for the tests that start it, and prints its path. Go's test cache
# does not track the binary's sources or the files that child processes read, but it does track ARION_BIN.
# The path therefore includes a hash of those files' contents, modes and names. The binary is built without a
# commit stamp, so that unrelated commits do not change the hash.
build_program() {
  local built=.build/test/unstamped/arion files hash dir
  go build -trimpath -buildvcs=false "$linker" -o "$built" ./cmd/arion || return
  mapfile -t files < <(read_by_children)
  hash=$({ sha256sum "$built" "${files[@]}" && stat -c %A "${files[@]}" | cut -c4; } | sha256sum) || return
  dir=$PWD/.build/test/program-${hash:0:40}
  # Another run in this checkout may be using the same program, so only other versions are removed.
  find .build/test -maxdepth 1 -name 'program-*' ! -name "${dir##*/}" -exec rm -rf {} + || return
  if [[ ! -e $dir/arion ]]; then
    # Use a fixed modification time, because the test cache also compares the times of the files that a test
    # accesses.
    mkdir -p "$dir" && cp "$built" "$dir/$$" && touch -t 200001010000 "$dir/$$" && mv "$dir/$$" "$dir/arion" || return
  fi
  echo "$dir/arion"
}

plan() { go run -trimpath ./test/plan "$1"; }

# run_tier LIST FLAG... tests the packages in one of the lists that test/plan prints.
run_tier() {
  local packages filter
  echo 'Building the program with invariant checks enabled.'
  ARION_BIN=$(build_program)
  export ARION_BIN
  packages=$(plan "$1")
  packages=$({ printf '%s\n' "${waiting[@]}" | grep -xF "$packages"; echo "$packages"; } | awk '!seen[$0]++')
  filter=$(plan "$1-filter")
  echo "Testing $(grep -c . <<<"$packages") packages. Each prints a line when it is done."
  # shellcheck disable=SC2086 # one word for each package
  ARION_TIER=$1 run "$1" "$filter" "${@:2}" $packages
}

# run_tier_with_detector LIST FLAG...
run_tier_with_detector() {
  # Otherwise the race detector makes each test binary sleep for a second before it exits.
  export GORACE=atexit_sleep_ms=0
  run_tier "$1" -race "${uninstrumented[@]}" "${@:2}"
}

# compile LIST FLAG... fills the build cache for run_tier, and links and runs nothing. The compiler flags must be the
# same as there.
compile() {
  local packages
  packages=$(plan "$1")
  # shellcheck disable=SC2086 # one word for each package
  go list -export -test -trimpath "$tools" "${@:2}" $packages >/dev/null
}

# run_skipped FLAG... runs the tests that the last make test skipped for lack of root or of a disk.
run_skipped() {
  local selection arguments
  selection=$(go run -trimpath ./test/skips -rerun "$events/first")
  [[ -n $selection ]] || { echo 'No test was skipped for lack of root or of a disk.' && return; }
  mapfile -t arguments <<<"$selection"
  ARION_BIN=$(build_program)
  export ARION_BIN
  format=testname
  ARION_TIER=first run skipped -count=1 "$@" "${arguments[@]}"
}

mode=${1:-}
shift || true
case $mode in
  first) run_tier first "$@" ;;
  deep) run_tier_with_detector race "$@" ;;
  skipped) run_skipped "$@" ;;
  compile-first) compile first ;;
  compile-deep) compile race -race "${uninstrumented[@]}" ;;
  spared) run_tier_with_detector spared -count=1 "$@" ;;
  drivers) run_tier drivers "$@" ;;
  quick)
    # shellcheck disable=SC2046 # one word for each package
    run quick "$@" -short $(go list work | grep -vE "$slow")
    ;;
  short) run short -short "$@" ;;
  uncached) run_uncached "$@" ;;
  program)
    ARION_BIN=${ARION_BIN:-$(build_program)}
    ARION_BIN=$(realpath "$ARION_BIN")
    export ARION_BIN
    echo "Testing $ARION_BIN: $("$ARION_BIN" version)"
    run_uncached "$@"
    ;;
  *)
    echo "usage: test.sh first|skipped|deep|compile-first|compile-deep|drivers|spared|quick|short|uncached|program [ARGUMENT]..." >&2
    exit 2
    ;;
esac
