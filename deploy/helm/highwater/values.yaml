# See docs/kubernetes.md.

image:
  # Required, such as registry.example/highwater.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# combined: one StatefulSet of brokers, whose first pods are also the controllers.
# separate: one StatefulSet of controllers, and one of brokers.
# This cannot change after the installation.
roles: combined

brokers:
  # Decommission a broker before you lower this.
  replicas: 3
  storage:
    size: 20Gi
    # Empty selects the cluster's default class.
    className: ""
  resources:
    requests:
      cpu: "1"
      memory: 1Gi
  nodeSelector: {}
  tolerations: []

controllers:
  # The number of voters. After the installation, it can only rise from 1.
  replicas: 3
  # Set this when you raise `replicas` from 1, and keep it. See docs/kubernetes.md#grow-from-one-pod.
  grown: false
  # The remaining values apply only with `roles: separate`.
  storage:
    size: 5Gi
    className: ""
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
  nodeSelector: {}
  tolerations: []

# Set this to false after the installation, so that pods that get empty volumes do not found a new, empty cluster.
allowFounding: true

# Settings for all nodes, with the keys of docs/reference/configuration.md. A change restarts the pods.
# With three or more brokers, the chart defaults to three replicas and min.insync.replicas=2.
# Quote numbers of more than 15 digits, because Helm rounds them.
config: {}

# Further variables for all nodes, in the form of a container's `env`. Use them for secrets, which `config` refuses.
env: []

racks:
  # Spreads the pods over zones, and sets broker.rack to the pod's zone.
  enabled: false
  # The label of a Kubernetes node that names its zone.
  topologyKey: topology.kubernetes.io/zone
  # The label of a pod that names its zone. Kubernetes sets this one from version 1.35 on.
  podLabel: topology.kubernetes.io/zone

tls:
  # The name of a Secret. It turns on TLS for clients, and mutual TLS between the nodes. This cannot be turned on or off later.
  secretName: ""
  # The Secret's entry with the private key and the certificate chain, as PEM.
  keystoreKey: tls-combined.pem
  # The Secret's entry with the trusted authorities, as PEM.
  truststoreKey: ca.crt
  # Whether clients need a certificate: none, requested or required.
  clientAuth: none

sasl:
  # The name of a Secret with the password of the super user `highwater`. It turns on SCRAM-SHA-512 and ACLs, for clients and between
  # the nodes. An upgrade cannot turn this on or off.
  secretName: ""
  # The Secret's entry with the password.
  passwordKey: password

external:
  # Adds a listener for clients outside Kubernetes, and a Service for each broker. Its clients must log in, with SASL or a
  # certificate, unless you set noLogin or allowPlaintext.
  enabled: false
  # Required: NodePort or LoadBalancer.
  type: ""
  # Required: the address that each broker advertises, such as "kafka-{ordinal}.example.com:{port}". {ordinal} is the pod's number,
  # {port} the port of its Service, and {hostIP} the address of its Kubernetes node.
  address: ""
  # The port of every LoadBalancer.
  port: 9094
  # The NodePort of pod 0. Pod N gets this port plus N.
  firstNodePort: 30094
  # The Services' annotations, in which {ordinal} is replaced too.
  annotations: {}
  # The networks that may reach a LoadBalancer. An empty list allows all.
  sourceRanges: []
  # Lets everyone who reaches the Services read, write and delete all topics: the first with TLS, the second without.
  noLogin: false
  allowPlaintext: false

console:
  # Runs the web console in a pod of its own. It needs either sasl.secretName or noLogin.
  enabled: false
  # Lets everyone who can reach the console use it.
  noLogin: false
  # Lets users send their passwords over plain HTTP, such as from an Ingress that ends TLS. Otherwise a login needs httpsSecretName.
  allowPlainHttp: false
  readOnly: false
  # Host names in the console's URL, such as that of your Ingress. The Service's names and localhost are always allowed.
  allowHosts: []
  # Secrets with the entry tls.keystoreKey: the certificate for HTTPS, and the client certificate for tls.clientAuth.
  httpsSecretName: ""
  clientSecretName: ""
  # Further options of `highwater console`.
  extraArgs: []
  env: []
  extraVolumes: []
  extraVolumeMounts: []
  podLabels: {}
  podAnnotations: {}
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
  nodeSelector: {}
  tolerations: []

backup:
  # Runs `highwater backup create` as a CronJob, with the nodes' login and service account.
  enabled: false
  # Required: s3://bucket/prefix, or a path in one of extraVolumeMounts.
  location: ""
  # The path of a mounted file for --store-config.
  storeConfig: ""
  # The alert HighwaterBackupTooOld expects a success every three hours.
  schedule: "0 * * * *"
  # Deletes older cuts. 0 keeps all.
  keepDays: 0
  # Further options of `highwater backup create`.
  extraArgs: []
  env: []
  extraVolumes: []
  extraVolumeMounts: []
  podLabels: {}
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
  nodeSelector: {}
  tolerations: []

updateJob:
  # After each change, a Job replaces the outdated pods. Without it, run scripts/update.sh yourself: see docs/kubernetes.md#rolling-restarts.
  enabled: true
  # An image with a statically linked kubectl. The Job has the brokers' nodeSelector and tolerations.
  image: registry.k8s.io/kubectl:v1.34.3
  podLabels: {}
  resources:
    requests:
      cpu: 50m
      memory: 64Mi

# How long a terminating pod waits until the cluster can do without it. It then stops anyway. 0 disables the wait.
safeStopSeconds: 300

# Never runs two brokers, or two controllers, on one Kubernetes node.
onePodPerNode: true

# Lets evictions, such as `kubectl drain`, take only one pod of each StatefulSet at a time.
disruptionBudget: true

networkPolicy:
  # Restricts the controller listener to the cluster's own pods.
  enabled: true
  # The `from` lists for the client port and the metrics port. An empty list allows all sources.
  clients: []
  metrics: []
  # The `from` list for the console. If it is empty, `clients` applies.
  console: []
  # The `from` list for the external listener. An empty list allows all sources, also those that `clients` excludes.
  external: []

podMonitor:
  # Needs the Prometheus Operator. With SASL or another authorizer, it also needs metrics.allow.unprotected in `config`.
  enabled: false
  labels: {}

prometheusRule:
  # Installs the alert rules for this release. Needs podMonitor.enabled.
  enabled: false
  labels: {}
  # The names of alerts to leave out.
  disabled: []

# Each key replaces that of the chart's security context, in all pods. The chart's own meet the Pod Security level `restricted`.
podSecurityContext: {}
containerSecurityContext: {}
# Leaves out runAsUser, runAsGroup and fsGroup, which are otherwise 10001. Set it on OpenShift.
platformAssignsUser: false

# The nodes' service account. They do not use the Kubernetes API, so its token is not mounted.
serviceAccount:
  create: false
  # Empty selects the name of the brokers' StatefulSet with `create`, and otherwise the namespace's default account.
  name: ""
  annotations: {}

# Labels for all objects and pods, but not for the volume claims.
commonLabels: {}

# These apply to the nodes' pods.
podLabels: {}
podAnnotations: {}
priorityClassName: ""
extraVolumes: []
extraVolumeMounts: []

clusterDomain: cluster.local
