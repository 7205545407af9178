{{- if not (has (toString .Values.replicas) (list "1" "3" "5" "7")) }}
{{- fail "replicas: expected 1, 3, 5 or 7" }}
{{- end }}
{{- if not (has (include "coord.founding" .) (list "empty" "backup" "never")) }}
{{- fail "founding: expected empty, backup or never" }}
{{- end }}
{{- if not (regexMatch "^[0-9a-fA-F]{32}$" (include "coord.cell" . | replace "-" "")) }}
{{- fail "cell: expected 32 hexadecimal digits, as a string" }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" .Release.Name) }}
{{- fail "the name of the release must start with a letter, and have at most 52 characters and no dot" }}
{{- end }}
{{- if and (eq .Values.founding "backup") (not .Values.backup.claim) }}
{{- fail "founding: backup needs backup.claim" }}
{{- end }}
{{- $members := list }}
{{- range $i := until (int .Values.replicas) }}
{{- $members = append $members (printf "%d=%s-%d.%s:7400" (add1 $i) $.Release.Name $i (include "coord.domain" $)) }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name | quote }}
  {{- include "coord.metadata" . | nindent 2 }}
data:
  coordd.conf: |
    members = {{ join "," $members }}
    founding = {{ include "coord.founding" . }}
    {{- include "coord.settings" . | trim | nindent 4 }}
