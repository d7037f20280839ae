# Two nodes in each of three zones, each on a worker of its own, with backups.
replicas: 6
zones:
  required: true
onePodPerWorker: required
resources:
  requests:
    cpu: 2
    memory: 4Gi
  limits:
    memory: 4Gi
storage:
  size: 100Gi
backup:
  enabled: true
  storage:
    size: 500Gi
