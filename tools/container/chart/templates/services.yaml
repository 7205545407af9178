apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  {{- include "coord.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "coord.selector" . | nindent 4 }}
  ports:
    - {name: tcp-coord, port: 7400}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  {{- include "coord.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a member needs its peers to become ready
  selector:
    {{- include "coord.selector" . | nindent 4 }}
  ports:
    - {name: tcp-coord, port: 7400}
