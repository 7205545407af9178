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
{{- /* The lookup is empty for tools that only render the chart. They run no rollback hooks. */}}
{{- if and (not .Values.founding) (include "coord.isNew" .) (lookup "v1" "ConfigMap" .Release.Namespace "") }}
---
# Takes the place of the settings above after a rollback to this revision.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "coord.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "coord.labels" (list . (dict "app.kubernetes.io/managed-by" "Helm")) | nindent 4 }}
  annotations:
    coord/chart: {{ .Template.BasePath | quote }}
    helm.sh/hook: post-rollback
    meta.helm.sh/release-name: {{ .Release.Name | quote }}
    meta.helm.sh/release-namespace: {{ .Release.Namespace | quote }}
data:
  coordd.conf: |
    members = {{ join "," $members }}
    founding = never
    {{- include "coord.settings" . | trim | nindent 4 }}
{{- end }}
