{{- define "coord.pod" -}}
metadata:
  labels:
    {{- include "coord.labels" (list . .Values.podLabels) | nindent 4 }}
  annotations:
    checksum/settings: {{ include "coord.settings" . | sha256sum | quote }}
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- range $key := list "affinity" "imagePullSecrets" "nodeSelector" "priorityClassName" "tolerations" }}
  {{- with get $.Values $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  securityContext:
    {{- $own := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
    {{- $given := .Values.podSecurityContext | default (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) }}
    {{- mergeOverwrite $own $given | toYaml | nindent 4 }}
  topologySpreadConstraints:
    {{- range $key, $rule := dict "kubernetes.io/hostname" (.Values.spread | default "DoNotSchedule") "topology.kubernetes.io/zone" "ScheduleAnyway" }}
    - topologyKey: {{ $key }}
      maxSkew: 1
      whenUnsatisfiable: {{ $rule }}
      {{- if eq $rule "DoNotSchedule" }}
      minDomains: {{ include "coord.minNodes" $ }}
      {{- end }}
      nodeTaintsPolicy: Honor
      labelSelector:
        matchLabels:
          {{- include "coord.selector" $ | nindent 10 }}
    {{- end }}
  {{- $confined := dict "readOnlyRootFilesystem" true "allowPrivilegeEscalation" false "capabilities" (dict "drop" (list "ALL")) }}
  {{- with include "coord.pauseSeconds" . }}
  initContainers:
    - name: pause  # until DNS caches have this pod's new address
      image: {{ include "coord.image" $ | quote }}
      imagePullPolicy: {{ $.Values.image.pullPolicy }}
      command: [sleep, {{ quote . }}]
      resources: {{ toJson $.Values.resources }}
      securityContext: {{ toJson $confined }}
  {{- end }}
  containers:
    - name: coordd
      image: {{ include "coord.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [coordd, serve, --dir, /var/lib/coord/data, --config, /etc/coord/coordd.conf]
      env:  # for `kubectl exec`
        - {name: COORD_ENDPOINTS, value: "127.0.0.1:7400"}
        - {name: TMPDIR, value: /var/lib/coord}
        {{- if .Values.tls.secret }}
        - {name: COORD_TLS, value: /etc/coord-tls}
        - {name: COORD_SERVER_NAME, value: {{ .Values.tls.name | quote }}}
        {{- end }}
      ports:
        - {name: coord, containerPort: 7400}
        - {name: metrics, containerPort: 7480}
      startupProbe:  # a large state takes time to load
        httpGet: {path: /healthz, port: metrics}
        periodSeconds: 2
        timeoutSeconds: 7
        failureThreshold: 300
      livenessProbe:
        httpGet: {path: /healthz, port: metrics}
        timeoutSeconds: 7
      readinessProbe:
        httpGet: {path: /readyz, port: metrics}
        periodSeconds: 2
        timeoutSeconds: 7
        # All pods fail this probe while the cell has no leader, and from Kubernetes 1.37 on an update deletes
        # at once all old pods that are not ready. So a pod stays ready through an outage of a minute.
        failureThreshold: 30
      resources: {{ toJson .Values.resources }}
      securityContext: {{ toJson $confined }}
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - {name: data, mountPath: /var/lib/coord}
        - {name: settings, mountPath: /etc/coord, readOnly: true}
        {{- if .Values.tls.secret }}
        - {name: tls, mountPath: /etc/coord-tls, readOnly: true}
        {{- end }}
        {{- if .Values.backup.claim }}
        - {name: backups, mountPath: /var/backups/coord}
        {{- end }}
  volumes:
    - name: settings
      configMap: {name: {{ include "coord.name" . | quote }}}
    {{- with .Values.tls.secret }}
    - name: tls
      secret: {secretName: {{ quote . }}, defaultMode: 288}  # 0440
    {{- end }}
    {{- with .Values.backup.claim }}
    - name: backups
      persistentVolumeClaim: {claimName: {{ quote . }}}
    {{- end }}
{{- end }}
