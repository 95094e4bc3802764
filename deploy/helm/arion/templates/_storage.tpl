{{/* Converts a size to bytes. Kubernetes normalises sizes, such as 1.5Gi to 1536Mi, so they cannot be compared as strings. */}}
{{- define "arion.bytes" -}}
{{- $number := regexFind "^[0-9.]+" . -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- mulf $number (get $units (trimPrefix $number .)) | ceil | int64 -}}
{{- end }}

{{/*
Fails early if the values change the volume claim of an existing StatefulSet. Otherwise Kubernetes would reject
the change only after Helm had already updated the other StatefulSet. Takes (list $ ROLE).
*/}}
{{- define "arion.checkStorage" -}}
{{- $ := index . 0 }}{{ $role := index . 1 }}{{ $values := index $.Values $role -}}
{{- range dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "arion.set" .)) -}}
{{- $size := .spec.resources.requests.storage }}{{ $class := .spec.storageClassName | default "" -}}
{{- if ne (include "arion.bytes" $size) (include "arion.bytes" $values.storage) -}}
{{- fail (printf "%s.storage is %s, and an upgrade cannot change it to %s: see \"Expanding the disks\" in docs/reference/helm.md" $role $size $values.storage) -}}
{{- end -}}
{{- if ne $class ($values.storageClass | default "") -}}
{{- fail (printf "%s.storageClass is %q, and an upgrade cannot change it" $role $class) -}}
{{- end -}}
{{- end -}}
{{- end }}
