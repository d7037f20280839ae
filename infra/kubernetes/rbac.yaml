# Generated from infra/chart by render.sh. Change the chart, or patch this file in an overlay.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: node
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
---
# The init container reads its worker's zone.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: orleanskv:orleanskv:node
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: orleanskv:orleanskv:node
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: orleanskv:orleanskv:node
subjects:
  - kind: ServiceAccount
    name: node
    namespace: "orleanskv"
---
# The preStop hook finds out why its pod is deleted and which others are, and says what it waits for.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: node
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [node]
    verbs: [get]
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: ["orleanskv"]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: node
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: node
subjects:
  - kind: ServiceAccount
    name: node
    namespace: "orleanskv"
