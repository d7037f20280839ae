# Standalone front doors behind a load balancer, for HTTPS clients outside Kubernetes.
frontDoor:
  replicas: 2
  image: orleanskv/client-api:latest
redis:
  enabled: false
service:
  type: LoadBalancer
tls:
  extraNames: [kv.example.com]
networkPolicy:
  clients:
    - ipBlock:
        cidr: 10.0.0.0/8
