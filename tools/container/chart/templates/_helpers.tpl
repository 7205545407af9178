{{- define "coord.selector" -}}
app.kubernetes.io/name: coord
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "coord.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "coord.selector" . | nindent 2 }}
{{- end }}

{{- define "coord.domain" -}}
{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "coord.cell" -}}
{{ .Values.cell | default (printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | trunc 32) }}
{{- end }}

{{- define "coord.founding" -}}
{{ .Values.founding | default (ternary "empty" "never" .Release.IsInstall) }}
{{- end }}

{{/* The settings that a server reads only at its start. A change restarts the pods. */}}
{{- define "coord.settings" -}}
{{- $own := dict "cell" (include "coord.cell" .) "listen" "0.0.0.0:7400" "metrics_listen" "0.0.0.0:7480" }}
{{- if .Values.tls.secret }}
{{- $own = merge $own (dict "tls" .Values.tls.mode "tls_dir" "/etc/coord-tls" "tls_members" (print "*=" .Values.tls.name)) }}
{{- end }}
{{- if .Values.backup.claim }}
{{- $own = set $own "backup_dir" "/var/backups/coord" }}
{{- end }}
{{- range $key, $value := .Values.settings }}
{{- if has $key (list "cell" "dir" "founding" "members" "memory" "seat") }}
{{- fail (printf "settings.%s: the chart sets this itself" $key) }}
{{- end }}
{{- if regexMatch "[\r\n]" (print $key $value) }}
{{- fail (printf "settings.%s: a setting has one line" $key) }}
{{- end }}
{{- if not (kindIs "invalid" $value) }}
{{- $own = set $own $key (ternary $value (int64 $value) (kindIs "string" $value)) }}
{{- end }}
{{- end }}
{{- range $key, $value := $own }}
{{ $key }} = {{ $value }}
{{- end }}
{{- end }}
