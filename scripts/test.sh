#!/usr/bin/env bash
# Runs Go tests for the Makefile. The flags and packages go to go test.
#
#   test.sh first|deep|drivers|quick [FLAG]...    make test, test-race, test-drivers and test-quick
#   test.sh spared [FLAG]...                      make test-spared, without cached results
#   test.sh short [FLAG]... PACKAGE...            make check
#   test.sh uncached NAME PACKAGE [FLAG]...       one package, with its output and without cached results
#   test.sh program NAME PACKAGE [FLAG]...        the same for tests that start $ARION_BIN, by default a new build
#
#   SKIPS=ci|release    fail if a test skips that test/skips/allowed.txt does not list for this kind of run
#   LINK=static         link the tests as the program in the packages is linked, with its RocksDB and Lua
set -euo pipefail
cd "$(dirname "$0")/.."

# These take long, and much of that is waiting. They start first, so that other packages run
# beside them; at the end of the list they would leave the processors idle.
waiting=(./test/chaos ./test/split ./test/released ./test/system ./test/docs ./test/wire ./test/oxia)

# Password hashes are slow by design, and touch only their own memory. Instrumented, each login takes seconds.
uninstrumented=(-gcflags=golang.org/x/crypto/argon2=-race=false -gcflags=golang.org/x/crypto/blowfish=-race=false)

# The tests spend less on garbage collection when their heaps may grow further.
export GOGC=${GOGC:-300}
# The compiler and the linker end within seconds, so they collect no garbage below a limit. Their output is the same.
tools='-toolexec=env GOGC=off GOMEMLIMIT=1GiB'

# A test that looks up a program depends on PATH for Go's cache. So directories that are repeated or missing
# are left out, whichever make has added them.
PATH=$(tr : '\n' <<<"$PATH" | awk '!seen[$0]++' | while read -r dir; do [[ ! -d $dir ]] || echo "$dir"; done | paste -sd : -)

# What `quick` leaves out: whole clusters, RocksDB, and tests that wait for real sockets. With -short, the
# other packages skip their longest generated tests.
slow='/arion/(test/|cmd/|client/admin/clustercopy$|meta$|replica/(engine/rocks|gate|host|read|shard)$|internal/(raft|gossip|rpc)$|front/(aerospike|httpapi|oxia|pegasus|redis)$|shell(/command)?$)'

linker="-ldflags=$(scripts/link-flags.sh --test)"
# A test of internal/invariant then makes sure that those flags have turned the checks on.
export ARION_INVARIANTS=expected

# The events of the last runs, and the times of their steps, for scripts/test-times.py.
events=.build/test/events

format=pkgname

# run NAME FLAG... With -trimpath all checkouts share their builds and results, also with make build.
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

# What the tests' child processes read: scripts, charts, and the clients and small programs that they compile.
read_by_children=(scripts deploy client clients idl/code 'test/*.cc' 'test/*.py' ':!scripts/bench*' ':!test/clients' ':!*.md' ':!*_test.go')

# build_program builds the program for the tests that start it, and prints its path. Go's test cache
# sees neither its sources nor the scripts and charts that child processes read, but it sees ARION_BIN.
# So the path holds a hash of their contents, modes and names, and the program has no stamp of its commit.
build_program() {
  local built=.build/test/unstamped/arion files hash dir
  go build -trimpath -buildvcs=false "$linker" -o "$built" ./cmd/arion || return
  files=$({ git ls-files -co --exclude-standard -- "${read_by_children[@]}" && echo "$built"; } |
    while read -r file; do [[ ! -f $file ]] || echo "$file"; done) || return
  hash=$({ git hash-object --stdin-paths <<<"$files" && tr '\n' '\0' <<<"$files" | xargs -0 ls -ld | cut -c4 && echo "$files"; } | git hash-object --stdin) || return
  rm -rf .build/test/program-*
  dir=$PWD/.build/test/program-$hash
  # The cache also compares the time of a file that a test looks at.
  mkdir "$dir" && cp "$built" "$dir" && touch -t 200001010000 "$dir/arion" && echo "$dir/arion"
}

plan() { go run -trimpath ./test/plan "$1"; }

# run_tier LIST FLAG... tests the packages of a list of test/plan.
run_tier() {
  local packages filter
  echo 'Building the program with the checks of its invariants.'
  ARION_BIN=$(build_program)
  export ARION_BIN
  packages=$(plan "$1")
  packages=$({ printf '%s\n' "${waiting[@]}" | grep -xF "$packages"; echo "$packages"; } | awk '!seen[$0]++')
  filter=$(plan "$1-filter")
  echo "Testing $(grep -c . <<<"$packages") packages. Each prints a line when it is done."
  # shellcheck disable=SC2086 # one word for each package
  run "$1" "$filter" "${@:2}" $packages
}

# run_tier_with_detector LIST FLAG...
run_tier_with_detector() {
  # Without this, each test program would sleep for a second before it exits.
  export GORACE=atexit_sleep_ms=0
  run_tier "$1" -race "${uninstrumented[@]}" "${@:2}"
}

mode=${1:-}
shift || true
case $mode in
  first) run_tier first "$@" ;;
  deep) run_tier_with_detector race "$@" ;;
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
    echo "usage: test.sh first|deep|drivers|spared|quick|short|uncached|program [ARGUMENT]..." >&2
    exit 2
    ;;
esac
