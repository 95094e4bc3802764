#!/bin/sh
set -e
# The user that the servers run as. It owns /var/lib/arion, which systemd makes.
getent group arion >/dev/null || groupadd --system arion
getent passwd arion >/dev/null ||
  useradd --system --gid arion --home-dir /var/lib/arion --no-create-home --shell /usr/sbin/nologin arion
# Settings may hold the key of the gossip.
chown root:arion /etc/arion
chmod 0750 /etc/arion

# 10-arion.conf reserves the ports from the next boot on. Until then they join the list in force,
# unless that cannot be written, as in some containers.
reserved=/proc/sys/net/ipv4/ip_local_reserved_ports
if [ -w $reserved ]; then
  others=$(cat $reserved)
  echo "${others:+$others,}34601,34801" >$reserved || echo "could not reserve the ports 34601 and 34801"
fi

# A server that runs keeps the former program until it is restarted: one after the other,
# as the cluster can bear it, is up to whoever upgrades.
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
for role in meta replica; do
  if systemctl --quiet is-active "arion-$role"; then
    echo "arion-$role is still running the old version; restart it once every shard has all its replicas: arion shell -e 'cluster restart' does this node by node"
    # Settings that the former program accepted may keep this one from starting.
    echo "arion-$role: before the restart, run as the user arion: arion $role --config /etc/arion/$role.toml --check"
    # A raft directory of format 1 cannot be upgraded that way.
    if grep -qs '"format":1' "/var/lib/arion/$role"/raft*/settings.json; then
      echo "arion-$role: this upgrade cannot be rolling: it requires stopping the whole cluster once. Read docs/operating/upgrading.md before you restart anything"
    fi
  fi
done
