#!/usr/bin/env bash
# Measures SETs of different keys that one connection sends 128 at a time, with default settings, in about a minute.
#
#   ROUNDS=3 DURATION=3 SIZE=128 PORT=29900 BENCH_DIR=DIR ARION=BINARY FORMER=BINARY TOOLS=DIR
#
# The contestants take turns, and all sync every write:
#
#   redis     redis-server with appendfsync always, and one copy
#   one       Arion with three replicas and one shard, at its leader
#   forwarded the same table, at another server
#   eight     a table of eight shards, at the first server
#   former    the same as eight on a cluster of the build FORMER, if that is given: FORMER=$(scripts/build-commit.sh COMMIT)
#
# TOOLS has the programs of test/bench/peer and test/bench/table, which are built if it is not given.
set -euo pipefail
cd "$(dirname "$0")/.."

ROUNDS=${ROUNDS:-3} DURATION=${DURATION:-3} SIZE=${SIZE:-128} PORT=${PORT:-29900}
export ARION=${ARION:-$PWD/bin/arion}
meta=127.0.0.1:$((PORT + 10)) first=$((PORT + 20))

command -v redis-server >/dev/null || { echo "error: redis-server is missing; Debian has it in the package of that name" >&2 && exit 1; }
work=$(mktemp -d "${BENCH_DIR:-${TMPDIR:-/tmp}}/arion-pipeline.XXXXXX")
redis-server --port "$PORT" --bind 127.0.0.1 --dir "$work" --save "" --appendonly yes --appendfsync always >"$work/redis.log" &
redis_pid=$!
cleanup() {
  if [[ -d $work/cluster ]]; then scripts/cluster.sh --dir "$work/cluster" stop; fi
  if [[ -d $work/former ]]; then ARION=$FORMER scripts/cluster.sh --dir "$work/former" stop; fi
  kill "$redis_pid" && wait "$redis_pid"
  rm -rf "$work"
}
trap cleanup EXIT

if [[ -z ${TOOLS:-} ]]; then
  TOOLS=$work
  go build -trimpath -o "$TOOLS/" ./test/bench/peer ./test/bench/table
fi

scripts/cluster.sh start --dir "$work/cluster" --metas 1 --meta-port $((PORT + 10)) --replica-port "$first" >&2
"$ARION" --meta "$meta" table create one --envs redis.database=1,storage.shards=1 >&2
"$ARION" --meta "$meta" table create eight --envs redis.database=2,storage.shards=8 >&2
leader=$("$ARION" --meta "$meta" shard list one -o json | sed -n 's/.*"leader": *"\([^"]*\)".*/\1/p')
follower=127.0.0.1:$((first + (${leader##*:} - first + 1) % 3))
contestants=("redis 127.0.0.1:$PORT 0" "one $leader 1" "forwarded $follower 1" "eight 127.0.0.1:$first 2")

if [[ -n ${FORMER:-} ]]; then
  ARION=$FORMER scripts/cluster.sh start --dir "$work/former" --metas 1 --meta-port $((PORT + 30)) --replica-port $((PORT + 40)) >&2
  "$FORMER" --meta "127.0.0.1:$((PORT + 30))" table create eight --envs redis.database=2,storage.shards=8 >&2
  contestants+=("former 127.0.0.1:$((PORT + 40)) 2")
fi

for ((round = 1; round <= ROUNDS; round++)); do
  for contestant in "${contestants[@]}"; do
    read -r name address database <<<"$contestant"
    result=$("$TOOLS/peer" -mode resp -addr "$address" -database "$database" -workload set -in-flight 128 -value-size "$SIZE" -duration "${DURATION}s")
    printf '%s\tset\t%s\n' "$name" "$result" >>"$work/runs"
  done
done

echo "$(nproc) processors, load $(cut -d' ' -f1-3 /proc/loadavg), $(redis-server --version | cut -d' ' -f1-3), $("$ARION" version | head -n 1)"
echo "Operations per second, p50 / p99, ratio to the first column; medians of $ROUNDS runs."
"$TOOLS/table" <"$work/runs"
if [[ -n ${FORMER:-} ]]; then
  echo
  { grep '^former' "$work/runs" && grep '^eight' "$work/runs"; } | "$TOOLS/table"
fi
