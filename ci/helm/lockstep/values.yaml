# The settings of the chart. docs/operations/kubernetes.md has examples and the procedures for scaling.

# Load the image into the cluster, or push it to your own registry and name it here.
image:
  repository: localhost/lockstep/lockstep
  tag: latest
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of voters. Change it with `helm upgrade`, not with `kubectl scale`.
# Before you lower it, remove the members from the cluster with DELETE /remove.
replicaCount: 3

# Replaces the prefix of all object names, which is otherwise derived from the release name.
fullnameOverride: ""
clusterDomain: cluster.local

# The service for clients. The service of the read replicas has the same settings.
service:
  type: ClusterIP
  port: 4001
  annotations: {}

# Each secretName names an existing Secret in the release's namespace. An empty name turns the feature off.
auth:
  # The key users.json is the -auth file. It must grant `ready` to the user `*`, for the readiness probe.
  secretName: ""
  # The user as which new pods join. It needs a plain-text password and the permission `join`.
  joinAs: node
tls:
  http:
    # The keys tls.crt and tls.key, and ca.crt if verifyClient is true.
    secretName: ""
    verifyClient: false
  # Mutual TLS between nodes, with certificates. Set either this or clusterSecret.
  node:
    # The keys tls.crt, tls.key and ca.crt.
    secretName: ""
    # A name in the certificate, which all nodes share. The default is the name of the client service.
    serverName: ""
# TLS between nodes, with a shared secret.
clusterSecret:
  # The key cluster.secret is the -cluster-secret-file.
  secretName: ""

# Each of these four is the content of a JSON file of lockstepd, and an empty one turns its feature off. The files go
# into a ConfigMap, so write ${NAME} in place of a secret. A change restarts the voters, one at a time.
# -auto-backup, such as {type: s3, interval: 5m, sub: {region: eu-west-1, bucket: backups, path: db.sqlite.gz}}
autoBackup: {}
# -auto-restore. A cluster with data ignores it, and a new one starts empty if there is no backup.
autoRestore: {}
# -archive, for point-in-time recovery.
archive: {}
# -cdc-config, such as {endpoint: feed} or {endpoint: "https://cdc.example.com/events?token=${CDC_TOKEN}"}
cdc: {}

credentials:
  # Each key of this Secret becomes an environment variable of the voters, such as AWS_SECRET_ACCESS_KEY or CDC_TOKEN.
  secretName: ""
# Encrypts the backups and the archive.
encryption:
  # The key backup.key holds one encryption key a line. The first encrypts, and all decrypt.
  secretName: ""
  # Refuses to restore anything that is not encrypted.
  required: false

# SQLite extensions, which the voters and the read replicas all load.
extensions:
  # A volume without its name, such as {configMap: {name: extensions}}. It is mounted at /extensions.
  volume: {}
  # Libraries, directories or archives, relative to that volume or absolute. The default is every file of the volume.
  paths: []

serviceAccount:
  create: false
  # With `create` the default is the name of the client service, and otherwise the namespace's default account.
  name: ""
  # For the account that the chart creates, such as eks.amazonaws.com/role-arn.
  annotations: {}
  # Mounts the token for the Kubernetes API, which Lockstep does not use. EKS mounts a token of its own for a role.
  automountToken: false

# Voluntary evictions, such as a drain, take at most this many voters at a time.
podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# Nodes that hold all data but do not vote, in a second StatefulSet with its own service.
readReplicas:
  replicaCount: 0
  # The leader removes a read replica that it has not heard from for this long, as after a scale-down.
  removeAfter: 1h
  # Any key from `persistence` to the end of this file may be repeated here, with a value for read replicas only.
  # Maps are merged with the voters' maps, and lists replace the voters' lists.

persistence:
  size: 10Gi
  # An empty name selects the default storage class.
  storageClass: ""

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# Keeps the pods of a StatefulSet on different machines: `required`, `preferred` or `none`.
# Use `required` in production; it leaves pods pending if there are too few machines.
# Unless it is `none`, the scheduler also prefers different zones.
antiAffinity: preferred
nodeAffinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""

podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# A pod is ready when it has a leader and has caught up. With /readyz?noleader, the service keeps
# its endpoints while the quorum is lost, so reads at level `none` still work.
readinessPath: /readyz
# A terminating pod keeps serving for this long, until the services no longer route to it.
preStopSeconds: 5

# Further flags of lockstepd, such as -fk or -log-format=json, and further environment variables.
extraArgs: []
extraEnv: []
# Further volumes and their mounts, in Kubernetes' form, such as a shared file system for backups.
extraVolumes: []
extraVolumeMounts: []
