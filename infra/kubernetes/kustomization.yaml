apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - settings.yaml
  - rbac.yaml
  - node.yaml
  - front-door.yaml
  - network-policy.yaml
# Where the images really are, and which.
images:
  - name: orleanskv/silo
    newTag: latest
  - name: orleanskv/client-api
    newTag: latest
