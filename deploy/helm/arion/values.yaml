# The defaults are for three or more Kubernetes nodes. docs/operating/kubernetes.md has examples.

image:
  # Required: where you have pushed the image that `make package` writes.
  repository: ""
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Lets servers convert the raft log of an earlier release, which cannot be undone. Set it only after
# stopping the whole cluster: see docs/reference/retired-builds.md.
convert: false

meta:
  # 1, 3 or 5. Do not change it after installing: pods know the group by this number.
  replicas: 3
  # An upgrade cannot change storage or storageClass, of either role: see docs/reference/helm.md.
  storage: 10Gi
  # Empty: the cluster's default.
  storageClass: ""
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 1Gi}
  # Like `settings` below, for the meta servers alone.
  settings: {}
  nodeSelector: {}
  tolerations: []

replica:
  # Before you lower it, drain the servers that will go.
  replicas: 3
  storage: 100Gi
  storageClass: ""
  # The server sizes its caches by the memory limit.
  resources:
    requests: {cpu: "2", memory: 4Gi}
    limits: {memory: 4Gi}
  settings: {}
  nodeSelector: {}
  tolerations: []

# Settings of all servers, by section and key, such as {log: {format: json}}.
settings: {}

# Whether two servers of one role may share a Kubernetes node: "required" keeps them apart, and
# leaves pods pending if nodes are too few; "preferred" does so where it can.
antiAffinity: required

zone:
  # Where node.zone comes from. "node": an init container reads the label of the pod's node, for which
  # the chart creates a ClusterRole that may get nodes. "pod": the label of the pod, to which recent
  # versions of Kubernetes copy it. "none": each server is a zone of its own.
  from: node
  label: topology.kubernetes.io/zone

tls:
  # A Secret with ca.crt, gossip.key, and POD.crt and POD.key for every pod. Empty: nothing is
  # encrypted, and whoever reaches a pod may do everything.
  secret: ""

backup:
  # A ReadWriteMany claim, which becomes backup.dir.
  claim: ""
  # A Secret whose entry "key" becomes backup.key_file.
  keySecret: ""

# Further environment of the servers, in the form of a container's: S3 credentials, OTEL_ variables.
env: []
envFrom: []
podAnnotations: {}
serviceAccountAnnotations: {}
priorityClassName: ""
# null leaves the choice of user to the platform, as OpenShift wants.
runAsUser: 65532

# How long a server may take to open its port before it is restarted.
startupSeconds: 1800
# How long an updated server must have been ready, which includes catching up, before the next one stops.
# Kubernetes before 1.34 does not wait for this.
minReadySeconds: 30
# Lets an upgrade or rollback fail, before it changes anything, unless every shard and the meta group can spare any
# one server. Turn it off for an upgrade that is to repair a cluster, or to start one that is stopped.
upgradeCheck:
  enabled: true
  # How long it waits for that. Keep it below helm's --timeout, which is five minutes by default.
  waitSeconds: 120
  # For Argo CD, which cannot tell an upgrade from an install: set it once the cluster runs.
  everySync: false
  # A ResourceQuota must leave room for this pod. null: the same as meta.resources.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {cpu: 500m, memory: 512Mi}
  # Added to podAnnotations, and replacing those of the same name: to keep out a sidecar that never ends, for example.
  podAnnotations: {}
# How long a pod that is told to stop goes on while a shard or the meta group cannot spare it. 0: it does not wait.
stopWaitSeconds: 600
# Lets only one server of each role be evicted at a time.
disruptionBudget: true

networkPolicy:
  # Closes the raft and gossip ports to all other pods.
  enabled: true
  # Who may reach the client ports, as NetworkPolicy peers; include Prometheus. Empty: everybody.
  clients: []

# Objects for the Prometheus Operator and for Grafana's sidecar.
monitoring:
  podMonitor: false
  # With TLS: a Secret whose entry "token" is that of a user with the role viewer.
  tokenSecret: ""
  # --set-file monitoring.rules=deploy/prometheus/alerts.yml
  rules: ""
  # --set-file monitoring.dashboard=deploy/grafana/arion.json
  dashboard: ""
  # The labels by which your Prometheus selects monitors and rules.
  labels: {}

clusterDomain: cluster.local
# Uses the names meta-0.meta and replica-0.replica, to take over the disks of a cluster that the
# manifest of earlier releases made. They resolve only in the same namespace.
shortNames: false
