{{- $service := .Values.service | default dict -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coord.name" . | quote }}
  {{- include "coord.metadata" . | nindent 2 }}
  {{- with $service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- range $key, $value := pick $service "type" "externalTrafficPolicy" "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- with $value }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "coord.selector" . | nindent 4 }}
  ports:
    - {name: tcp-coord, port: 7400{{ with $service.nodePort }}, nodePort: {{ . }}{{ end }}}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coord.name" . }}-members
  {{- include "coord.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a member needs its peers to become ready
  selector:
    {{- include "coord.selector" . | nindent 4 }}
  ports:
    - {name: tcp-coord, port: 7400}
