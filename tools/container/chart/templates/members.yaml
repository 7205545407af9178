apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  {{- include "coord.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-members
  podManagementPolicy: Parallel  # no pod is ready alone
  selector:
    matchLabels:
      {{- include "coord.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "coord.selector" . | nindent 8 }}
      annotations:
        checksum/settings: {{ include "coord.settings" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- range $key := list "imagePullSecrets" "nodeSelector" "priorityClassName" "tolerations" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        {{- range $key, $rule := dict "kubernetes.io/hostname" .Values.spread "topology.kubernetes.io/zone" "ScheduleAnyway" }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $rule }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              {{- include "coord.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: coordd
          image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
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
            failureThreshold: 2
          resources: {{ toJson .Values.resources }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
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
          configMap: {name: {{ .Release.Name | quote }}}
        {{- with .Values.tls.secret }}
        - name: tls
          secret: {secretName: {{ quote . }}, defaultMode: 288}  # 0440
        {{- end }}
        {{- with .Values.backup.claim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | quote }}}
