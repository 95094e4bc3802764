#!/usr/bin/env bash
# Tests what `make package ARCH=arm64` has built, under QEMU, beside the amd64 program of `make package`. Needs root;
# the release stage arm64 installs the tools.
set -Eeuo pipefail
cd "$(dirname "$0")/../.."
# In these namespaces nothing else is reachable, and the servers end with the script.
[[ ${1:-} == --inside ]] || exec unshare --net --pid --mount-proc --kill-child test/deploy/arm64.sh --inside

arm64=$PWD/test/deploy/arion-arm64.sh amd64=$PWD/bin/static/arion
work=$(mktemp -d)
trap 'kill -KILL $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
trap 'echo "FAIL: line $LINENO: $BASH_COMMAND"; tail -n 5 "$work"/*.log' ERR
export ARION_PROFILES=$work/profiles.json ARION_REPLICA_DISK_LOW_WATER=1MB
ip link set lo up

# await COMMAND... repeats a command until it succeeds.
await() {
  local deadline=$((SECONDS + 180))
  until "$@" &>"$work/await.log"; do
    ((SECONDS < deadline))
    sleep 0.5
  done
}

# examples LANGUAGE prints the README's code blocks that are marked with it.
examples() { awk -v fence="\`\`\`$1" '/^```/ { inside = !open && $0 == fence; open = !open; next } inside' README.md; }

# run_shell_examples PROGRAM compares the output of each command with the README, which shows a terminal.
run_shell_examples() {
  local prompt='arion/temp> ' line
  examples '' | sed -n "\\|^$prompt|,\$p" >"$work/shown"
  grep "^$prompt" "$work/shown" | while IFS= read -r line; do
    echo "$line"
    PROGRAM=$1 LINE=${line#"$prompt"} NO_COLOR=1 SHELL=/bin/sh script --quiet --return \
      --command 'stty cols 200 rows 50; "$PROGRAM" --timeout 2m shell --quiet --table temp -e "$LINE"' /dev/null </dev/null | tr -d '\r'
  done >"$work/printed"
  diff "$work/shown" "$work/printed"
}

echo "--- the README's examples, with $("$arm64" version)"
"$arm64" onebox --dir "$work/onebox" --table temp &>"$work/onebox.log" &
"$arm64" onebox health --wait 5m
run_shell_examples "$arm64"
first_python=$(awk '/^```/ && inside { exit } inside; /^```python/ { inside = 1 }' docs/guides/python.md)
[[ $(PYTHONPATH=clients/python /usr/bin/python3 -Bc "$first_python") == $'order/1042 300\n[1, 300]\n300' ]]
cat >"$work/example.go" <<END
package main
import ("context"; "errors"; "fmt"; "log"; "sync"; "github.com/arionkv/arion/client")
func main() { if err := example(context.Background()); err != nil { panic(err) } }
func example(ctx context.Context) error { $(examples go); return nil }
END
go run -trimpath "$work/example.go" | LC_ALL=C sort | diff - <(
  printf '"%s" "%s"\n' inbox:ada 09:00 inbox:ada 09:30 user1 name user1 token user1 visits
  echo 'Hello, stranger'
)
# The sign of a computed NaN depends on the processor.
[[ $(redis-cli -p 34801 EVAL 'return tostring(tonumber("nan"))' 0) == nan ]]
kill $!
wait $!

echo '--- a cluster of both architectures'
export ARION_META_SERVERS=127.0.0.1:34601,127.0.0.1:34602,127.0.0.1:34603 ARION_SERVERS_PER_MACHINE=6
# serve PROGRAM ROLE PORT
serve() { ARION_NODE_DIR=$work/$3 ARION_RPC_LISTEN=127.0.0.1:$3 "$1" "$2" &>>"$work/$3.log" & }

# have_equal_checksums succeeds if all three replica servers report the same records for each shard.
have_equal_checksums() {
  "$amd64" remote_command -t replica-server replica.checksum | grep '^\[{' | python3 -c '
import json, sys
servers = [{r["shard"]: (r["records"], r["checksum"]) for r in json.loads(line)} for line in sys.stdin]
print(servers)
assert len(servers) == 3 and servers[0] == servers[1] == servers[2]
assert sum(records for records, _ in servers[0].values()) > 2000'
}

serve "$arm64" meta 34601
for port in 34602 34603; do serve "$amd64" meta $port; done
for port in 34802 34803; do serve "$amd64" replica $port; done
serve "$arm64" replica 34801
emulated=$!
await eval '"$amd64" node list |& grep "3 alive"'
"$amd64" --timeout 2m table create temp
await "$amd64" node check_stop
run_shell_examples "$amd64"
# Each replica computes these floating-point results and index entries itself.
seq 2000 | awk 'BEGIN { print "id,sender,n" } { print "k" $1 ",s" $1 % 7 "," $1 / 7 }' |
  "$amd64" --timeout 2m --table temp import - --format csv --hash_key_column id --document --types auto
"$amd64" --timeout 2m shell --yes -e 'index create temp by_n n; update temp set n += 0.1 where n > 0'
await have_equal_checksums

echo '--- the amd64 program opens the directory of the killed arm64 server'
kill -KILL $emulated
wait $emulated || true
serve "$amd64" replica 34801
await have_equal_checksums

echo '--- the packages'
packages=bin/packages-arm64
version=$(scripts/release/version.sh)
(cd $packages && sha256sum --check --quiet SHA256SUMS)
[[ $(dpkg-deb --field $packages/*.deb Architecture) == arm64 ]]
dpkg-deb --fsys-tarfile $packages/*.deb | tar -xO ./usr/bin/arion | cmp - bin/static-arm64/arion
tar -xzOf $packages/*.tar.gz "arion_${version}_linux_arm64/arion" | cmp - bin/static-arm64/arion
scripts/combine-images.sh "$work"
for pair in amd64=bin/static arm64=bin/static-arm64; do
  image=$work/${pair%=*}
  skopeo --override-arch "${pair%=*}" copy --quiet "oci-archive:$work/arion_${version}_multiarch.image.tar:arion:$version" "dir:$image"
  layer=$(skopeo inspect --format '{{index .Layers 0}}' "dir:$image")
  tar -xzOf "$image/${layer#sha256:}" usr/bin/arion | cmp - "${pair#*=}/arion"
done
echo PASS
