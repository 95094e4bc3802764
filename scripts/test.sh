#!/usr/bin/env bash
# Runs the tests for `make test` (all) and `make test-quick` (quick).
#
#   test.sh all|quick [FLAG]...      the flags go to go test
set -euo pipefail
cd "$(dirname "$0")/.."

# These mostly wait for real servers. They start first, so that packages which only compute run
# beside them; at the end of the list they would leave the processors idle.
waiting=(./test/chaos ./test/split ./test/released)

# Neither the code nor the tests of these packages start a goroutine. The race detector would
# find nothing in them, and make them several times slower.
# It still watches their code in the cluster tests, where servers run it concurrently.
sequential=(./internal/raft/core ./kv/bins/txn ./meta/rebuild ./replica/apply ./replica/engine/lsm ./test/linear ./test/lint)

# These have tests that the tag `race` leaves out, so they run both ways.
both=(./internal/raft)

# Password hashes are slow by design, and touch only their own memory. Instrumented, each login takes seconds.
uninstrumented=(-gcflags=golang.org/x/crypto/argon2=-race=false -gcflags=golang.org/x/crypto/blowfish=-race=false)

# The linker and the tests spend less on garbage collection when their heaps may grow further.
export GOGC=${GOGC:-300}

# What `quick` leaves out: whole clusters, RocksDB, and tests that wait for real sockets. With -short, the
# other packages skip their longest generated tests.
slow='/arion/(test/|cmd/|client/admin/clustercopy$|meta$|replica/(engine/rocks|gate|host|read|shard)$|internal/(raft|gossip|rpc)$|front/(aerospike|httpapi|oxia|pegasus|redis)$|shell(/command)?$)'

run() { scripts/tool.sh gotestsum --format pkgname --format-hide-empty-pkg --format-icons text -- -vet=off "$@"; }

mode=${1:-}
shift || true
case $mode in
  all)
    status=0
    # -trimpath: as the tests build the program, so that its packages are compiled only once.
    run "$@" -trimpath "${sequential[@]}" "${both[@]}" || status=$?
    others=$(go list work | grep -vxF "$(go list "${waiting[@]}" "${sequential[@]}")")
    # Without atexit_sleep_ms, each test program would sleep for a second before it exits.
    # shellcheck disable=SC2086 # one word for each package
    GORACE=atexit_sleep_ms=0 run "$@" -race "${uninstrumented[@]}" "${waiting[@]}" $others || status=$?
    exit "$status"
    ;;
  quick)
    # shellcheck disable=SC2046 # one word for each package
    run "$@" -trimpath -short $(go list work | grep -vE "$slow")
    ;;
  *)
    echo "usage: test.sh all|quick [FLAG]..." >&2
    exit 2
    ;;
esac
