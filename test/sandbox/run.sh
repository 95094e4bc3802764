#!/usr/bin/env bash
# Runs a command beside a private Docker engine or Kubernetes node. They have their own namespaces, cgroups and
# directories, so they cannot reach the network, or an engine or a cluster of this machine. Everything ends with the
# command. Needs root.
#
#   run.sh docker|kubernetes|kubernetes-ipv6 COMMAND...
#
# The command finds the mode in ARION_SANDBOX. If it fails, the daemons' logs are kept in .build/sandbox/MODE.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
mode=${1:-}

case $mode in
  docker) packages=(docker.io iptables) tools=(docker-compose) ;;
  kubernetes | kubernetes-ipv6) packages=(containernetworking-plugins) tools=(coredns etcd helm kube-apiserver kubectl) ;;
  *) echo 'usage: run.sh docker|kubernetes|kubernetes-ipv6 COMMAND...' >&2 && exit 2 ;;
esac
((EUID == 0)) || { echo "error: a private $mode needs root" >&2 && exit 1; }
"$root/scripts/bootstrap.sh" curl iproute2 openssl
"$root/scripts/setup/unpack-servers.sh" containerd runc "${packages[@]}"
path=
for tool in "${tools[@]}"; do path+=$(dirname "$("$root/scripts/setup/tool.sh" --path "$tool")"):; done

work=$(mktemp -d)
cgroups=()

clean_up() {
  local status=$? dir
  # The kernel kills all processes of the namespace with the first one, and then releases its mounts.
  [[ -z ${sandbox:-} ]] || { kill -KILL "$sandbox" && wait "$sandbox"; } 2>/dev/null || true
  for dir in "${cgroups[@]}"; do
    for _ in {1..300}; do
      find "$dir" -depth -type d -delete 2>/dev/null && break
      sleep 0.1
    done
    [[ ! -d $dir ]] || { echo "error: the cgroup $dir is still in use" >&2 && status=1; }
  done
  rm -rf "$root/.build/sandbox/$mode"
  if ((status != 0)); then
    mkdir -p "$root/.build/sandbox" && cp -r "$work/logs" "$root/.build/sandbox/$mode"
    echo "The daemons' logs are in .build/sandbox/$mode." >&2
  fi
  rm -rf --one-file-system "$work"
  exit $status
}
mkdir "$work"/{bin,home,logs,tmp}
trap clean_up EXIT
trap 'exit 1' HUP INT TERM

# Create a cgroup in each hierarchy. Version 2 gives controllers only to the children of the root, or of a cgroup
# without processes, so there the new cgroup cannot be below this script's.
while IFS=: read -r _ controllers own; do
  if [[ -n $controllers ]]; then
    parent=$(findmnt -n -f -t cgroup -O "${controllers%%,*}" -o TARGET)$own || continue
  else
    parent=$(findmnt -n -f -t cgroup2 -o TARGET) || continue
  fi
  dir=$parent/arion-${work##*.}
  mkdir "$dir"
  cgroups+=("$dir")
  if [[ $controllers == *cpuset* ]]; then cp "$parent"/cpuset.{cpus,mems} "$dir"; fi
  # By default, all daemons and containers together would be scheduled like one process.
  if [[ -f $dir/cpu.shares ]]; then echo 8192 >"$dir/cpu.shares"; fi
done </proc/self/cgroup

# No other variable is passed on, since DOCKER_HOST, KUBECONFIG and the like would select the developer's own services.
environment=(
  "PATH=$work/bin:$path/usr/sbin:/usr/bin:$PATH" "HOME=$work/home" "TMPDIR=$work/tmp" "ARION_SANDBOX=$mode"
  "GOCACHE=$(go env GOCACHE)" "GOMODCACHE=$(go env GOMODCACHE)" "GOFLAGS=$(go env GOFLAGS)"
)
(
  for dir in "${cgroups[@]}"; do echo 0 >"$dir/cgroup.procs"; done
  exec env -i "${environment[@]}" unshare --cgroup --ipc --mount --net --pid --uts --mount-proc --kill-child \
    "$root/test/sandbox/init.sh" "$work" "${@:2}"
) &
sandbox=$!
wait $sandbox
