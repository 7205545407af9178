{{- $pod := include "coord.pod" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "coord.name" .) }}
{{- $restarts := and $live (ne (dig "metadata" "annotations" "checksum/pod" "" $live) (sha256sum $pod)) }}
{{- $count := int (dig "spec" "replicas" 0 $live) }}
{{- $ready := int (dig "status" "readyReplicas" 0 $live) }}
{{- /* The controller stops the last pod without looking at the others. That is harmless if this pod is down already. */}}
{{- if and $restarts (lt $ready $count) (gt (mul 2 $ready) $count) (not .Values.upgradeUnready) }}
{{- range lookup "v1" "Pod" .Release.Namespace (print $live.metadata.name "-" (sub $count 1)) | dig "status" "conditions" list }}
{{- if and (eq .type "Ready") (or (eq .status "True") (lt (add1 $ready) $count)) }}
{{- fail (printf "only %d of %d pods are ready, and this upgrade would stop another; repair them first, or set upgradeUnready=true" $ready $count) }}
{{- end }}
{{- end }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "coord.name" . | quote }}
  {{- include "coord.metadata" . | nindent 2 }}
  annotations:
    checksum/pod: {{ sha256sum $pod | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "coord.name" . }}-members
  podManagementPolicy: Parallel  # no pod is ready alone
  # From Kubernetes 1.37 on, an update deletes at once all old pods that have been ready for less than this.
  # The container `pause` paces the restarts instead.
  minReadySeconds: 0
  selector:
    matchLabels:
      {{- include "coord.selector" . | nindent 6 }}
  template:
    {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | quote }}}
{{- if and $restarts (not $ready) }}
---
# A rolling update waits for its first pod, and no pod is ready without a majority. This hook makes Helm
# delete the old StatefulSet, so all pods start with the corrected values. Their volumes stay.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "coord.name" . | quote }}
  {{- include "coord.metadata" . | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec: {{ merge (dict "replicas" 0) (pick $live.spec "serviceName" "selector" "template" "volumeClaimTemplates") | toJson }}
{{- end }}
