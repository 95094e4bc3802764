#!/usr/bin/env bash
# Measures Redis's protocol with redis-benchmark and 50 clients, in about two minutes.
#
#   ROUNDS=3 GETS=150000 SETS=60000 RECORDS=100000 SIZE=128 PORT=29900 BENCH_DIR=DIR ARION=BINARY
#
# The contestants take turns, and all sync every write:
#
#   redis     redis-server with appendfsync always, and one copy
#   spread    Arion with three replicas; a third of the clients at each server
#   leader    a table of one shard; all clients at its leader
#   own       the same load on a table of one shard through `arion bench`, with Arion's own protocol
set -euo pipefail
cd "$(dirname "$0")/.."

ROUNDS=${ROUNDS:-3} GETS=${GETS:-150000} SETS=${SETS:-60000} RECORDS=${RECORDS:-100000} SIZE=${SIZE:-128} PORT=${PORT:-29900}
export ARION=${ARION:-$PWD/bin/arion}
meta=127.0.0.1:$((PORT + 10)) first=$((PORT + 20))

for program in redis-server redis-benchmark; do
  command -v $program >/dev/null || { echo "error: $program is missing; Debian has it in redis-server and redis-tools" >&2 && exit 1; }
done
work=$(mktemp -d "${BENCH_DIR:-${TMPDIR:-/tmp}}/arion-redis.XXXXXX")
redis-server --port "$PORT" --bind 127.0.0.1 --dir "$work" --save "" --appendonly yes --appendfsync always >"$work/redis.log" &
redis_pid=$!
cleanup() {
  if [[ -d $work/cluster ]]; then scripts/cluster.sh --dir "$work/cluster" stop; fi
  kill "$redis_pid" && wait "$redis_pid"
  rm -rf "$work"
}
trap cleanup EXIT

# benchmark TEST REQUESTS DATABASE PORT... divides 50 clients among the ports, and prints a run for test/bench/table.
benchmark() {
  local test=$1 requests=$2 database=$3 i=0 pids=() port
  shift 3
  for port in "$@"; do
    redis-benchmark -p "$port" --dbnum "$database" -t "$test" -n $((requests / $#)) -c $(((50 + i) / $#)) -r "$RECORDS" -d "$SIZE" \
      -P "${PIPELINE:-1}" --csv >"$work/part$i" &
    pids+=($!) i=$((i + 1))
  done
  for i in "${pids[@]}"; do wait "$i"; done
  # All parts make as many requests, so the slowest decides.
  tail -qn 1 "$work"/part* | tr -d '"' | awk -F, '
    { if (NR == 1 || $2 < rate) rate = $2; if ($5 > p50) p50 = $5; if ($7 > p99) p99 = $7 }
    END { printf "{\"operations_per_second\":%f,\"p50_us\":%f,\"p99_us\":%f}\n", NR * rate, 1000 * p50, 1000 * p99 }'
  rm "$work"/part*
}

run() { # contestant test requests
  case $1 in
    redis) benchmark "$2" "$3" 0 "$PORT" ;;
    spread) benchmark "$2" "$3" 0 "$first" $((first + 1)) $((first + 2)) ;;
    leader) benchmark "$2" "$3" 1 "$("$ARION" --meta "$meta" shard list single -o json | sed -n 's/.*"leader": *"[^"]*:\([0-9]*\)".*/\1/p')" ;;
    own) "$ARION" bench --meta "$meta" --table own --workload "$2" --value-size "$SIZE" --connections 50 --in-flight 50 \
      --records "$RECORDS" --duration 3s --distribution uniform --sort-keys 1 --quiet --output json ;;
  esac
}

scripts/cluster.sh start --dir "$work/cluster" --metas 1 --meta-port $((PORT + 10)) --replica-port "$first" >&2
"$ARION" --meta "$meta" table create spread --envs redis.database=0,redis.pipelines=key_by_key >&2
"$ARION" --meta "$meta" table create single --envs redis.database=1,redis.pipelines=key_by_key,storage.shards=1 >&2
"$ARION" --meta "$meta" table create own --envs storage.shards=1 >&2
go build -trimpath -o "$work/table" ./test/bench/table

# Three random writes for each record leave one read in twenty without one.
for contestant in redis spread leader; do PIPELINE=50 run $contestant set $((3 * RECORDS)) >/dev/null; done
run own load 0 >/dev/null
for ((round = 1; round <= ROUNDS; round++)); do
  echo "round $round of $ROUNDS" >&2
  for test in get:"$GETS" set:"$SETS"; do
    for contestant in redis spread leader own; do
      result=$(run $contestant "${test%:*}" "${test#*:}")
      printf '%s\t%s\t%s\n' $contestant "${test%:*}" "$result" >>"$work/runs"
    done
  done
done

echo "$(nproc) processors, load $(cut -d' ' -f1-3 /proc/loadavg), $(redis-server --version | cut -d' ' -f1-3), $("$ARION" version | head -n 1)"
echo "Operations per second, p50 / p99, ratio to the first column; medians of $ROUNDS runs."
"$work/table" <"$work/runs"
