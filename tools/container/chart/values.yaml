# docs/operate/kubernetes.md explains these values.
replicas: 5
image:
  repository: coord
  tag: ""  # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# What happens when all volumes are empty: empty, backup or never.
# The default is empty for `helm install` and `helm template`, and never for `helm upgrade`.
founding: ""
# 32 hexadecimal digits. The default comes from the namespace and the name of the release.
cell: ""
# Further lines of coordd.conf, such as `lease_ms: 1000`.
settings: {}

tls:
  secret: ""  # a Secret with ca.crt, tls.crt and tls.key, or a member's folder from `coordctl cert`
  name: coord-member  # a DNS name in that certificate, and in no client's
  mode: require  # or allow, while a running cell changes to TLS

storage:
  size: 4Gi
  className: ""
backup:
  claim: ""  # a PersistentVolumeClaim that all pods can mount; turns scheduled backups on

resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 512Mi}
spread: DoNotSchedule  # or ScheduleAnyway: over nodes, if the scheduler can
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
clusterDomain: cluster.local

podMonitor:
  enabled: false  # needs the Prometheus Operator
  labels: {}
