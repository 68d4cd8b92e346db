# The names follow those of valkey-helm. A value that this chart does not know is an error.

image:
  registry: ""
  repository: sigrun
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: [] # names of Secrets

nameOverride: ""
fullnameOverride: ""
commonLabels: {}

resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 256Mi}
# A size, or a share of resources.limits.memory. The rest is for the program and its buffers.
maxmemory: 75%

# Further lines for the config file, such as "maxmemory-policy allkeys-lru" for a cache.
valkeyConfig: ""
valkeyLogLevel: notice
env: {} # name: value

# The service always leads to the primary.
service:
  type: ClusterIP
  port: 6379
  annotations: {}

# A volume for the primary, with the append-only file on. Without it, the data goes with the pod.
# Uninstalling keeps the volume.
dataStorage:
  enabled: false
  requestedSize: 8Gi
  className: ""
  accessModes: [ReadWriteOnce]
  persistentVolumeClaimName: "" # use this claim instead of a new one

# Without auth, every pod that can reach the service can read and delete all data.
# Passwords reach the server as files, never as variables or arguments.
auth:
  enabled: false
  # name: {permissions: "~* &* +@all", password: …}. It must include the user "default".
  aclUsers: {}
  # More users, as "user …" lines.
  aclConfig: ""
  # A Secret with the default user's password, under the key aclUsers.default.passwordKey or
  # "default". That user then has all permissions. If the Secret has a key users.conf with
  # "user …" lines, those users exist too.
  usersExistingSecret: ""

# TLS for clients and replicas, instead of plain TCP. Renewed certificates need no restart.
tls:
  enabled: false
  existingSecret: ""
  serverPublicKey: server.crt
  serverKey: server.key
  caPublicKey: ca.crt
  requireClientCertificate: false

# Read-only copies, behind the service NAME-read. They need dataStorage. There is no failover:
# Kubernetes restarts the primary with its volume.
replica:
  enabled: false
  replicas: 2
  replicationUser: default
  minReplicasToWrite: 0
  minReplicasMaxLag: 10
  persistence:
    size: "" # no volume
    storageClass: ""
    accessModes: [ReadWriteOnce]

# A quorum group in place of the primary: it fails over by itself, and loses no acknowledged write.
# It needs dataStorage, and does not go with replica. The service leads to the leader through any pod.
quorum:
  enabled: false
  members: 3 # 3, 5 or 7. A change also needs QUORUM ADD or REMOVE; see docs/operating/containers.md.
  # A Secret with at least 32 random characters under secretKey. Without one, the chart generates it
  # and keeps it across upgrades. That fails with "helm template", which Argo CD uses.
  existingSecret: ""
  secretKey: secret
  # This port of a pod means that very member, as an exporter needs. 0 turns it off.
  localPort: 6380
  # "required" keeps a member pending until it has a node of its own; "preferred" does not.
  # affinity.podAntiAffinity replaces both.
  spread: required

# Each pod serves /metrics and the probes on this port, without a password.
# "enabled" adds a service for it.
metrics:
  enabled: false
  port: 9121
  serviceMonitor:
    enabled: false
    interval: 30s
    extraLabels: {}

# A server that is loading is alive but not ready, so large data sets need no longer limits.
# A customProbe replaces the whole probe.
startupProbe: {enabled: true, initialDelaySeconds: 0, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 60, customProbe: {}}
livenessProbe: {enabled: true, initialDelaySeconds: 0, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6, customProbe: {}}
readinessProbe: {enabled: true, initialDelaySeconds: 0, periodSeconds: 2, timeoutSeconds: 3, failureThreshold: 3, successThreshold: 1, customProbe: {}}

# A pod that is told to stop keeps serving until the services have dropped it.
preStopSeconds: 5
# It then waits for its replicas, or hands over in a group, and saves.
# Allow more time for many gigabytes.
terminationGracePeriodSeconds: 120

# A quorum group always has one.
podDisruptionBudget:
  enabled: false
  maxUnavailable: 1
networkPolicy: {} # the lists "ingress" and "egress" of a NetworkPolicy

serviceAccount:
  create: true
  name: ""
  automount: false
  annotations: {}
podSecurityContext:
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  seccompProfile: {type: RuntimeDefault}
securityContext:
  runAsNonRoot: true
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}

podAnnotations: {}
podLabels: {}
priorityClassName: ""
runtimeClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
extraInitContainers: []
extraContainers: []
extraVolumes: []
extraVolumeMounts: []
