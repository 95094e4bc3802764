{{- range $role := list "meta" "replica" }}
{{- $this := list $ $role }}
{{- $values := index $.Values $role }}
{{- $readsZone := and (eq $role "replica") (eq $.Values.zone.from "node") }}
{{- include "arion.checkStorage" $this }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "arion.set" $this }}
  labels: {{- include "arion.labels" $ | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # servers must find each other before they can become ready
  selector: {{- include "arion.roleSelector" $this | nindent 4 }}
  ports: [{name: arion, port: {{ include "arion.port" $role }}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "arion.set" $this }}
  labels: {{- include "arion.labels" $ | nindent 4 }}
spec:
  serviceName: {{ include "arion.set" $this }}
  replicas: {{ $values.replicas }}
  podManagementPolicy: Parallel
  minReadySeconds: {{ $.Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "arion.roleSelector" $this | nindent 6 }}
  template:
    metadata:
      labels: {{- include "arion.roleSelector" $this | nindent 8 }}
      {{- with $.Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "arion.name" $ }}
      automountServiceAccountToken: false
      enableServiceLinks: false # the injected variables begin with ARION_, as settings do
      terminationGracePeriodSeconds: {{ add $.Values.stopWaitSeconds 100 }} # the extra 100 s allow up to 50 s for the drain, and the rest for shutdown
      {{- include "arion.podAccess" $ | nindent 6 }}
      {{- include "arion.placement" $this | nindent 6 }}
      {{- if $readsZone }}
      initContainers:
        - name: zone
          {{- include "arion.container" $ | nindent 10 }}
          args: [kubernetes-zone, $(NODE), /zone/zone.json, --label, {{ $.Values.zone.label | quote }}, --account, /account]
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          resources: {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: zone, mountPath: /zone}
            - {name: account, mountPath: /account, readOnly: true}
      {{- end }}
      containers:
        - name: arion
          {{- include "arion.container" $ | nindent 10 }}
          args: [{{ $role }}{{ if $readsZone }}, --config, /zone/zone.json{{ end }}{{ if $.Values.convert }}, --convert{{ end }}]
          {{- if or (eq $role "replica") $.Values.stopWaitSeconds }}
          # Keep serving until no quorum needs this server and its leaders have moved. If that fails, the server transfers them on SIGTERM.
          lifecycle: {preStop: {exec: {command: [/usr/bin/arion, {{ $role }}, drain{{ with $.Values.stopWaitSeconds }}, --wait={{ int . }}s{{ end }}]}}}
          {{- end }}
          env: {{- include "arion.env" $this | nindent 12 }}
          {{- with $.Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          ports: [{name: arion, containerPort: {{ include "arion.port" $role }}}]
          startupProbe:
            {{- include "arion.probe" (list $ "/healthz") | nindent 12 }}
            failureThreshold: {{ div $.Values.startupSeconds 5 }}
            terminationGracePeriodSeconds: 30
          livenessProbe:
            {{- include "arion.probe" (list $ "/healthz") | nindent 12 }}
            failureThreshold: 20
            terminationGracePeriodSeconds: 30 # a server that does not respond serves no quorum, so do not wait for its stop hook
          readinessProbe:
            {{- include "arion.probe" (list $ "/readyz") | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            {{- if $readsZone }}
            - {name: zone, mountPath: /zone, readOnly: true}
            {{- end }}
            {{- if $.Values.tls.secret }}
            - {name: certs, mountPath: /certs, readOnly: true}
            {{- end }}
            {{- if $.Values.backup.claim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
            {{- if $.Values.backup.keySecret }}
            - {name: backup-key, mountPath: /backup-key, readOnly: true}
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes: {{- include "arion.volumes" $this | nindent 8 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ $values.storage | quote }}}}
        {{- with $values.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
{{- if $.Values.disruptionBudget }}
---
# Only one pod may be evicted at a time, so that every raft group keeps its majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "arion.set" $this }}
  labels: {{- include "arion.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "arion.roleSelector" $this | nindent 6 }}
{{- end }}
{{- end }}
