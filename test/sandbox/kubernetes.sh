# shellcheck shell=bash disable=SC2154
# Starts a Kubernetes cluster of one node, with cluster DNS and local volumes. init.sh reads this file with `source`.

# The node has the address of the service `kubernetes`. The chart's services are headless, so no kube-proxy is needed.
if [[ $ARION_SANDBOX == *-ipv6 ]]; then
  node=fd00:96::1 services=fd00:96::/112 pods=fd00:244::/64 api='https://[fd00:96::1]'
else
  node=10.96.0.1 services=10.96.0.0/24 pods=10.244.0.0/24 api=https://10.96.0.1
fi
ip address add $node dev lo
echo "nameserver $node" >/etc/resolv.conf

state=$work/kubernetes
mkdir -p "$state/cni" "$HOME/.kube"
token=$(</proc/sys/kernel/random/uuid)
echo "$token,admin,admin,system:masters" >"$state/tokens"
openssl genrsa -out "$state/accounts.key" 2048
config=$HOME/.kube/config
install -m 600 /dev/stdin "$config" <<END
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: "$api", certificate-authority: $state/apiserver.crt}}]
users: [{name: test, user: {token: $token}}]
END

start etcd --data-dir "$state/etcd"
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir="$state" --token-auth-file="$state/tokens" \
  --authorization-mode=RBAC --bind-address=$node --advertise-address=$node --secure-port=443 \
  --service-cluster-ip-range=$services --kubelet-preferred-address-types=InternalIP --service-account-issuer="$api" \
  --service-account-key-file="$state/accounts.key" --service-account-signing-key-file="$state/accounts.key"

cat >"$state/cni/pods.conflist" <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [
  {"type": "bridge", "bridge": "pods", "isDefaultGateway": true, "ipam": {"type": "host-local", "subnet": "$pods"}}]}
END
cat >"$state/containerd.toml" <<END
version = 2
root = "$state/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:latest"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$state/cni"}
END
start containerd --config "$state/containerd.toml"
# No registry is reachable, so the image that holds a pod's namespaces is built here. deploy/image sets its entry point.
gcc -static -x c -o "$state/pause" - <<<$'#include <unistd.h>\nint main(void) { return pause(); }'
GOWORK=off go run -C "$root/deploy/image" -trimpath . --name pause:latest --out "$state/pause.tar" "/usr/bin/arion=$state/pause"
await ctr --namespace k8s.io images import "$state/pause.tar"

await kubectl get --raw /readyz
start kube-controller-manager --kubeconfig="$config" --secure-port=0 --leader-elect=false --root-ca-file="$state/apiserver.crt"
start kube-scheduler --kubeconfig="$config" --secure-port=0 --leader-elect=false
cat >"$state/Corefile" <<END
. {
  bind $node
  kubernetes cluster.local {
    kubeconfig $config test
  }
}
END
start coredns -conf "$state/Corefile"

# The kubelet insists on these settings of the whole machine. It gets private files with the values that it expects.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp)
  echo "${setting#*=}" >"$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
cat >"$state/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
clusterDNS: ["$node"]
clusterDomain: cluster.local
evictionHard: {nodefs.available: 100Mi}
failSwapOn: false
imageGCHighThresholdPercent: 100
makeIPTablesUtilChains: false
oomScoreAdj: 0
podLogsDir: $work/logs/pods
protectKernelDefaults: true
END
start kubelet --config="$state/kubelet.yaml" --kubeconfig="$config" --root-dir="$state/kubelet" --cert-dir="$state/kubelet/pki" \
  --node-ip=$node --node-labels=topology.kubernetes.io/zone=zone-of-the-node

# Like a newly formatted disk, each volume belongs to root and has a lost+found.
kubectl create -f - >/dev/null <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
# Nothing recycles these volumes, so every claim of every test needs its own.
for number in {1..64}; do
  install -d -m 700 "$state/volumes/$number/lost+found"
  cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-$number}
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce]
  capacity: {storage: 2Ti}
  local: {path: $state/volumes/$number}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END
done | kubectl create -f - >/dev/null
await kubectl wait --for=condition=Ready node/node
await kubectl get serviceaccount default
kubelet --version
