#!/usr/bin/env bash
# Measures the rate and the peak memory of import for files of growing size, and compares the
# rate with that of pipelined puts of the same records. It starts a cluster of its own.
#
#   bench-import.sh [ROWS...]        default: 1000000 10000000
#
# FORMATS (default "csv jsonl") and REPLICAS (default 3) choose what is run. The status is 1 if an
# import takes more than 256 MB, or reaches less than half the rate of the puts.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
arion=${ARION:-$root/bin/arion}
replicas=${REPLICAS:-3}
(($#)) || set -- 1000000 10000000

dir=$(mktemp -d)
trap '"$root/scripts/cluster.sh" --dir "$dir/cluster" stop >/dev/null; rm -rf "$dir"' EXIT
ARION=$arion "$root/scripts/cluster.sh" start --dir "$dir/cluster" --metas 1 --replicas "$replicas" >/dev/null
export ARION_META=127.0.0.1:34601

# Each row has a hash key of its own, so the import cannot combine them into fewer requests.
write_file() { # FORMAT ROWS
  awk -v format="$1" -v rows="$2" 'BEGIN {
    if (format == "csv") print "id,field,text"
    line = format == "csv" ? "user%010d,s,%0100d\n" : "{\"id\":\"user%010d\",\"field\":\"s\",\"text\":\"%0100d\"}\n"
    for (i = 0; i < rows; i++) printf line, (i * 7919) % rows, i
  }' >"$dir/rows.$1"
}

# Runs a command on a new table, and sets rate (rows a second) and peak_mb.
measure() { # ROWS COMMAND...
  local rows=$1 begin pid now peak_kb=0
  shift
  "$arion" create "bench$((++tables))" -p 8 -r "$replicas" >/dev/null 2>&1
  begin=$(date +%s%N)
  "$arion" "$@" --table "bench$tables" -q >"$dir/output" &
  pid=$!
  while now=$(awk '/^VmHWM/ { print $2 }' "/proc/$pid/status" 2>/dev/null) && [[ -n $now ]]; do
    peak_kb=$now
    sleep 0.1
  done
  wait "$pid" || { cat "$dir/output" >&2 && exit 1; }
  rate=$((rows * 1000000000 / ($(date +%s%N) - begin)))
  peak_mb=$((peak_kb / 1024))
  "$arion" drop "bench$tables" >/dev/null 2>&1
}

tables=0 status=0
printf '%-8s %10s %10s %8s %8s\n' what rows rows/s 'of puts' 'peak MB'
for rows in "$@"; do
  measure "$rows" bench --workload load --records "$rows" --sort-keys 1 --value-size 100 --in-flight 512
  puts=$rate
  printf '%-8s %10d %10d %7d%% %8d\n' puts "$rows" "$rate" 100 "$peak_mb"
  for format in ${FORMATS:-csv jsonl}; do
    write_file "$format" "$rows"
    measure "$rows" import "$dir/rows.$format" --hash_key_column id --sort_key_column field --value_column text --timeout 1m
    rm "$dir/rows.$format"
    printf '%-8s %10d %10d %7d%% %8d\n' "$format" "$rows" "$rate" $((100 * rate / puts)) "$peak_mb"
    ((peak_mb <= 256 && 2 * rate >= puts)) || status=1
  done
done
exit "$status"
