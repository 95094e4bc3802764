#!/usr/bin/env bash
# Runs a benchmark for `make bench-NAME`, after installing what it needs. Four benchmarks take flags from the variable
# with their name, as in `make bench-overload OVERLOAD=-short`.
#
#   run.sh NAME         a benchmark that `go run ./test/bench` lists
#   run.sh failover     how long writes fail after a leader's server is lost, for FAILOVERS (20) faults of each kind
#   run.sh guard        this program's throughput beside the last release's
set -euo pipefail
cd "$(dirname "$0")/../.."
source scripts/versions.sh

name=$1 flags=()
case $name in
  failover)
    exec go test -trimpath -count=1 -timeout 60m -v ./test/chaos -run TestFailoverTimes -chaos.failovers="${FAILOVERS:-20}"
    ;;
  guard)
    last=$(scripts/build-commit.sh "$last_release")
    name=builds flags=(-arion "$last" "${ARION:-bin/arion}")
    ;;
  compare | redis)
    scripts/setup/unpack-servers.sh redis-server redis-tools
    command -v etcd >/dev/null || scripts/setup/unpack-servers.sh etcd-server
    ;;
  disk) scripts/bootstrap.sh fio ;;&
  disk | keys | overload | transfer)
    variable=${name^^}
    eval "flags=(${!variable:-})" # the shell's quotes apply, as on a command line
    ;;
esac
exec go run -trimpath ./test/bench "$name" "${flags[@]}"
