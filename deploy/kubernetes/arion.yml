# Three meta and three replica servers, each with a disk and a name of its own.
#
#   kubectl apply -f deploy/kubernetes/arion.yml
#   kubectl exec -it meta-0 -- arion shell --meta meta-0.meta:34601
#
# Servers know each other by name, so a pod may come back with another address. Clients must
# reach the pods' addresses: run them in the cluster. More replica servers: raise replicas.
# Fewer: first arion node drain replica-N.replica:34801 --wait, which moves its data away.
# To secure it, mount the directories of docs/security.md and set ARION_TLS_CERTS.
apiVersion: v1
kind: Service
metadata: {name: meta}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # they become ready by finding each other
  selector: {app: arion-meta}
  ports: [{name: arion, port: 34601}]
---
apiVersion: v1
kind: Service
metadata: {name: replica}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: arion-replica}
  ports: [{name: arion, port: 34801}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: meta}
spec:
  serviceName: meta
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 30 # to catch up before an update takes the next one
  selector: {matchLabels: {app: arion-meta}}
  template:
    metadata: {labels: {app: arion-meta}}
    spec:
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: arion-meta}}
      containers:
        - name: arion
          image: arion:0.1.0
          args: [meta]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ARION_NODE_DIR, value: /data}
            - {name: ARION_META_SERVERS, value: "meta-0.meta:34601,meta-1.meta:34601,meta-2.meta:34601"}
            - {name: ARION_RPC_LISTEN, value: "0.0.0.0:34601"}
            - {name: ARION_RPC_ADVERTISE, value: "$(POD).meta:34601"}
          ports: [{name: arion, containerPort: 34601}]
          readinessProbe: {httpGet: {path: /readyz, port: arion}}
          livenessProbe: {httpGet: {path: /healthz, port: arion}, initialDelaySeconds: 60, failureThreshold: 10}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: replica}
spec:
  serviceName: replica
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 30 # to catch up before an update takes the next one
  selector: {matchLabels: {app: arion-replica}}
  template:
    metadata: {labels: {app: arion-replica}}
    spec:
      enableServiceLinks: false
      terminationGracePeriodSeconds: 100 # up to 40 for the drain, the rest for the stop
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: arion-replica}}
      containers:
        - name: arion
          image: arion:0.1.0
          args: [replica]
          # Leaders move away while the server still serves. Should that fail, SIGTERM hands them over.
          lifecycle: {preStop: {exec: {command: [/usr/bin/arion, replica, drain]}}}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ARION_NODE_DIR, value: /data}
            # Three quarters of the limit below: the rest is for what nobody counts.
            - {name: ARION_NODE_MEMORY, value: 3GB}
            - {name: ARION_META_SERVERS, value: "meta-0.meta:34601,meta-1.meta:34601,meta-2.meta:34601"}
            - {name: ARION_RPC_LISTEN, value: "0.0.0.0:34801"}
            - {name: ARION_RPC_ADVERTISE, value: "$(POD).replica:34801"}
          resources: {limits: {memory: 4Gi}}
          ports: [{name: arion, containerPort: 34801}]
          readinessProbe: {httpGet: {path: /readyz, port: arion}}
          livenessProbe: {httpGet: {path: /healthz, port: arion}, initialDelaySeconds: 60, failureThreshold: 10}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Gi}}}
---
# One at a time may be evicted, so that every shard keeps its majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: meta}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: arion-meta}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: replica}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: arion-replica}}}
