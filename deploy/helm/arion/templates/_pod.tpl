{{/* Parts of a server's pod. Unless noted, each takes (list $ ROLE). */}}

{{/* The fields shared by the server container and the init container. Takes $. */}}
{{- define "arion.container" -}}
image: {{ required "image.repository is required: see docs/operating/kubernetes.md" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The priority, registry and user of every pod. Takes $. */}}
{{- define "arion.podAccess" -}}
securityContext:
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
  fsGroupChangePolicy: OnRootMismatch
  {{- with .Values.runAsUser }}
  runAsUser: {{ int64 . }}
  fsGroup: {{ int64 . }}
  {{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Non-empty if the upgrade check should use a certificate. The check contacts the servers before they are upgraded,
so if the upgrade sets tls.mode to "accept", they may not have TLS enabled yet. Takes $.
*/}}
{{- define "arion.checksWithTLS" -}}
{{- if and .Values.tls.secret (ne (dig "tls" "mode" "" .Values.settings) "accept") }}yes{{ end -}}
{{- end }}

{{/* The environment of a server, which holds its settings. */}}
{{- define "arion.env" -}}
{{- $ := index . 0 }}{{ $role := index . 1 }}{{ $port := include "arion.port" $role -}}
{{- /* Gossip resolves its address only at start-up, when a restarted pod's name may still resolve to its old IP address.
An IPv6 address needs the brackets, and an IPv4 address may have them. */ -}}
{{- $own := dict
  "node.dir" "/data"
  "node.name" "$(POD)"
  "meta.servers" (include "arion.metas" $)
  "rpc.listen" (printf "0.0.0.0:%s" $port)
  "rpc.advertise" (printf "$(POD).%s:%s" (include "arion.domain" .) $port)
  "gossip.advertise" (printf "[$(POD_IP)]:%d" (sub $port 20000)) -}}
{{- if $.Values.tls.secret }}{{ $_ := set $own "tls.certs" "/certs/$(POD)" }}{{ end -}}
{{- if $.Values.backup.claim }}{{ $_ := set $own "backup.dir" "/backups" }}{{ end -}}
{{- if $.Values.backup.keySecret }}{{ $_ := set $own "backup.key_file" "/backup-key/key" }}{{ end -}}
{{- if eq $.Values.zone.from "pod" }}{{ $_ := set $own "node.zone" "$(POD_ZONE)" }}{{ end -}}
{{- $given := dict -}}
{{- range $settings := list $.Values.settings (index $.Values $role).settings }}
{{- range $section, $keys := $settings }}
{{- range $key, $value := $keys }}
{{- $name := printf "%s.%s" $section $key }}
{{- if hasKey $own $name }}{{ fail (printf "settings: the chart sets %s itself" $name) }}{{ end }}
{{- $_ := set $given $name (ternary (toString $value) (toJson $value) (kindIs "string" $value)) }}
{{- end }}
{{- end }}
{{- end -}}
{{- if not (or $.Values.tls.secret (get $given "tls.certs") (eq (get $given "tls.mode") "accept")) -}}
{{- fail "other pods can reach the servers: set tls.secret to require logins, or settings.tls.mode=accept to give everybody full access; see docs/operating/kubernetes.md" -}}
{{- end -}}
- {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
{{- if eq $.Values.zone.from "pod" }}
- {name: POD_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ $.Values.zone.label }}']"}}}
{{- end }}
{{- range $name, $value := merge $own $given }}
- {name: ARION_{{ $name | replace "." "_" | upper }}, value: {{ $value | quote }}}
{{- end }}
{{- /* For the shell under kubectl exec. */}}
- {name: ARION_META, value: {{ include "arion.metas" $ | quote }}}
{{- if $.Values.tls.secret }}
- {name: ARION_CERT, value: "/certs/$(POD)"}
{{- end }}
{{- with $.Values.env }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Takes (list $ PATH). Under tls.mode "only", a server refuses probes without TLS. */}}
{{- define "arion.probe" -}}
httpGet: {path: {{ index . 1 }}, port: arion, scheme: {{ if (index . 0).Values.tls.secret }}HTTPS{{ else }}HTTP{{ end }}}
periodSeconds: 5
timeoutSeconds: 5
{{- end }}

{{- define "arion.placement" -}}
{{- $ := index . 0 }}{{ $selector := include "arion.roleSelector" . | fromYaml -}}
{{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $selector) -}}
affinity:
  podAntiAffinity:
    {{- if eq $.Values.antiAffinity "required" }}
    requiredDuringSchedulingIgnoredDuringExecution: {{- list $apart | toYaml | nindent 6 }}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $apart) | toYaml | nindent 6 }}
    {{- end }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: {{ $.Values.zone.label | quote }}
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- toYaml $selector | nindent 8 }}
{{- with (index $.Values (index . 1)).nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with (index $.Values (index . 1)).tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "arion.volumes" -}}
{{- $ := index . 0 }}{{ $role := index . 1 }}{{ $set := include "arion.set" . -}}
- {name: tmp, emptyDir: {}}
{{- if and (eq $role "replica") (eq $.Values.zone.from "node") }}
- {name: zone, emptyDir: {}}
- name: account
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
{{- with $.Values.tls.secret }}
{{- /* All pods of a set mount the same volume, and each uses its own directory in it. A subPath mount would miss certificate renewals. */}}
- name: certs
  secret:
    secretName: {{ . | quote }}
    defaultMode: 288 # 0440
    items:
      {{- range $i := until (int (index $.Values $role).replicas) }}
      {{- $pod := printf "%s-%d" $set $i }}
      - {key: ca.crt, path: {{ $pod }}/ca.crt}
      - {key: gossip.key, path: {{ $pod }}/gossip.key}
      - {key: {{ $pod }}.crt, path: {{ $pod }}/tls.crt}
      - {key: {{ $pod }}.key, path: {{ $pod }}/tls.key}
      {{- end }}
{{- end }}
{{- with $.Values.backup.claim }}
- {name: backups, persistentVolumeClaim: {claimName: {{ . | quote }}}}
{{- end }}
{{- with $.Values.backup.keySecret }}
- {name: backup-key, secret: {secretName: {{ . | quote }}, defaultMode: 288}}
{{- end }}
{{- with $.Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}
