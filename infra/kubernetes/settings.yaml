# Generated from infra/chart by render.sh. Change the chart, or patch this file in an overlay.
# What nodes and front doors have in common. Pods of every revision read these two maps, so new settings belong in the pods' own env.
apiVersion: v1
kind: ConfigMap
metadata:
  name: clustering
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
data:
  Kv__ClusterId: "orleanskv"
  Kv__ServiceId: orleanskv
  # The headless service of the nodes. Without a port, nodes ask at the silo port and front doors at the gateway port.
  Kv__Clustering__Seeds: node
  # TLS within the cluster, and HTTPS for clients, with the same certificate.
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
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
data:
  # The nodes that the cluster begins with, for good. These zones are placeholders until each node has reported its real one.
  Kv__Members: node-0/zone-0,node-1/zone-1,node-2/zone-2,node-3/zone-3,node-4/zone-4
  Kv__Node__BindAddress: 0.0.0.0
  Kv__Node__SiloPort: "11111"
  Kv__Node__GatewayPort: "30000"
  # Less than the 30 seconds that a node has left after its preStop hook.
  Kv__Node__StopTimeout: "00:00:25"
  Kv__Store__Kind: log
  Kv__Store__Directory: /data
  Kv__Store__Fsync: always
  # From its first moment on the cluster takes only clients with an access key.
  Kv__Access__AdminKeyFile: /access/admin-key
