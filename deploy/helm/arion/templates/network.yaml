{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "arion.name" . }}
  labels: {{- include "arion.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "arion.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "arion.selector" . | nindent 14 }}
    - ports:
        {{- range $role := list "meta" "replica" }}
        - port: {{ include "arion.port" $role }}
        {{- with dig "tls" "anonymous_port_offset" 0 $.Values.settings }}
        - port: {{ add (include "arion.port" $role) . }}
        {{- end }}
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
