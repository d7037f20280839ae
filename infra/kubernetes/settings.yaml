# What nodes and front doors have in common, and what all nodes have in common. Nothing secret: see secret.example.yaml.
apiVersion: v1
kind: ConfigMap
metadata:
  name: clustering
  namespace: orleanskv
data:
  Kv__ClusterId: orleanskv
  Kv__ServiceId: orleanskv
  # The headless service of the nodes, in the pod's own namespace. Without a port, nodes ask at the silo port and front doors at the
  # gateway port. A cluster that runs with PostgreSQL must be stopped as a whole first: see "From PostgreSQL to seeds" in infra/README.md.
  Kv__Clustering__Seeds: node
  # TLS within the cluster, and HTTPS at the doors, with the same certificate: the files of a secret as cert-manager makes it.
  Kv__Tls__Certificate: /tls/tls.crt
  Kv__Tls__Key: /tls/tls.key
  Kv__Tls__Authority: /tls/ca.crt
  Kestrel__Certificates__Default__Path: /tls/tls.crt
  Kestrel__Certificates__Default__KeyPath: /tls/tls.key
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: node
  namespace: orleanskv
data:
  # The nodes that the cluster begins with, by the pods' names, for good; later changes of the ring are made while it runs. Each has a zone of its
  # own here, because the scheduler says only later where a pod goes. infra/README.md tells how to name real zones.
  Kv__Members: node-0/zone-0,node-1/zone-1,node-2/zone-2,node-3/zone-3,node-4/zone-4
  Kv__Node__BindAddress: 0.0.0.0
  Kv__Node__SiloPort: "11111"
  Kv__Node__GatewayPort: "30000"
  # Less than the pods' terminationGracePeriodSeconds.
  Kv__Node__StopTimeout: "00:00:25"
  Kv__Store__Kind: log
  Kv__Store__Directory: /data
  Kv__Store__Fsync: always
  # From its first moment on the cluster takes only clients with an access key.
  Kv__Access__AdminKeyFile: /access/admin-key
