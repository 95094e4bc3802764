apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "arion.name" . }}
  labels: {{- include "arion.labels" . | nindent 4 }}
  {{- with .Values.serviceAccountAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- if eq .Values.zone.from "node" }}
{{- $role := printf "%s:%s:zone" .Release.Namespace (include "arion.name" .) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- include "arion.labels" . | nindent 4 }}
rules: [{apiGroups: [""], resources: [nodes], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- include "arion.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role | quote }}}
subjects: [{kind: ServiceAccount, name: {{ include "arion.name" . }}, namespace: {{ .Release.Namespace | quote }}}]
{{- end }}
