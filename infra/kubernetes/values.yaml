# The values from which render.sh makes the manifests in this folder. Helm takes them too, to adopt a cluster that runs from the manifests.
image: orleanskv/silo:latest
namePrefix: ""
replicas: 5
founders: 5
onePodPerWorker: required
tls:
  source: existing
adminKey:
  source: existing
frontDoor:
  replicas: 2
  image: orleanskv/client-api:latest
networkPolicy:
  clients:
    - namespaceSelector:
        matchLabels:
          orleanskv.access/api: "true"
