#!/usr/bin/env bash
# Runs all tests, short and long, in parts. Each part installs what it needs. The parts run one after the other, so that
# they do not starve each other's clusters, and a failure does not stop the later ones.
#
#   make test-full [PART="NAME..."]    all parts, or those that are named
#   test-full.sh --list                print the names of the parts
#
# Tests that mount file systems or make networks need root, and are skipped without it.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/versions.sh

parts=(units scenarios faults fixtures manual console tools race portable site published clients upgrade migration
  failover engine asan seeds)

# The long tests keep the processors busy, so fewer packages run at once than in the short ones.
long() { scripts/test.sh -p "$(scripts/setup/jobs.sh)" -timeout 60m "$@"; }

# strict runs $ARION_BIN if that is set, as it is in a release.
strict() { scripts/test.sh --strict -timeout 60m "$@"; }

# All tests of the product's packages and of its protocols.
part_units() {
  scripts/setup/unpack-servers.sh krb5-kdc krb5-admin-server
  long units
}

# All scenarios in whole clusters, including the simulation's fixed seeds.
part_scenarios() {
  scripts/setup/tool.sh --path minio >/dev/null || echo 'note: the test with a real S3 server cannot run'
  long scenarios
}

# Kills, pauses and partitions of real processes. `make chaos` runs their long form.
part_faults() {
  scripts/bootstrap.sh nftables
  long faults
}

# The stored data of every released format, and the commands of the last release's manual.
part_fixtures() {
  long fixtures -skip "$stored_data"
  strict fixtures -run "$stored_data"
}
stored_data='TestEveryFixture|TestSeparateServersConvert|TestCommandsOfTheLastRelease'

# The examples of the manual, and the Python client.
part_manual() {
  command -v npm >/dev/null || scripts/bootstrap.sh npm
  scripts/setup/unpack-servers.sh nginx haproxy
  long manual
}

# The console in Chromium, with axe. Screenshots go to bin/screenshots.
part_console() {
  scripts/setup/console.sh
  mkdir -p bin/screenshots
  long console -artifacts -outputdir "$PWD/bin/screenshots"
}

# The scripts, the Helm chart, the alerts and the benchmarks.
part_tools() {
  scripts/setup/unpack-servers.sh postgresql prometheus
  scripts/setup/tool.sh helm version --short
  long tools
}

# The short tests under the race detector, for PACKAGES if that is set. The other groups drive child processes, which
# the detector cannot observe. Password hashes are slow by design, and would take seconds with instrumentation.
part_race() {
  # shellcheck disable=SC2086 # one word for each package
  GORACE=atexit_sleep_ms=0 long -race -short ${PACKAGES:-scenarios units} \
    -gcflags=golang.org/x/crypto/{argon2,blowfish}=-race=false
}

# Other systems, builds without a C compiler, and the other tested Go, which must give the same stored results.
part_portable() {
  # Thrift's protocol has a ReadByte with another signature. With -trimpath, vet would open the cgo files of whichever
  # checkout filled the cache, which may have been deleted.
  go vet -trimpath=false -stdmethods=false work
  go run -trimpath ./test/portable
  use_go other
  go build -trimpath ./cmd/...
  go build -n -tags static ./cmd/arion 2>&1 | { ! grep 'invalid flag'; }
  long ./auth/acl ./internal/sysmon ./kv/bins ./kv/expr ./kv/setting ./kv/unicode15/... ./meta/catalog
  long ./replica/apply -run '^TestCorpusReplays$'
}

# The manual as a site, whose build fails on a broken link.
part_site() { scripts/site/build.sh; }

# Clients from PyPI and Maven Central, and the manual's `pip install` lines. It needs Python 3.11 or 3.12.
part_published() {
  [[ -n ${ARION_BIN:-} ]] || make build
  scripts/bootstrap.sh python3 python3-venv
  command -v javac >/dev/null || scripts/bootstrap.sh default-jdk-headless
  command -v mvn >/dev/null || scripts/bootstrap.sh maven
  test/published/run.sh
}

# The real clients of Aerospike, Redis and Thrift, against a secured cluster.
part_clients() {
  [[ -n ${ARION_BIN:-} ]] || make build
  command -v npm >/dev/null || scripts/bootstrap.sh npm
  scripts/bootstrap.sh redis-tools python3-{django,django-redis,flask-limiter,flask-session,requests} php-cli php-redis \
    ruby-redis ruby-activesupport libthrift-java libslf4j-java default-jdk-headless
  test/clients/run.sh
}

# An upgrade from the last release under load, and a rollback. Run it after changing what servers send to each other.
part_upgrade() {
  last=$(scripts/build-commit.sh "$last_release")
  strict ./test/released -run TestRollingUpgrade -released.last="$last"
}

# The migration from commit 849759f, as docs/operating/upgrading.md describes it.
part_migration() {
  former=$(scripts/build-commit.sh 849759f)
  strict ./test/released -run TestMigration -released.former="$former"
}

# No call with the default timeouts fails during a failover. It needs a quiet machine.
part_failover() { strict ./test/chaos -run TestFailoverWithDefaults -chaos.quiet; }

# The engine as it is linked in the packages.
part_engine() { LINK=static strict ./replica/engine/rocks; }

# The engine's C++ code under AddressSanitizer.
part_asan() { long ./replica/engine/rocks -asan -tags invariants -ldflags=; }

# About ten minutes of new seeds: the short random tests, histories of duplications, and the simulation.
part_seeds() {
  mapfile -t packages < <(random_test_packages)
  ARION_SEED=random long -short -count=1 "${packages[@]}"
  strict ./test/duplicate -run TestHistories -histories 50 -histories.first "$(date +%s)"
  make sim SIM_TIME=5m
}

if [[ ${1:-} == --list ]]; then
  echo "${parts[*]}"
  exit
fi
use_make_environment
source scripts/test/packages.sh
for part; do
  [[ " ${parts[*]} " == *" $part "* ]] || fail "'$part' is not one of the parts: ${parts[*]}"
done
(($#)) || set -- "${parts[@]}"
scripts/setup/tests.sh

summary='' status=0
for part; do
  echo "== $part"
  SECONDS=0 outcome=passed
  # A subshell in a condition would ignore set -e.
  set +e
  (set -e && "part_$part")
  (($? == 0)) || outcome=FAILED status=1
  set -e
  summary+=$(printf '  %-10s %s %6d s' "$part" $outcome $SECONDS)$'\n'
done
printf '\n%s' "$summary"
exit $status
