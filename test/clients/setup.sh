# The set-up that test/clients/run.sh and test/published/run.sh share. They source this file with $root
# set, and then choose a CLUSTER_DIR inside $work.

# Run the script again while the tests' allocator holds its ports.
if [[ -z ${ARION_FIRST_PORT:-} ]]; then
  exec go -C "$root" run -trimpath ./test/ports/reserve 9 env -C "$PWD" "$0" "$@"
fi
meta_port=$ARION_FIRST_PORT replica_port=$((ARION_FIRST_PORT + 3)) # for three meta servers and six replica servers
unset ARION_FIRST_PORT

work=$(mktemp -d)
export ARION=${ARION:-${ARION_BIN:-$root/bin/arion}} CLUSTER_SCRIPT=$root/scripts/cluster.sh CLUSTER_DIR

fail() {
  printf 'error: %s\n' "$1" >&2
  exit 1
}

# as_root WORD... runs a command of the shell with all rights.
as_root() {
  local login=()
  [[ ! -d $CLUSTER_DIR/certs ]] || login=(--cert "$CLUSTER_DIR/certs/clients/root")
  "$ARION" --meta "127.0.0.1:$meta_port" "${login[@]}" "$@"
}

# start_processes FLAG... starts a cluster of separate processes, with the Aerospike namespace test.
start_processes() {
  "$CLUSTER_SCRIPT" start --dir "$CLUSTER_DIR" --metas 1 --meta-port "$meta_port" --replica-port "$replica_port" "$@" \
    >/dev/null
  as_root table create test --model bins >/dev/null
}

# stop ends the script's background processes, and the cluster of start_processes.
stop() {
  local pid
  for pid in $(jobs -p); do kill "$pid" 2>/dev/null || true; done
  wait
  if [[ -e ${CLUSTER_DIR:-}/cluster.conf ]]; then "$CLUSTER_SCRIPT" --dir "$CLUSTER_DIR" stop; fi
}

finish() {
  local status=$?
  stop
  rm -rf "$work/wheel"
  if ((status == 0)) || [[ -z $(ls -A "$work") ]]; then
    rm -rf "$work"
  else
    echo "the logs of the servers are in $work" >&2
  fi
}
trap finish EXIT
