# The values have the same names as in valkey-helm. The chart rejects unknown values.

global:
  imageRegistry: "" # overrides image.registry
  imagePullSecrets: []

image:
  registry: ""
  repository: sigrun
  tag: "" # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: [] # names of Secrets

nameOverride: ""
fullnameOverride: ""
commonLabels: {}

resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 256Mi}
# The limit on the data: a size, or a percentage of resources.limits.memory. The default is 7/8 of that limit less
# 48 MiB, but at least a quarter: 176 MiB of 256Mi, 848 MiB of 1Gi. Without a limit, it is half of the node's memory.
maxmemory: ""

# Additional lines for the config file, such as "maxmemory-policy allkeys-adaptive" for a cache.
valkeyConfig: ""
valkeyLogLevel: notice
env: {} # name: value

# The service for clients. It reaches the primary, the leader of a quorum group, or that of any shard.
service: &service
  type: ClusterIP
  port: 6379
  annotations: {}
  nodePort: 0 # 0 lets Kubernetes choose
  clusterIP: ""
  appProtocol: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []

# A volume for the primary or for each quorum member. It also enables the primary's append-only file.
# Without a volume, the data is lost when the pod is deleted.
dataStorage:
  enabled: false
  requestedSize: 8Gi
  className: ""
  accessModes: [ReadWriteOnce]
  persistentVolumeClaimName: "" # use this claim instead of a new one
  keepPvc: true # with false, uninstalling deletes the new claims and their data, unless quorum.shards is set
  subPath: ""
  # Labels and annotations for new claims. Kubernetes does not allow changing them in an upgrade.
  labels: {}
  annotations: {}

# A tier for each server: values beyond maxmemory go to a volume, which should be on a local SSD.
# The tier is no copy of the data. Snapshots and the AOF still hold all values, so size dataStorage for them.
tier:
  enabled: false
  # The size of the volume. tier-max-size is 90% of it, less resources.limits.memory for the keys that a shutdown
  # leaves there. Values can fill three quarters of tier-max-size.
  size: 20Gi
  # By default the volume is an emptyDir, and the pod requests its size as ephemeral-storage.
  # A claim outlasts the pod, so a server with its own data volume restarts faster. A quorum member does not.
  # Kubernetes does not allow adding or changing a claim in an upgrade. Delete the StatefulSets first, with
  # "kubectl delete --cascade=orphan".
  persistent: false
  className: "" # of the claim

# Without auth, every pod that can reach the service can read and delete all data.
# Passwords reach the server as files, never as environment variables or arguments.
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

# Read-only replicas, behind the service NAME-read. They need dataStorage. There is no failover:
# Kubernetes restarts the primary with its volume, and the replicas serve reads in the meantime.
replica:
  enabled: false
  replicas: 2
  replicationUser: default
  minReplicasToWrite: 0
  minReplicasMaxLag: 10
  service:
    <<: *service
    enabled: true
  persistentVolumeClaimRetentionPolicy: {} # for the replicas' StatefulSet
  persistence:
    size: "" # empty means no volume
    storageClass: ""
    accessModes: [ReadWriteOnce]

# High availability: a quorum group in place of the primary. It fails over, and loses no acknowledged write.
# It requires dataStorage, and cannot be combined with replica. Every member forwards clients to the leader.
quorum:
  enabled: false
  members: 3 # 3, 5 or 7. A change also needs QUORUM ADD or REMOVE; see docs/operating/kubernetes.md.
  # The number of groups in a cluster, up to 64. A change moves the slots. 0 is a plain group, and 1 converts such a group.
  # With 2 or more, applications need cluster clients inside Kubernetes. With tls, the certificate must be valid for
  # *.NAMESPACE.svc. All other values apply to each shard. In your own podAntiAffinity or topologySpreadConstraints,
  # tell the shards apart with "matchLabelKeys: [app.kubernetes.io/component]".
  shards: 0
  # For the Jobs that add and drain shards. With auth enabled, their user needs +info +quorum|shard.
  jobUser: default
  jobResources:
    requests: {cpu: 10m, memory: 64Mi}
  # A Secret with at least 32 random characters under secretKey. Without one, the chart generates it
  # and keeps it across upgrades. With Argo CD or "helm template" it cannot be kept, so provide your own.
  existingSecret: ""
  secretKey: secret
  # Connections to this port are never forwarded to the leader. Use it for exporters. 0 disables it.
  localPort: 6380
  # The quorum-priority of each pod, by ordinal. With [1], pod 0 leads whenever it is healthy. Pods not listed have 0.
  priorities: []
  # "required" keeps a member pending until it has a node of its own; "preferred" lets members share a node.
  # affinity.podAntiAffinity overrides this value.
  spread: required
  # Set this if INFO quorum shows member addresses that contain "-headless", as created by an earlier chart. A member
  # cannot start under another address. "helm upgrade" detects this case, but Argo CD and a reinstallation cannot.
  headlessAddresses: false

# A CronJob that runs "sigrun backup" through the service; see docs/guides/backup.md.
backup:
  enabled: false
  schedule: "0 3 * * *"
  # Archive every write, for a restore to any point in time. A Deployment then replaces the CronJob, and takes a backup
  # every 24 hours. If only one node can mount the claim, scale that Deployment to 0 before a restore.
  follow: false
  keep: 7 # 0 keeps all
  # Store the backups either in an existing PersistentVolumeClaim or in S3.
  persistentVolumeClaimName: ""
  s3:
    url: "" # s3://bucket/prefix
    endpoint: "" # defaults to Amazon S3
    # A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_REGION.
    # Without one, the service account needs an IAM role.
    existingSecret: ""
  # Public keys from age-keygen, for which the files are encrypted. The backup pod has no private key, so pass yours in:
  # kubectl exec -i deployment/NAME-backup -- sigrun backup log STORE --identity=/dev/stdin < KEY-FILE
  recipients: []
  user: default # with auth enabled, this user needs +ping +info +replconf +psync; for shards, see docs/tools/backup.md
  host: "" # defaults to the service's name; with tls, the certificate must be valid for this name
  extraArgs: []
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  # A restore runs only when you start it: kubectl create job restore --from=cronjob/NAME-restore
  # By default, it restores the newest backup and any writes archived since.
  restore:
    user: "" # defaults to backup.user; it must be allowed to write all keys
    identitySecret: "" # for encrypted backups: a Secret whose key "identity" has the file from age-keygen
    extraArgs: [] # such as --id=ID, --before=POSITION or --replace

# Each pod serves /metrics and the probes on this port, without a password.
# "enabled" only controls whether the chart creates the objects below.
metrics:
  enabled: false
  port: 9121
  service: {enabled: true, annotations: {}, extraLabels: {}}
  # For the Prometheus Operator. Enable either serviceMonitor or podMonitor.
  serviceMonitor: &monitor
    enabled: false
    interval: 30s
    scrapeTimeout: ""
    extraLabels: {}
    additionalLabels: {} # the same as extraLabels
    annotations: {}
    honorLabels: false
    relabelings: []
    metricRelabelings: []
    podTargetLabels: []
  podMonitor: *monitor
  # The alerts of monitoring/alerts.yaml, for this release.
  prometheusRule:
    enabled: false
    extraLabels: {}
    extraAnnotations: {}
    disabled: [] # names of alerts
    rules: [] # additional rules, rendered as Helm templates
    selector: "" # such as job="cache", if you scrape the pods yourself or relabel their job
  # A ConfigMap for Grafana's sidecar. One dashboard shows all releases, so turn it on in only one.
  dashboard:
    enabled: false
    labels: {grafana_dashboard: "1"}
    annotations: {}

# A server passes the startup and liveness probes while it loads data, so these limits also suit large data sets.
# A customProbe replaces the whole probe.
startupProbe: {enabled: true, initialDelaySeconds: 0, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 60, customProbe: {}}
livenessProbe: {enabled: true, initialDelaySeconds: 0, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6, customProbe: {}}
readinessProbe: {enabled: true, initialDelaySeconds: 0, periodSeconds: 2, timeoutSeconds: 3, failureThreshold: 3, successThreshold: 1, customProbe: {}}

# A terminating pod keeps serving for this long, so that services can stop routing to it.
preStopSeconds: 5
# The server then waits for its replicas or transfers leadership, and saves its data.
# Allow more time if you store many gigabytes.
terminationGracePeriodSeconds: 120

# A quorum group always gets a disruption budget.
podDisruptionBudget:
  enabled: false
  maxUnavailable: 1
  minAvailable: null # replaces maxUnavailable
  unhealthyPodEvictionPolicy: ""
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

workloadAnnotations: {}
podAnnotations: {}
podLabels: {}
priorityClassName: ""
runtimeClassName: ""
nodeSelector: {}
tolerations: []
affinity: {} # without a podAntiAffinity, the pods prefer different nodes and zones
topologySpreadConstraints: []
extraInitContainers: []
extraContainers: []
extraVolumes: []
extraVolumeMounts: []
