#!/usr/bin/env bash
# Runs one stage of a release, whether or not it has passed before. scripts/release.sh calls it. All stages need root.
#
#   stages.sh STAGE    a function below, or else a part of make test-full, which then tests the release's program
set -euo pipefail
cd "$(dirname "$0")/../.."
source scripts/versions.sh
use_make_environment

# A skipped test fails the stages that select their tests.
export CI=true
export ARION_BIN=$PWD/bin/static/arion

strict() { scripts/test.sh --strict "$@"; }
install_container_tools() { scripts/bootstrap.sh curl iproute2 mmdebstrap procps skopeo systemd-container; }

stage_build() { scripts/release/build.sh; }

ci_has_passed() { [[ -f .build/tested && $(<.build/tested) == "$(git rev-parse 'HEAD^{tree}')" ]]; }
stage_ci() { ci_has_passed || { env -u ARION_BIN .ci/run && ci_has_passed; }; }

# These two parts test more in a release: servers that are linked like the program, and the newest clients.
stage_failover() { LINK=static scripts/test-full.sh failover; }
stage_published() { NEWEST=1 FULL=1 WHEELS=bin/packages scripts/test-full.sh published; }

# The tar file and the .deb, on a fresh Debian with systemd.
stage_package() {
  install_container_tools
  test/deploy/package.sh
}

# The commands of docs/start/three-machines.md, with the .deb.
stage_machines() {
  install_container_tools
  scripts/setup/unpack-servers.sh prometheus
  test/deploy/machines.sh
}

# The image and the manual's commands for it, in a private Docker engine.
stage_docker() {
  scripts/setup/tests.sh
  scripts/setup/console.sh
  strict ./test/image -exec "$PWD/test/sandbox/run.sh docker"
}

# The Helm chart under a private kubelet: an installation, an upgrade from the last release, a rollback and scaling.
stage_kubernetes() {
  last=$(scripts/build-commit.sh "$last_release")
  strict ./test/helm -exec "$PWD/test/sandbox/run.sh kubernetes" -run TestCluster \
    -helm.last-commit="$last_release" -helm.last-program="$last"
  strict ./test/helm -exec "$PWD/test/sandbox/run.sh kubernetes-ipv6" -run TestIPv6
}

# The packages for arm64 under QEMU, also in one cluster with those for amd64.
stage_arm64() {
  scripts/bootstrap.sh iproute2 python3 python3-httptools qemu-user skopeo
  scripts/setup/unpack-servers.sh redis-tools
  test/deploy/arm64.sh
  test/deploy/arm64-corpus.sh
  ARION_BIN=test/deploy/arion-arm64.sh strict ./test/released -run TestStoredDataOpens
}

stage_chaos() { LINK=static make chaos; }

# make run, make test and go install on a fresh Debian 13, in a clone and in a source archive.
stage_source() {
  scripts/bootstrap.sh mmdebstrap
  INSTALL_TESTS=1 test/deploy/install.sh
}

# Go and the Go modules against Go's online database. It runs only on request, because it needs the internet.
stage_vulnerabilities() { GOTOOLCHAIN=go$go_release GOWORK=off scripts/setup/tool.sh govulncheck ./cmd/... ./client/...; }

(($# == 1)) || fail 'usage: stages.sh STAGE'
if declare -F "stage_$1" >/dev/null; then "stage_$1"; else scripts/test-full.sh "$1"; fi
