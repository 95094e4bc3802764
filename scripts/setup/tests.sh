#!/usr/bin/env bash
# Installs the missing prerequisites of `make test`.
#
#   tests.sh [--later]    --later prepares only the build, and checks that the rest can be installed afterwards
set -euo pipefail
cd "$(dirname "$0")/../.."

scripts/bootstrap.sh "$@" curl expect iproute2 nodejs procps python3 thrift-compiler tmux \
  python3-{httptools,pip,pytest,redis,setuptools,thrift,twisted,wheel}
(($# == 0)) || exit 0
scripts/bootstrap.sh --optional mold
scripts/setup/unpack-servers.sh redis-server redis-tools
scripts/setup/tool.sh --path gotestsum >/dev/null
