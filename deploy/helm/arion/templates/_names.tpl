{{/* The base name of the release's objects. With "-replica" appended, it must fit the 52-character limit on StatefulSet names. */}}
{{- define "arion.name" -}}
{{- $name := ternary .Release.Name (printf "%s-arion" .Release.Name) (contains "arion" .Release.Name) -}}
{{- if gt (len $name) 44 }}{{ fail "the name of the release is too long for the names of its pods: use at most 38 characters" }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* The name of a role's StatefulSet and Service. Takes (list $ ROLE), as do the next two. */}}
{{- define "arion.set" -}}
{{- $ := index . 0 }}{{ if not $.Values.shortNames }}{{ include "arion.name" $ }}-{{ end }}{{ index . 1 -}}
{{- end }}

{{/* The suffix that follows a pod's name in its DNS name. */}}
{{- define "arion.domain" -}}
{{- $ := index . 0 }}{{ include "arion.set" . }}{{ if not $.Values.shortNames }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}{{ end -}}
{{- end }}

{{- define "arion.roleSelector" -}}
{{ include "arion.selector" (index . 0) }}
app.kubernetes.io/component: {{ index . 1 }}
{{- end }}

{{- define "arion.selector" -}}
app.kubernetes.io/name: arion
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "arion.labels" -}}
{{ include "arion.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The client port of a role. Raft is 10,000 below it, and gossip 20,000. */}}
{{- define "arion.port" -}}
{{- ternary 34601 34801 (eq . "meta") -}}
{{- end }}

{{/* The addresses of the meta servers, separated by commas. */}}
{{- define "arion.metas" -}}
{{- range $i := until (int .Values.meta.replicas) -}}
{{- if $i }},{{ end }}{{ include "arion.set" (list $ "meta") }}-{{ $i }}.{{ include "arion.domain" (list $ "meta") }}:{{ include "arion.port" "meta" }}
{{- end -}}
{{- end }}
