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
  # The number of voters. This cannot change after the installation.
  replicas: 3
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

# Settings for all nodes, with the keys of docs/configuration.md. A change restarts the pods.
# With three or more brokers, the chart defaults to three replicas and min.insync.replicas=2.
config: {}

# Further variables for all nodes, in the form of a container's `env`. Use them for secrets.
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

podMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  labels: {}

podAnnotations: {}
clusterDomain: cluster.local
