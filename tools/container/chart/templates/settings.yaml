{{- if not (regexMatch "^[0-9a-fA-F]{32}$" (include "coord.cell" . | replace "-" "")) }}
{{- fail "cell: expected 32 hexadecimal digits, as a string" }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" (include "coord.name" .)) }}
{{- fail "the name of the release, objectName or fullnameOverride must start with a letter, and have at most 52 characters and no dot" }}
{{- end }}
{{- if and (eq (include "coord.founding" .) "backup") (not .Values.backup.claim) }}
{{- fail "founding: backup needs backup.claim" }}
{{- end }}
{{- $members := list }}
{{- range $i := until (int .Values.replicas) }}
{{- $members = append $members (printf "%d=%s-%d.%s:7400" (add1 $i) (include "coord.name" $) $i (include "coord.domain" $)) }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "coord.name" . | quote }}
  {{- include "coord.metadata" . | nindent 2 }}
  annotations:
    coord/chart: {{ .Template.BasePath | quote }}
  {{- if include "coord.isNew" . }}
    coord/new: "yes"
  {{- end }}
data:
  coordd.conf: |
    members = {{ join "," $members }}
    founding = {{ include "coord.founding" . }}
    {{- include "coord.settings" . | trim | nindent 4 }}
