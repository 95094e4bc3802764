#!/usr/bin/env bash
# Runs the programs in test/published with client packages from PyPI and Maven Central, which are installed
# into .build/published. After a failure, the remaining tests still run and the server logs are kept.
#
#   run.sh [SETUP]... [CLIENT]...    the default is all set-ups and all clients
#
# SETUP is one (a single replica server), three (separate processes), five (of which one is drained), container
# (the image's onebox) or tls (with a login). CLIENT is aerospike, aerospike-15, aerospike-sdk, oxia, pegasus, ikv,
# java, or manual (the `pip install` lines of the manual).
#
# The set-up five runs a first program of each client with the client's default settings, and adds a sixth server
# while they run.
#
#   FULL=1       also run the clients' other tests in the set-up five
#   NEWEST=1     install the newest releases instead of the pinned ones
#   ARION_BIN    the binary to test instead of bin/arion; ARION works too
#   WHEELS       a directory with the IKV wheel; by default the wheel is built from the binary
#   PYTHON       Python 3.11 or 3.12, which the older packages require; the default is python3
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
source "$root/test/clients/setup.sh"
tests=$root/test/published
python=${PYTHON:-python3}
all_setups=(one three five container tls)
# aerospike-sdk runs last because it kills a server
all_clients=(aerospike aerospike-15 oxia pegasus ikv java manual aerospike-sdk)
jvm_flags=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)                            # these start faster

setups=() clients=()
for word; do
  if [[ " ${all_setups[*]} " == *" $word "* ]]; then
    setups+=("$word")
  elif [[ " ${all_clients[*]} " == *" $word "* ]]; then
    clients+=("$word")
  else
    fail "'$word' is neither a set-up (${all_setups[*]}) nor a client (${all_clients[*]})"
  fi
done
((${#setups[@]})) || setups=("${all_setups[@]}")
((${#clients[@]})) || clients=("${all_clients[@]}")
wants() { [[ " ${clients[*]} " == *" $1 "* ]]; }

export ARION_META=127.0.0.1:$meta_port REPLICA_PORT=$replica_port PASSWORD=a-password-for-tests
export PYTHONDONTWRITEBYTECODE=1 PIP_DISABLE_PIP_VERSION_CHECK=1
export SETUP TOKEN WHEEL

# --- installing -------------------------------------------------------------

installed=$root/.build/published/pinned
requirements=$(<"$tests/requirements.txt")
maven_versions=()
if [[ -n ${NEWEST:-} ]]; then
  installed=$root/.build/published/newest
  rm -rf "$installed"
  requirements=$(sed 's/==.*//' <<<"$requirements")
  maven_versions=(--update-snapshots -D{aerospike,spring-data,oxia}.version=RELEASE)
fi

# once NAME INPUT COMMAND... runs a command that populates $installed/NAME, unless it has already succeeded
# with the same INPUT.
once() {
  local dir=$installed/$1
  [[ -e $dir/input && $(<"$dir/input") == "$2" ]] && return
  echo "== installing $1"
  rm -rf "$dir"
  mkdir -p "$dir"
  "${@:3}" "$dir"
  echo "$2" >"$dir/input"
}

# make_venv REQUIREMENTS DIRECTORY
make_venv() {
  "$python" -m venv "$2"
  "$2/bin/pip" install --quiet --requirement <(echo "$1")
}

fetch_jars() {
  MAVEN_OPTS="${jvm_flags[*]} ${MAVEN_OPTS:-}" mvn --batch-mode --quiet --file "$tests/java/pom.xml" "${maven_versions[@]}" \
    org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies -DoutputDirectory="$1"
}

compile_java() { javac "${jvm_flags[@]/#/-J}" -proc:none -parameters -cp "$installed/jars/*" -d "$1" "$tests"/java/*.java; }

install() {
  "$python" -c 'import sys; sys.exit(sys.version_info[:2] not in [(3, 11), (3, 12)])' ||
    fail "aerospike 15 and pypegasus3 need Python 3.11 or 3.12, but $python is $("$python" --version): set PYTHON"
  once python "$requirements" make_venv "$requirements"
  "$installed/python/bin/pip" freeze | grep -iE '^(aerospike|oxia|pypegasus)' | paste -sd ' '
  if wants aerospike-15; then once aerospike-15 aerospike==15.1.0 make_venv aerospike==15.1.0; fi
  if wants java; then
    once jars "$(<"$tests/java/pom.xml")" fetch_jars
    once classes "$(cat "$tests"/java/* | sha256sum)" compile_java
    (cd "$installed/jars" && echo aerospike-client-*.jar spring-data-aerospike-*.jar oxia-client-[0-9]*.jar)
  fi
  if wants ikv || wants manual; then
    [[ -n ${WHEELS:-} ]] || "$root/scripts/wheel.sh" --for-tests "$ARION" "$work/wheel" >"$work/output" 2>&1 ||
      fail "could not make the wheel: $(<"$work/output")"
    WHEEL=$(realpath -e "${WHEELS:-$work/wheel}"/arion_ikv-*.whl)
    "$installed/python/bin/pip" install --quiet --force-reinstall "$WHEEL"
  fi
}

# --- set-ups ----------------------------------------------------------------

start_onebox() {
  "$ARION" onebox --dir "$CLUSTER_DIR" --meta-port "$meta_port" --replica-port "$replica_port" "$@" \
    >"$CLUSTER_DIR.log" 2>&1 &
  env -u ARION_META "$ARION" onebox health --wait 2m "$ARION_META" >/dev/null || fail "the onebox did not start; see $CLUSTER_DIR.log"
}

start_cluster() {
  start_processes "$@"
  as_root table create default --model ordered >/dev/null
}

start() {
  case $SETUP in
    one) start_onebox --replicas 1 ;;
    container) start_onebox --container ;;
    three) start_cluster ;;
    five)
      start_cluster --replicas 5
      as_root node drain "127.0.0.1:$replica_port" --wait --yes --quiet >/dev/null # the clients' seed
      ;;
    tls)
      start_cluster --secure
      as_root grant app admin '*' >/dev/null
      ARION_NEW_PASSWORD=$PASSWORD as_root user passwd app >/dev/null
      TOKEN=$(as_root token create app 2>/dev/null | grep -o 'arion_[^[:space:]]*')
      ;;
  esac
}

# --- testing ----------------------------------------------------------------

# applies CLIENT succeeds if the client should be tested in the current set-up.
applies() {
  case $1 in
    oxia | pegasus) [[ $SETUP != tls ]] ;; # these clients do not support TLS
    manual) [[ $SETUP == container || $SETUP == tls ]] ;;
  esac
}

# unittest ENVIRONMENT MODULE
unittest() { PYTHONPATH=$tests timeout 900 "$installed/$1/bin/python" -m unittest "$2"; }

test_client() {
  case $1 in
    aerospike-15) unittest aerospike-15 test_aerospike ;;
    java) timeout 300 java "${jvm_flags[@]}" -cp "$installed/classes:$installed/jars/*" published.Main ;;
    *) unittest python "test_${1//-/_}" ;;
  esac
}

# first_program CLIENT replaces the current shell with that program. See test/published/test_first.py.
first_program() {
  case $1 in
    aerospike-15) exec "$installed/aerospike-15/bin/python" "$tests/test_first.py" "$1" ;;
    java) exec java "${jvm_flags[@]}" -cp "$installed/classes:$installed/jars/*" published.First ;;
    *) exec "$installed/python/bin/python" "$tests/test_first.py" "$1" ;;
  esac
}

# report STATUS SETUP CLIENT OUTPUT prints the result of a test that started at $began.
report() {
  local result=ok
  if (($1 != 0)); then
    cat "$4"
    result=FAIL
    failures+=("$3/$2")
  fi
  printf '%-4s %-9s %-13s %3d s\n' $result "$2" "$3" $((SECONDS - began))
}

run_tests() {
  local client began status
  for client in "${clients[@]}"; do
    applies "$client" || continue
    began=$SECONDS status=0
    test_client "$client" >"$work/output" 2>&1 </dev/null || status=$?
    report $status "$SETUP" "$client" "$work/output"
  done
}

# run_first_programs starts the programs one after another, and then adds a server while they all run.
run_first_programs() {
  local client began=$SECONDS status
  local -A pids=()
  for client in "${clients[@]}"; do
    applies "$client" || continue
    first_program "$client" >"$work/$client.output" 2>&1 </dev/null &
    pids[$client]=$!
    while [[ ! -e $CLUSTER_DIR/$client.connected && -d /proc/$! ]]; do
      ((SECONDS - began < 900)) || fail "the first program of $client has not connected; see $work/$client.output"
      sleep 0.05
    done
  done
  "$CLUSTER_SCRIPT" --dir "$CLUSTER_DIR" add >/dev/null
  touch "$CLUSTER_DIR/added"
  for client in "${!pids[@]}"; do
    status=0
    timeout 900 tail --pid "${pids[$client]}" --sleep-interval 0.1 --follow /dev/null || kill -KILL "${pids[$client]}"
    wait "${pids[$client]}" || status=$?
    report $status five+1 "$client" "$work/$client.output"
  done
}

install
failures=()
cd "$work" # pypegasus3 writes its log into the current directory
for SETUP in "${setups[@]}"; do
  CLUSTER_DIR=$work/$SETUP
  start
  if [[ $SETUP != five || -n ${FULL:-} ]]; then run_tests; fi
  if [[ $SETUP == five ]]; then run_first_programs; fi
  stop
done
((${#failures[@]} == 0)) || fail "these tests failed: ${failures[*]}"
