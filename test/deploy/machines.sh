#!/usr/bin/env bash
# Runs the commands of docs/start/three-machines.md against three containers, with the packages of
# bin/packages. This script is the workstation, in a network namespace that reaches only them.
# Needs root; the release stage machines installs the tools.
set -Eeuo pipefail
cd "$(dirname "$0")/../.."
. test/deploy/containers.sh

if [[ ${1:-} != --inside ]]; then
  unpack_debian "$work/tree" # downloads it, while there is a network
  timeout --foreground 600 unshare --net test/deploy/machines.sh --inside # the pages wait without a limit
  exit
fi

eventually() {
  local end=$((SECONDS + 120))
  until "$@" >"$work/last" 2>&1; do
    ((SECONDS < end)) || { cat "$work/last"; return 1; }
    sleep 0.2
  done
}

# first_process N prints the process ID of machine N's systemd.
first_process() { pgrep -x systemd -P "$(pgrep -P "${containers[$1 - 1]}")"; }

# The stand-ins know the machines by the last digit of root@10.0.0.N.
ssh() { nsenter --all --target "$(first_process "${1: -1}")" env -i PATH=/usr/sbin:/usr/bin bash -c "cd /root; $2"; }
scp() { cp "${@/#root@10.0.0.?:/$work/machine$(grep -oP 'root@10.0.0.\K.' <<<"$*")}"; }

ip link set lo up
ip link add switch address 02:00:00:00:00:01 up type bridge
ip addr add 10.0.0.100/24 dev switch
install -d -o 934 -m 700 "$work/share" # the page gives the user arion this id
for i in 1 2 3; do
  unpack_debian "$work/machine$i"
  boot "$work/machine$i" --private-network --bind "$work/share:/srv/backups"
done
for i in 1 2 3; do
  eventually ssh "root@10.0.0.$i" 'systemctl is-active multi-user.target'
  pid=$(first_process "$i")
  ip link add "plug$i" master switch up type veth peer name eth0 netns "$pid"
  nsenter --net --target "$pid" sh -ec "ip link set eth0 up; ip addr add 10.0.0.$i/24 dev eth0"
done

mkdir "$work/workstation"
cp bin/packages/arion_*.deb "$work/workstation"
for page in start/three-machines operating/{monitoring,rehearsal,restart}; do commands_of "docs/$page.md"; done >"$work/page.sh"
PATH=$PWD/bin/static:$PATH
cd "$work/workstation"
trap 'echo "FAIL: $BASH_COMMAND"; ssh root@10.0.0.1 "journalctl -n 30 -u arion-meta -u arion-replica"' ERR
. "$work/page.sh"

echo '--- what the pages promise'
[[ $(arion cluster status) == *'every shard has all'* ]]
[[ $(arion --table orders get customer1 order2) == '"2 pears"' ]]
[[ $(arion --table people get u1 name) == '"Ada"' ]]
[[ $(arion node list | grep -c 'alive.*rack-[123]') == 3 ]]
if ARION_CERT='' arion --table orders get customer1 order1; then false; fi
[[ $(ssh root@10.0.0.1 'cat /proc/sys/net/ipv4/ip_local_reserved_ports') == 34601,34801 ]]
ssh root@10.0.0.1 'systemctl restart nftables' # as at the next boot
ssh root@10.0.0.2 ': </dev/tcp/10.0.0.1/24801'
if timeout 1 bash -c ': </dev/tcp/10.0.0.1/24801'; then false; fi
prometheus --config.file prometheus.yml --web.listen-address 127.0.0.1:9090 2>prometheus.log &
containers+=($!)
all_scraped() { curl -sS 127.0.0.1:9090/api/v1/query --data-urlencode 'query=sum(up{job="arion"})' | grep '"6"'; }
eventually all_scraped
echo PASS
