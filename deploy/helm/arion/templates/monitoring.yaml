{{- $labels := merge (include "arion.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "arion.name" . }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "arion.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: arion
      # The alerts and the dashboard expect this job name. Servers are labelled by name because pod addresses change.
      relabelings:
        - {action: replace, targetLabel: job, replacement: arion}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        # This label distinguishes clusters that are monitored by the same Prometheus.
        - action: replace
          targetLabel: arion_cluster
          replacement: {{ printf "%s/%s" .Release.Namespace (include "arion.name" .) | quote }}
      {{- with .Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: arion
        ca: {secret: {name: {{ . | quote }}, key: ca.crt}}
      authorization:
        credentials:
          name: {{ required "monitoring.tokenSecret is required with TLS: /metrics needs a token" $.Values.monitoring.tokenSecret | quote }}
          key: token
      {{- end }}
{{- end }}
{{- with .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "arion.name" $ }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  groups: {{- required "monitoring.rules is not a file of rules: use --set-file" (fromYaml .).groups | toYaml | nindent 4 }}
{{- end }}
{{- with .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "arion.name" $ }}-dashboard
  labels: {{- merge (dict "grafana_dashboard" "1") $labels | toYaml | nindent 4 }}
data:
  arion.json: {{ mustFromJson . | toJson | quote }}
{{- end }}
