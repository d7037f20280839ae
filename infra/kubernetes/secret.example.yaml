# The shapes of the secrets that nodes and front doors need. They are not among the resources of kustomization.yaml: make them from where
# secrets are kept. docs/operate/kubernetes.md shows how.
apiVersion: v1
kind: Secret
metadata:
  name: node-tls
  namespace: orleanskv
type: kubernetes.io/tls
stringData:
  tls.crt: CERTIFICATE
  tls.key: KEY
  ca.crt: AUTHORITY
---
apiVersion: v1
kind: Secret
metadata:
  name: front-door-tls
  namespace: orleanskv
type: kubernetes.io/tls
stringData:
  tls.crt: CERTIFICATE
  tls.key: KEY
  ca.crt: AUTHORITY
---
# The first access key, with which others are made.
apiVersion: v1
kind: Secret
metadata:
  name: access
  namespace: orleanskv
type: Opaque
stringData:
  admin-key: KEY
---
# Optional: another key, which may read only metrics and status.
apiVersion: v1
kind: Secret
metadata:
  name: monitor
  namespace: orleanskv
type: Opaque
stringData:
  monitor-key: KEY
