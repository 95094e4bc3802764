# The defaults are for three or more Kubernetes nodes. docs/operating/kubernetes.md has examples.

image:
  # Required: the repository to which you pushed the image built by `make package`.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of image pull Secrets.
  pullSecrets: []

# Allows servers to convert raft logs written by an earlier release. This cannot be undone. Set it only after
# stopping the whole cluster: see docs/operating/upgrading.md.
convert: false

meta:
  # 1, 3 or 5. Do not change it after installing: the list of meta servers is derived from it.
  replicas: 3
  # An upgrade cannot change storage or storageClass for either role: see docs/reference/helm.md.
  storage: 10Gi
  # Defaults to the Kubernetes cluster's default storage class.
  storageClass: ""
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 1Gi}
  # Like `settings` below, but only for the meta servers.
  settings: {}
  nodeSelector: {}
  tolerations: []

replica:
  # Before reducing this number, drain the servers that will be removed.
  replicas: 3
  storage: 100Gi
  storageClass: ""
  # The server derives its cache sizes from the memory limit.
  resources:
    requests: {cpu: "2", memory: 4Gi}
    limits: {memory: 4Gi}
  settings: {}
  nodeSelector: {}
  tolerations: []

# Settings for all servers, by section and key, such as {log: {format: json}}.
settings: {}

# How to keep servers of the same role on different Kubernetes nodes. "required" leaves pods pending
# if there are too few nodes; "preferred" separates them where possible.
antiAffinity: required

zone:
  # The source of node.zone. "node": an init container reads the label from the pod's node, and the chart
  # creates a ClusterRole that allows this. "pod": the label is read from the pod, because recent versions
  # of Kubernetes copy it there. "none": each server is treated as its own zone.
  from: node
  label: topology.kubernetes.io/zone

tls:
  # A Secret with ca.crt, gossip.key, and POD.crt and POD.key for every pod. It is required unless
  # settings.tls.mode is "accept", which gives full access to anyone who can reach a pod.
  secret: ""

backup:
  # A ReadWriteMany PersistentVolumeClaim to mount as backup.dir.
  claim: ""
  # A Secret whose entry "key" is used as backup.key_file.
  keySecret: ""

# Extra environment variables for the servers, in container spec format, such as S3 credentials or OTEL_ variables.
env: []
envFrom: []
# Extra volumes for the servers, and where to mount them, in pod spec format: for example the CA certificate of a
# private S3 server, or a Kerberos keytab.
extraVolumes: []
extraVolumeMounts: []
podAnnotations: {}
serviceAccountAnnotations: {}
priorityClassName: ""
# Set this to null to let the platform choose the user, as OpenShift requires.
runAsUser: 65532

# How long a server may take to open its port before it is restarted.
startupSeconds: 1800
# How long an updated server must have been ready, which includes catching up, before the next one stops.
# Kubernetes versions before 1.34 do not honour this delay.
minReadySeconds: 30
# Fails an upgrade or rollback before it changes anything, unless every shard and the meta group can tolerate the
# loss of any one server. Disable it for an upgrade that is meant to repair a cluster or start a stopped one.
upgradeCheck:
  enabled: true
  # How long to wait for the check to pass. Keep it below helm's --timeout, which is five minutes by default.
  waitSeconds: 120
  # Runs the check on every sync, because Argo CD cannot distinguish upgrades from installs. Set it once the cluster is up.
  everySync: false
  # A ResourceQuota must leave room for this pod. If null, meta.resources is used.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {cpu: 500m, memory: 512Mi}
  # Merged over the top-level podAnnotations, for example to disable a sidecar that never exits.
  podAnnotations: {}
# How long a terminating pod keeps running while a shard or the meta group needs it for a quorum. 0 disables the wait.
stopWaitSeconds: 600
# Allows only one server of each role to be evicted at a time.
disruptionBudget: true

networkPolicy:
  # Closes the raft and gossip ports to all other pods.
  enabled: true
  # The NetworkPolicy peers that may reach the client ports; include Prometheus. If empty, anyone may connect.
  clients: []

# Objects for the Prometheus Operator and for Grafana's sidecar.
monitoring:
  podMonitor: false
  # Required with TLS: a Secret whose entry "token" holds the token of a user with the viewer role.
  tokenSecret: ""
  # --set-file monitoring.rules=deploy/prometheus/alerts.yml
  rules: ""
  # --set-file monitoring.dashboard=deploy/grafana/arion.json
  dashboard: ""
  # The labels by which your Prometheus selects monitors and rules.
  labels: {}

clusterDomain: cluster.local
# Uses the names meta-0.meta and replica-0.replica, to reuse the disks of a cluster that was created
# from the manifest of an earlier release. These names resolve only in the same namespace.
shortNames: false
