#!/usr/bin/env bash
# Tests real client libraries against a secured cluster of three replica servers. The Go and Node clients are
# downloaded from their package registries.
#
#   run.sh [go | node | redis | thrift]...
#
# go and node test Aerospike's clients. redis tests all the Redis clients, and also requires redis-cli,
# redis-benchmark, PHP with phpredis, Ruby with redis and activesupport, and a Python ($PYTHON, by default
# the system's) with redis-py, requests, Flask-Limiter, Flask-Session, Django and, before Django 4,
# django-redis. thrift generates clients for Python, Node and Java. It requires the Thrift compiler, a JDK,
# and Thrift's libraries for Python and Java ($THRIFT_CLASSPATH, by default Debian's).
#
# The script requires bin/arion (or $ARION or $ARION_BIN), Go, and Node 20 or later with npm. The server logs are
# kept after a failure.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
source "$root/test/clients/setup.sh"
(($#)) || set -- go node redis thrift

# The tests locate the cluster through these variables, and those of setup.sh.
export CLUSTER_DIR=$work/cluster CLUSTER_META=127.0.0.1:$meta_port

test_go() { (cd "$root/test/clients" && GOWORK=off go test -trimpath -vet=off -count=1 .); }

# Install the packages outside the checkout. The client ships a prebuilt native library.
test_node() {
  mkdir "$work/node"
  cp "$root"/test/clients/{package.json,package-lock.json,*.js} "$work/node"
  (cd "$work/node" && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline && npm test)
}

test_redis() {
  local tests=$root/test/clients/redis
  export REDIS_PORT=$replica_port REDIS_USER=app REDIS_PASSWORD=a-password-for-tests REDIS_NODE_DIR=$work/redis PYTHON=${PYTHON:-/usr/bin/python3}
  as_root grant app writer '*'
  as_root role set scripts script
  as_root grant app scripts '*'
  ARION_NEW_PASSWORD=$REDIS_PASSWORD as_root user passwd app
  as_root table create cache --envs redis.database=0
  as_root table create counters --envs redis.database=2,storage.shards=1
  mkdir "$REDIS_NODE_DIR"
  cp "$tests"/{package.json,package-lock.json,*.js} "$REDIS_NODE_DIR"
  (cd "$REDIS_NODE_DIR" && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline && npm test)
  (cd "$tests" && "$PYTHON" -B -m unittest test_python && GOWORK=off go test -trimpath -vet=off -count=1 -v .)
}

# The guide's example does not log in, so it runs against an unsecured cluster. The shell must then be able
# to read the example's record with the same key.
test_node_example() (
  local meta=$((meta_port + 2)) replica=$((replica_port + 5))
  "$CLUSTER_SCRIPT" start --dir "$work/open" --metas 1 --replicas 1 --meta-port $meta --replica-port $replica
  trap '"$CLUSTER_SCRIPT" --dir "$work/open" stop' EXIT
  "$ARION" --meta 127.0.0.1:$meta table create temp
  awk '/^```/ { inside = $0 == "```js"; next } inside' "$root/docs/guides/thrift.md" | sed "s/34801/$replica/" >example.js
  diff <(node example.js) - <<<'Łódka'
  diff <("$ARION" --meta 127.0.0.1:$meta --table temp get Łódź river) - <<<'"Łódka"'
)

test_thrift() (
  local password=a-password-for-tests jars=/usr/share/java
  local target=("$replica_port" generated "$CLUSTER_DIR/certs/clients/root/ca.crt" thrift "$password")
  export CLASSPATH=classes:${THRIFT_CLASSPATH:-$jars/thrift.jar:$jars/slf4j-api.jar:$jars/slf4j-nop.jar}
  as_root grant thrift writer generated
  ARION_NEW_PASSWORD=$password as_root user passwd thrift
  as_root table create generated
  cp -r "$root/test/clients/thrift" "$work"
  cd "$work/thrift"
  thrift -strict --gen py --gen js:node,es6 --gen java:generated_annotations=suppress "$root/idl/thrift/store.thrift"
  PYTHONPATH=gen-py "${PYTHON:-/usr/bin/python3}" "$root/test/thrifttest/test_python.py" blocking "${target[@]}"
  npm ci --ignore-scripts --no-audit --no-fund --prefer-offline
  node calls.js "${target[@]}"
  test_node_example
  javac -d classes -sourcepath gen-java Calls.java
  java Calls "${target[@]}"
)

for client in "$@"; do
  [[ $client =~ ^(go|node|redis|thrift)$ ]] ||
    fail "there are no tests for '$client', only for go, node, redis and thrift"
done
start_processes --secure
for client in "$@"; do "test_$client"; done
