image:
  # Build it from deploy/Dockerfile and push it to your registry.
  repository: elanus
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# `roles` runs the Deployments under `roles`, and `nodes` one Deployment whose pods have all roles.
# `standalone` runs one pod with a persistent volume, and needs no other service.
profile: roles

# The configuration file of all processes; any setting can be added. A cluster requires the addresses of etcd and the object store.
# The WAL is in Kafka if brokerList is set, and otherwise in the bucket.
# etcd.rootPath and minio.rootPath default to elanus/NAMESPACE/RELEASE, and msgChannel.chanNamePrefix.cluster to NAMESPACE.RELEASE.
config:
  etcd:
    endpoints: ""
  kafka:
    brokerList: ""
  minio:
    # aws for any S3 service, azure or gcpnative.
    cloudProvider: aws
    address: ""
    bucketName: elanus
    # If true, the keys are not needed; see serviceAccount.annotations.
    useIAM: false
  common:
    security:
      authorizationEnabled: true
  elanus:
    cache:
      # The block cache of each QueryNode and DataNode, 10 GiB. Raise it with the data that they read.
      # Their pods request that much ephemeral storage plus 2 GiB, unless their resources name an amount.
      maxBytes: "10737418240"

secrets:
  # A Secret with the keys cluster-secret, root-password, s3-access-key and s3-secret-key, instead of the values below.
  # A standalone server needs only the root password.
  existingSecret: ""
  # At least 16 characters; authenticates internal RPC. Changing it requires stopping all pods.
  clusterSecret: ""
  # Applies only to the first start.
  rootPassword: ""
  # For Azure, the name and the key of the storage account.
  s3AccessKey: ""
  s3SecretKey: ""
  # For gcpnative instead of these two, the key file of a service account. Its key in an existing Secret is gcp-credential-json.
  gcpCredentialJSON: ""

drain:
  # How long a stopping proxy keeps serving, while Kubernetes removes it from the Service.
  delaySeconds: 5
  # The bound on the whole drain. The pods' grace period is 15 seconds longer. Other nodes warm their caches in its first half.
  timeoutSeconds: 60

# The memory budget is twice the heap, so this gives it 80 % of a container's memory limit.
javaOptions: -XX:MaxRAMPercentage=40

# Each role also accepts affinity, nodeSelector and tolerations, which replace the values further down.
# There are no CPU limits, because a throttled process can miss the renewal of its session.
# The requests are for a first installation. Raise the memory with the loaded data, and the CPUs with the load.
roles:
  coordinator:
    replicas: 2
    resources:
      requests: {cpu: 250m, memory: 2Gi}
      limits: {memory: 2Gi}
  proxy:
    replicas: 2
    resources:
      requests: {cpu: 500m, memory: 2Gi}
      limits: {memory: 2Gi}
  streamingnode:
    replicas: 2
    resources:
      requests: {cpu: 500m, memory: 4Gi}
      limits: {memory: 4Gi}
  querynode:
    replicas: 2
    resources:
      requests: {cpu: 500m, memory: 4Gi}
      limits: {memory: 4Gi}
  datanode:
    replicas: 1
    resources:
      requests: {cpu: 500m, memory: 4Gi}
      limits: {memory: 4Gi}

# The pods of the profile `nodes`, with the same keys as a role.
node:
  replicas: 3
  resources:
    requests: {cpu: 500m, memory: 4Gi}
    limits: {memory: 4Gi}

# The pod of the profile `standalone`, with the keys of a role except replicas.
standalone:
  resources:
    requests: {cpu: 500m, memory: 4Gi}
    limits: {memory: 4Gi}

# The volume of the profile `standalone`. Uninstalling keeps it.
persistence:
  # A PersistentVolumeClaim to use instead of creating one.
  existingClaim: ""
  # Empty selects the default class. Use block storage, because the server relies on file locks and syncs.
  storageClass: ""
  size: 20Gi

service:
  type: ClusterIP
  port: 19530
  annotations: {}

# The internal port accepts only the pods of this release. The lists below hold NetworkPolicy peers.
networkPolicy:
  enabled: true
  # Who may reach the client port. An empty list allows everyone.
  clientsFrom: []
  # Who may reach the management port, by default the pods of this namespace. Add the namespace of Prometheus.
  # An empty list allows only the kubelet's probes. A proxy's console serves the REST API there, so restrict this
  # list whenever you restrict clientsFrom.
  managementFrom:
    - podSelector: {}

serviceAccount:
  # For example eks.amazonaws.com/role-arn, azure.workload.identity/client-id or iam.gke.io/gcp-service-account.
  annotations: {}

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# Whether the pods of a role must run on different nodes (required) or only should (preferred).
# A rolling update starts a pod before it stops one, so `required` needs one more node than replicas.
antiAffinity: preferred
affinity: {}
nodeSelector: {}
tolerations: []

# A PodMonitor for the Prometheus Operator. If your Prometheus also follows the annotations below, set prometheus.io/scrape to "false".
podMonitor:
  enabled: false
  # The labels by which your Prometheus selects its PodMonitors.
  labels: {}
  # A Secret with the `username` and `password` of an administrator. Without it, no series names a collection or a user.
  basicAuthSecret: ""

podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "9091"

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# For further secrets, such as ELANUS_KAFKA_SASLPASSWORD, and for certificates.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
