# Three small nodes that fit on one worker, as with kind or minikube. All copies are lost with that worker.
resources:
  requests:
    cpu: 100m
    memory: 256Mi
storage:
  size: 1Gi
