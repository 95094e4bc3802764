#!/usr/bin/env bash
# make run: a onebox with table `temp`, and on a terminal the shell on it. The
# onebox ends with the shell. Without a terminal it serves until stopped.
# PORT is that of the meta server; those of the replica servers are 200 above.
set -euo pipefail
umask 077
cd "$(dirname "$0")/.."

dir=${1:-data/onebox}
mkdir -p "$dir"
onebox=(bin/arion onebox --dir "$dir" --table temp)
if [[ -n ${PORT:-} ]]; then
  [[ $PORT =~ ^[0-9]+$ ]] || { echo "error: PORT is '$PORT', not a number" >&2; exit 2; }
  onebox+=(--meta-port "$PORT" --replica-port "$((PORT + 200))")
fi

if [[ ! -t 0 || ! -t 1 ]]; then
  exec "${onebox[@]}"
fi

log=$dir/onebox.log
ready=$(mktemp)
# Its own process group: Ctrl-C at the prompt must not reach the servers.
set -m
"${onebox[@]}" >"$ready" 2>>"$log" & # the one that runs there already may write, too
pid=$!
set +m
trap 'rm -f "$ready"; kill "$pid" 2>/dev/null && wait "$pid" || true' EXIT

until meta=$(sed -n 's/^READY //p' "$ready") && [[ -n $meta ]]; do
  if ! kill -0 "$pid" 2>/dev/null; then
    tail -n 100 "$log" | grep -a '^error' | tail -n 1 >&2 || tail -n 5 "$log" >&2
    echo "to start a second onebox: make run DIR=data/other PORT=35601; to connect to the running one: bin/arion shell" >&2
    exit 1
  fi
  sleep 0.1
done
echo "onebox on $meta, data in $dir, log in $log; it stops with the shell"
sed 1d "$ready"
bin/arion shell --meta "$meta" --table temp
