{{- /*
A rolling update stops the pod with the highest number first, even while a lower one is down, and no
disruption budget applies to it. This hook therefore fails the upgrade before it changes anything, unless every
raft group can tolerate the loss of any one server. It is skipped for a conversion, because the cluster is stopped.

Argo CD renders every sync as an install, and runs pre-upgrade hooks even before the first, when there is no cluster.
An install therefore defines only the rollback hook, which Helm reads from the revision that it rolls back to.
*/}}
{{- if and .Values.upgradeCheck.enabled (not .Values.convert) }}
{{- $pod := printf "%s-0" (include "arion.set" (list . "meta")) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "arion.name" . }}-upgrade-check
  labels: {{- include "arion.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ if or .Release.IsUpgrade .Values.upgradeCheck.everySync }}pre-upgrade,{{ end }}pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded # keep a failed hook so that its log can be read
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "arion.roleSelector" (list . "upgrade-check") | nindent 8 }}
      {{- with merge (dict) (.Values.upgradeCheck.podAnnotations | default dict) (.Values.podAnnotations | default dict) }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- include "arion.podAccess" . | nindent 6 }}
      {{- with .Values.meta.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.meta.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: check
          {{- include "arion.container" . | nindent 10 }}
          args: [node, check_stop, --wait_for={{ int .Values.upgradeCheck.waitSeconds }}s]
          env:
            - {name: ARION_META, value: {{ include "arion.metas" . | quote }}}
            {{- if include "arion.checksWithTLS" . }}
            - {name: ARION_CERT, value: /certs}
            {{- end }}
          resources: {{- .Values.upgradeCheck.resources | default .Values.meta.resources | toYaml | nindent 12 }}
          {{- if include "arion.checksWithTLS" . }}
          volumeMounts: [{name: certs, mountPath: /certs, readOnly: true}]
      volumes:
        - name: certs
          secret:
            secretName: {{ .Values.tls.secret | quote }}
            defaultMode: 288 # 0440
            items:
              - {key: ca.crt, path: ca.crt}
              - {key: {{ $pod }}.crt, path: tls.crt}
              - {key: {{ $pod }}.key, path: tls.key}
          {{- end }}
{{- end }}
