# docs/operate/kubernetes.md explains these values.
replicas: 5
image:
  repository: coord
  tag: ""  # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# What the pods start from when all volumes are empty: never (they wait for `coordctl found`), backup or empty.
founding: never
# 32 hexadecimal digits. The default comes from the namespace and the name of the objects.
cell: ""
# Further lines of coordd.conf, such as `lease_ms: 1000`.
settings: {}

# The chart needs tls.secret, or tls.mode=off.
tls:
  secret: ""  # a Secret with ca.crt, tls.crt and tls.key, or a member's folder from `coordctl cert`
  name: coord-member  # a DNS name in that certificate, and in no client's
  mode: require  # allow, while a running cell changes to TLS; off lets everybody read and change everything

storage:
  size: 4Gi
  className: ""
backup:
  claim: ""  # a PersistentVolumeClaim that all pods can mount; turns scheduled backups on

resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 512Mi}
spread: DoNotSchedule  # ScheduleAnyway spreads the pods only if it can
minNodes: 0  # that DoNotSchedule needs; 0: three, but one if the cell may run on fewer already
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
commonLabels: {}  # on all objects
# Replaces the user and group 65532. On OpenShift, which assigns them, give {runAsNonRoot: true}.
podSecurityContext: {}
# The name of the objects and their volumes. The default is the name that is installed, and for a new cell
# fullnameOverride, RELEASE, or RELEASE-coord as a dependency. Never change it: another name gets empty volumes.
objectName: ""
fullnameOverride: ""
# A new pod waits this long before its server starts. It must exceed the time for which DNS caches keep the old pod's address.
minReadySeconds: 35
upgradeUnready: false  # let an upgrade restart pods while another is not ready
clusterDomain: cluster.local

service:
  type: ClusterIP  # NodePort or LoadBalancer serve clients outside the cluster
  annotations: {}
  nodePort: 0  # 0: any
  externalTrafficPolicy: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []

networkPolicy:
  enabled: false
  clients: []  # peers, as in a NetworkPolicy's `from`; the default is this namespace
  metrics: []  # likewise

podMonitor:
  enabled: false  # needs the Prometheus Operator
  labels: {}
