#!/usr/bin/env bash
# Runs Go tests for the Makefile. The flags and packages are passed to go test.
#
#   test.sh first|deep|drivers|quick [FLAG]...    make test, test-race, test-drivers and test-quick
#   test.sh compile-deep                          make compile-race
#   test.sh spared [FLAG]...                      make test-spared, without cached results
#   test.sh short [FLAG]... PACKAGE...            make check
#   test.sh uncached NAME PACKAGE [FLAG]...       one package, with verbose output and without cached results
#   test.sh program NAME PACKAGE [FLAG]...        the same for tests that start $ARION_BIN, by default a new build
#
#   SKIPS=ci|release    fail on skipped tests that test/skips/allowed.txt does not list for this kind of run
#   LINK=static         link the tests like the release binary, with the same RocksDB and Lua
set -euo pipefail
cd "$(dirname "$0")/.."

# These packages are slow and spend much of their time waiting. They start first so that other packages run
# alongside them; if they ran last, the processors would be idle.
waiting=(./test/chaos ./test/split ./test/released ./test/system ./test/docs ./test/wire ./test/oxia)

# Exclude the password hashes from race detection. They are slow by design and use only their own memory, and
# with instrumentation each login takes seconds.
uninstrumented=(-gcflags=golang.org/x/crypto/argon2=-race=false -gcflags=golang.org/x/crypto/blowfish=-race=false)

# A larger heap reduces the time that tests spend on garbage collection.
export GOGC=${GOGC:-300}
# The compiler and linker run for only seconds, so disable their garbage collection below a memory limit.
# This does not affect their output.
tools='-toolexec=env GOGC=off GOMEMLIMIT=1GiB'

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

# The files that the tests' child processes read: scripts, charts, and the clients and small programs that
# they compile.
read_by_children=(scripts deploy client clients idl/code 'test/*.cc' 'test/*.py' ':!scripts/bench*' ':!test/clients' ':!*.md' ':!*_test.go')

# build_program builds the arion binary for the tests that start it, and prints its path. Go's test cache
# does not track the binary's sources or the files that child processes read, but it does track ARION_BIN.
# The path therefore includes a hash of those files' contents, modes and names. The binary is built without a
# commit stamp, so that unrelated commits do not change the hash.
build_program() {
  local built=.build/test/unstamped/arion files hash dir
  go build -trimpath -buildvcs=false "$linker" -o "$built" ./cmd/arion || return
  files=$({ git ls-files -co --exclude-standard -- "${read_by_children[@]}" && echo "$built"; } |
    while read -r file; do [[ ! -f $file ]] || echo "$file"; done) || return
  hash=$({ git hash-object --stdin-paths <<<"$files" && tr '\n' '\0' <<<"$files" | xargs -0 ls -ld | cut -c4 && echo "$files"; } | git hash-object --stdin) || return
  rm -rf .build/test/program-*
  dir=$PWD/.build/test/program-$hash
  # Use a fixed modification time, because the test cache also compares the times of the files that a test
  # accesses.
  mkdir "$dir" && cp "$built" "$dir" && touch -t 200001010000 "$dir/arion" && echo "$dir/arion"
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

# compile_with_detector LIST fills the build cache for run_tier_with_detector, and links and runs nothing. Its
# compiler flags must be the same as there.
compile_with_detector() {
  local packages
  packages=$(plan "$1")
  # shellcheck disable=SC2086 # one word for each package
  go list -export -test -trimpath "$tools" -race "${uninstrumented[@]}" $packages >/dev/null
}

mode=${1:-}
shift || true
case $mode in
  first) run_tier first "$@" ;;
  deep) run_tier_with_detector race "$@" ;;
  compile-deep) compile_with_detector race ;;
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
    echo "usage: test.sh first|deep|compile-deep|drivers|spared|quick|short|uncached|program [ARGUMENT]..." >&2
    exit 2
    ;;
esac
