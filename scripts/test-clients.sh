#!/usr/bin/env bash
# Tests a secured cluster of three replica servers with Aerospike's clients for Go and Node, which
# are downloaded from their package registries.
#
#   test-clients.sh [go | node]...
#
# It needs bin/arion (or $ARION), Go, and Node 20 or later with npm. PORT is the first of the ports
# that it takes; the default is 35601. After a failure the logs of the servers are kept.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
port=${PORT:-35601}
work=$(mktemp -d)
(($#)) || set -- go node

# The tests find the cluster by these.
export ARION=${ARION:-$root/bin/arion} CLUSTER_SCRIPT=$root/scripts/cluster.sh CLUSTER_DIR=$work/cluster

finish() {
  local status=$?
  if [[ -d $CLUSTER_DIR ]]; then "$CLUSTER_SCRIPT" --dir "$CLUSTER_DIR" stop; fi
  if ((status == 0)); then rm -rf "$work"; else echo "the logs of the servers are in $CLUSTER_DIR" >&2; fi
}
trap finish EXIT

test_go() { (cd "$root/test/clients" && go test -count=1 ./...); }

# The packages are installed outside the checkout. The client comes with its library built.
test_node() {
  mkdir "$work/node"
  cp "$root"/test/clients/{package.json,package-lock.json,*.js} "$work/node"
  (cd "$work/node" && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline && npm test)
}

for client in "$@"; do
  [[ $client == go || $client == node ]] || { echo "error: there are no tests for '$client', only for go and node" >&2 && exit 2; }
done
"$CLUSTER_SCRIPT" start --dir "$CLUSTER_DIR" --metas 1 --secure --meta-port "$port" --replica-port "$((port + 200))"
"$ARION" --meta "127.0.0.1:$port" --cert "$CLUSTER_DIR/certs/clients/root" table create test --model bins
for client in "$@"; do "test_$client"; done
