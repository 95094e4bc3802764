#!/usr/bin/env bash
# Installs, starts, upgrades under load and removes the package. Only package.sh runs this,
# inside its container.
set -Eeuo pipefail
cd /root
[[ -f old.deb && -f new.deb ]]
trap 'echo "FAIL: line $LINENO: $BASH_COMMAND"; journalctl -n 40 -u "arion-*"' ERR

eventually() {
  local end=$((SECONDS + 120))
  until "$@" >last 2>&1; do
    ((SECONDS < end)) || { cat last; return 1; }
    sleep 0.2
  done
}

pid() { systemctl show --value -p MainPID "arion-$1"; }

# write notes the key of every write that was acknowledged.
write() {
  for ((n = 0; ; n++)); do
    [[ ! -e stop ]] || return 0
    if arion --table t set h "key$n" v >/dev/null 2>&1; then echo "key$n" >>acknowledged; fi
  done
}

written() { (($(wc -l <acknowledged) >= $1)); }
more_writes() { eventually written $(($(wc -l <acknowledged) + 20)); }

nothing_lost() {
  eventually arion --table t scan h
  [[ -z $(grep -o 'key[0-9]\+' last | sort | comm -13 - <(sort acknowledged)) ]]
  echo "all $(wc -l <acknowledged) acknowledged writes are there"
}

echo '--- install'
dpkg -i old.deb
[[ -f /usr/share/man/man1/arion.1.gz && $(pid replica) == 0 ]]
systemctl enable --now arion-meta arion-replica
eventually arion table create t -r 1
[[ $(stat -c %U "/proc/$(pid replica)") == arion ]]
grep -q '^Seccomp:.2' "/proc/$(pid replica)/status"

echo '--- upgrade under load'
echo '# edited' >>/etc/arion/replica.toml
touch acknowledged
write &
more_writes
before=$(pid replica)
dpkg -i new.deb
[[ $(pid replica) == "$before" ]]
grep -q '# edited' /etc/arion/replica.toml
for role in meta replica; do
  systemctl restart "arion-$role"
  more_writes
  [[ $(readlink "/proc/$(pid $role)/exe") == /usr/bin/arion ]]
done
touch stop
wait
arion cluster finalize --yes
nothing_lost

echo '--- purge, and install again'
before=$(pid replica)
dpkg --purge arion
[[ ! -e /proc/$before && ! -e /usr/bin/arion && ! -e /etc/arion/replica.toml ]]
dpkg -i new.deb
systemctl start arion-meta arion-replica
nothing_lost
echo PASS
