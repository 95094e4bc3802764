#!/usr/bin/env bash
# Runs the tar file; then installs, starts, upgrades under load and removes the package. Only
# package.sh runs this, inside its container.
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

echo '--- the tar file'
mkdir unpacked
(
  cd unpacked
  tar -xzf ../arion.tar.gz
  cd ./* # fails unless there is one directory
  ./arion version | grep -E '\([0-9a-f]{12}\+?\)'
  ./arion meta --config config/meta.toml 2>meta.log &
  ./arion replica --config config/replica.toml 2>replica.log &
  eventually ./arion node list
  ./arion table create t
  ./arion --table t set user1 name Ada
  [[ $(./arion --table t get user1 name) == '"Ada"' && -d data/replica ]]
  kill %1 %2
  wait
)

echo '--- install'
dpkg -i old.deb
[[ -f /usr/share/man/man1/arion.1.gz && $(pid replica) == 0 ]]
systemctl enable --now arion-meta arion-replica
[[ $(systemctl show -p Wants multi-user.target) == *arion-replica* ]]
[[ $(systemctl show -p After multi-user.target) != *arion* ]] # the boot does not wait for a quorum
cmp /usr/share/doc/arion/THIRD-PARTY-NOTICES.txt unpacked/*/THIRD-PARTY-NOTICES.txt
cmp /usr/share/doc/arion/idl/thrift/store.thrift unpacked/*/idl/thrift/store.thrift
arion table create t
arion table create t # a script that sets up can run again
[[ -f /usr/share/doc/arion/docs/operating/routine-work.md ]]
runuser -u arion -- arion replica --config /etc/arion/replica.toml --check # in /root, which that user may not enter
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

echo '--- a start returns when the server is ready'
status() { systemctl show --value -p "$1" arion-replica; }
waits_for_meta() { [[ $(status StatusText) == 'not ready: '* ]]; }
systemctl stop arion-replica arion-meta
systemctl start arion-replica &
eventually waits_for_meta
status StatusText
[[ $(status ActiveState) == activating ]]
systemctl start arion-meta
wait $!
[[ $(status StatusText) == serving ]]
arion --table t set user1 name Ada

echo '--- other directories'
mkdir -p /srv/backups /srv/arion
chown arion /srv/backups /srv/arion
printf '[backup]\ndir = "/srv/backups"\n' | tee -a /etc/arion/meta.toml >>/etc/arion/replica.toml
systemctl restart arion-meta arion-replica
backup_names_drop_in() { { arion backup create file:before --name before || true; arion backup plans; } 2>&1 | grep ReadWritePaths; }
eventually backup_names_drop_in
cat last
systemctl stop arion-replica
mv /var/lib/arion/replica /srv/arion/
sed -i 's|/var/lib/arion/replica|/srv/arion/replica|' /etc/arion/replica.toml
if systemctl start arion-replica; then false; fi
logs_drop_in() { journalctl -u arion-replica | grep 'error: .*/srv/arion/replica.*ReadWritePaths'; }
eventually logs_drop_in
cat last
bash -e drop-in.sh
systemctl reset-failed arion-replica
systemctl restart arion-meta arion-replica
nothing_lost
arion backup create file:after --name after
eventually arion backup verify file:///srv/backups/after
systemctl stop arion-replica
mv /srv/arion/replica /var/lib/arion/
sed -i 's|/srv/arion/replica|/var/lib/arion/replica|' /etc/arion/replica.toml
systemctl start arion-replica

echo '--- purge, and install again'
before=$(pid replica)
dpkg --purge arion
[[ ! -e /proc/$before && ! -e /usr/bin/arion && ! -e /etc/arion/replica.toml ]]
dpkg -i new.deb
systemctl start arion-meta arion-replica
nothing_lost
echo PASS
