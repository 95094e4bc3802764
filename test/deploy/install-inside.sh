#!/usr/bin/env bash
# Does what docs/start/install.md tells a new user to. Only install.sh runs this, inside its tree.
set -Eeuo pipefail
cd /root
[[ -d arion.git ]]
trap 'echo "FAIL: line $LINENO: $BASH_COMMAND"; tail -n 40 /root/log' ERR

# The tree shares the machine's network, so these are ports that no other Arion is likely to have.
port=31601
export ARION_META=127.0.0.1:$port
git config --global url.file:///root/arion.git.insteadOf https://github.com/arionkv/arion
commit=$(git -C arion.git rev-parse HEAD)

# serves PROGRAM COMMAND... starts a onebox with the command, and uses it with the program.
serves() {
  local arion=$1
  shift
  : >/root/log
  setsid "$@" </dev/null >/root/log 2>&1 &
  until grep -q ^READY /root/log; do
    kill -0 $!
    sleep 1
  done
  grep -E '^(installing|fetching|Built)' /root/log || true
  "$arion" version | grep -F "(${commit:0:12})"
  "$arion" table create t
  "$arion" --table t set user1 name Ada
  [[ $("$arion" --table t get user1 name) == '"Ada"' ]]
  kill -- -$!
  wait $! || true # make reports the signal
}

echo "--- make run on Debian $(cat /etc/debian_version)"
git clone -q https://github.com/arionkv/arion
cd arion
SECONDS=0
serves bin/arion make run PORT=$port
echo "make run took $SECONDS s, with its set-up"
dpkg-query -W g++ librocksdb-dev liblua5.4-dev
PATH=$PWD/.build/go/bin:$PATH

if [[ -n $INSTALL_TESTS ]]; then
  echo '--- make run and make test in a source archive'
  git -C /root/arion.git archive --prefix=archive/ HEAD | tar -x -C /root
  cd /root/archive
  serves bin/arion make run PORT=$port
  SECONDS=0
  env -u ARION_META make test
  echo "make test took $SECONDS s, with its set-up"
fi

echo '--- go install'
cd /root
port=31611 ARION_META=127.0.0.1:31611
GOPRIVATE=github.com/arionkv go install -trimpath -gcflags=all=-dwarf=false github.com/arionkv/arion/cmd/arion@latest
serves go/bin/arion go/bin/arion onebox --dir data --meta-port $port --replica-port $((port + 200))
echo PASS
