#!/usr/bin/env bash
# The first process in the namespaces of run.sh. It hides the machine's state, starts the daemons, and runs the command.
#
#   init.sh WORK_DIRECTORY COMMAND...
set -euo pipefail
[[ $$ == 1 ]] || { echo 'error: only run.sh may start this script' >&2 && exit 2; }
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$1
shift

# overlay DIRECTORY makes changes to a directory private. The unpacked Debian packages appear in /usr.
overlay() {
  local lower=$1 layer=$work/overlay$1
  [[ $1 != /usr || ! -d $root/.build/servers/root/usr ]] || lower=$root/.build/servers/root/usr:/usr
  mkdir -p "$layer"/{upper,work}
  mount -t overlay overlay -o "lowerdir=$lower,upperdir=$layer/upper,workdir=$layer/work" "$1"
}

# mount_cgroups mounts the machine's hierarchies again, so that their roots are the cgroups of run.sh.
mount_cgroups() {
  local hierarchies target type options
  hierarchies=$(findmnt -n -l -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS)
  umount --lazy /sys
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  while read -r target type options; do
    mkdir -p "$target"
    mount -t "$type" -o "${options/,release_agent=*([^,])/}" "$type" "$target"
  done <<<"$hierarchies"
  if [[ -f /sys/fs/cgroup/cgroup.controllers ]]; then # version 2 delegates controllers only from an empty cgroup
    mkdir /sys/fs/cgroup/init
    echo 0 >/sys/fs/cgroup/init/cgroup.procs
    for name in $(</sys/fs/cgroup/cgroup.controllers); do echo "+$name" >/sys/fs/cgroup/cgroup.subtree_control; done
  fi
}

# start PROGRAM ARGUMENT... starts a daemon.
start() { "$@" &>"$work/logs/$1.log" & }

# await COMMAND... repeats a command until it succeeds.
await() {
  local deadline=$((SECONDS + 180))
  until "$@" &>"$work/logs/await.log"; do
    ((SECONDS < deadline)) || { echo "error: timed out waiting for $*: $(<"$work/logs/await.log")" >&2 && exit 1; }
    sleep 0.5
  done
}

shopt -s extglob
for dir in /etc /opt /usr /var; do overlay $dir; done
mount -t tmpfs tmpfs /run
mount_cgroups
# Of the kernel's settings, only those of the network belong to a namespace.
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys
rm -rf /etc/{cni,containerd,docker,hosts,kubernetes,resolv.conf}
echo '127.0.0.1 localhost node' >/etc/hosts
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
hostname node
ip link set lo up

# shellcheck source=/dev/null
source "$root/test/sandbox/${ARION_SANDBOX%-ipv6}.sh"
# The command is a child, so that this shell keeps reaping orphaned processes.
"$@" &
wait $!
