# Generated from infra/chart by render.sh. Change the chart, or patch this file in an overlay.
# Clients need an access key, and pods a certificate. Whoever has neither need not reach them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: node
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/part-of: orleanskv
      app.kubernetes.io/name: node
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/part-of: orleanskv
              app.kubernetes.io/name: node
      ports:
        - port: silo
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/part-of: orleanskv
      ports:
        - port: gateway
    - from:
        - namespaceSelector:
            matchLabels:
              orleanskv.access/api: "true"
      ports:
        - port: redis
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: "monitoring"
        - podSelector:
            matchLabels:
              app.kubernetes.io/part-of: orleanskv
      ports:
        - port: http
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: front-door
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: front-door
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/part-of: orleanskv
      app.kubernetes.io/name: front-door
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              orleanskv.access/api: "true"
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: "monitoring"
        - podSelector:
            matchLabels:
              app.kubernetes.io/part-of: orleanskv
      ports:
        - port: http
