# docs/operate/kubernetes.md says how to install and run a cluster with these values.

# The node's image, as NAME:TAG. `./kv pack --image NAME:TAG` builds it.
image: ""
imagePullPolicy: IfNotPresent
# Names of secrets.
imagePullSecrets: []

# The number of nodes. They join and leave by themselves. 0 stops everything, and keeps the data.
replicas: 3

# These cannot change after the first start.
# The nodes that the cluster begins with. All of them must start once.
founders: 3
keyRanges: 128
clusterId: orleanskv
storage:
  size: 20Gi
  # Empty: the default storage class.
  class: ""
# What the names of all objects begin with. null: the release's name and a dash.
namePrefix: null

# Settings of the nodes by their environment names, such as Kv__AntiEntropy__Interval. A change rolls out.
settings: {}
# The name of a secret with more of them.
settingsSecret: ""

resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    # .NET caps its heap at 75 % of this. The index's native memory fits into the rest.
    memory: 2Gi

# How long a deleted pod may wait until it is safe to stop, or until its data has moved.
stopTimeoutSeconds: 86400

zones:
  # Where a node learns its zone. worker: from its worker's label, with a ClusterRole. pod: from its own label, since Kubernetes 1.35.
  # none: each worker counts as a zone, as does one without the label.
  source: worker
  label: topology.kubernetes.io/zone
  # Whether pods stay pending unless the first three are in three zones.
  required: false
# preferred or required.
onePodPerWorker: preferred
nodeSelector: {}
tolerations: []

tls:
  # chart, cert-manager, or existing: you make the secret <prefix>node-tls, and for front doors <prefix>front-door-tls.
  source: chart
  # For cert-manager. Empty: an authority of this cluster's own.
  issuerRef: {}
  # More host names for the certificate, such as that of a load balancer.
  extraNames: []
adminKey:
  # chart, or existing: you make the secret <prefix>access. With GitOps, make <prefix>monitor too, for Prometheus.
  source: chart

redis:
  enabled: true

# Of the services <prefix>front-door and <prefix>redis.
service:
  type: ClusterIP
  annotations: {}
clusterDomain: cluster.local

networkPolicy:
  enabled: true
  # Who reaches the API and the Redis port, as peers of a NetworkPolicy.
  clients:
    - podSelector: {}
    - namespaceSelector:
        matchLabels:
          orleanskv.access/api: "true"
  # Where Prometheus runs.
  monitoringNamespace: monitoring

# Standalone front doors. Without them, clients call the nodes.
frontDoor:
  replicas: 0
  image: ""
  settings: {}
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
    limits:
      memory: 1Gi

backup:
  enabled: false
  every: 1h
  keep: 14d
  # A directory in the volume. It belongs to one cluster, so a cluster that starts anew needs another.
  repository: points
  storage:
    size: 50Gi
    class: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 1Gi
  # More containers, to copy the volume `backup` elsewhere.
  sidecars: []

monitoring:
  # These two need the Prometheus operator.
  podMonitor: false
  alerts: false
  # A config map for Grafana's sidecar.
  dashboard: false
  # For all three, so that Prometheus and Grafana select them.
  labels: {}
