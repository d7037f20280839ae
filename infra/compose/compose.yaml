# A cluster of five nodes (or three), each a container, with two front doors and a load balancer.
# docs/operate/containers.md tells how to start it; .env.example what to set.
# A cluster that runs with PostgreSQL must be stopped as a whole first: see "From PostgreSQL to seeds" there.
# Bind mounts have the option z, which gives their files a label that SELinux lets containers read.
name: orleanskv

x-hardened: &hardened
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-common: &common
  Kv__ClusterId: compose
  Kv__ServiceId: orleanskv
  # The alias of all nodes. Without a port, nodes ask at the silo port and front doors at the gateway port.
  Kv__Clustering__Seeds: nodes
  # TLS within the cluster, and HTTPS at the doors, with the same certificate.
  Kv__Tls__Certificate: /tls/tls.crt
  Kv__Tls__Key: /tls/tls.key
  Kv__Tls__Authority: /tls/ca.crt
  Kestrel__Certificates__Default__Path: /tls/tls.crt
  Kestrel__Certificates__Default__KeyPath: /tls/tls.key
  ASPNETCORE_URLS: https://0.0.0.0:8080

x-node-settings: &node-settings
  <<: *common
  Kv__Members: ${KV_MEMBERS:?set it in .env}
  Kv__Node__BindAddress: 0.0.0.0
  Kv__Node__StopTimeout: "00:00:25"
  Kv__Store__Kind: log
  Kv__Store__Directory: /data
  Kv__Store__Fsync: always
  # From its first moment on the cluster takes only clients with an access key.
  Kv__Access__AdminKeyFile: /access/admin-key
  # Redis clients send such a key too, so their port takes only TLS.
  Kv__Redis__Port: "6379"
  Kv__Redis__Address: 0.0.0.0
  Kv__Redis__Tls: "true"

x-node: &node
  <<: *hardened
  image: orleanskv/silo:latest
  # node-1 builds the image for all: several builds of one tag collide.
  pull_policy: never
  # Longer than Kv__Node__StopTimeout.
  stop_grace_period: 30s
  # By this name those that run are found as seeds, and their figures are collected.
  networks: { cluster: { aliases: [nodes] } }
  healthcheck:
    test: [CMD, dotnet, OrleansKv.Silo.dll, health, --url, "https://localhost:8080/health/ready", --ca, /tls/ca.crt]
    interval: 5s
    timeout: 5s
    retries: 3
    # A large store may have to rebuild its index first.
    start_period: 2h

x-front-door: &front-door
  <<: *hardened
  image: orleanskv/client-api:latest
  # front-door-1 builds it.
  pull_policy: never
  # Longer than a front door may take to finish its requests.
  stop_grace_period: 35s
  # So they stop before the nodes do.
  depends_on:
    node-1: { condition: service_started }
    node-2: { condition: service_started }
    node-3: { condition: service_started }
  environment:
    <<: *common
  networks: { cluster: { aliases: [front-doors] } }
  healthcheck:
    test: [CMD, dotnet, OrleansKv.Client.Api.dll, health, --url, "https://localhost:8080/health/writable", --ca, /tls/ca.crt]
    interval: 5s
    timeout: 5s
    retries: 3
    start_period: 30s

services:
  node-1:
    <<: *node
    build:
      context: ../..
      dockerfile: infra/docker/Silo.Dockerfile
      args:
        REGISTRY: ${REGISTRY:-}
        KV_VERSION: ${KV_VERSION:-}
    environment: { <<: *node-settings, Kv__Node__Name: node-1, Kv__Node__AdvertisedAddress: node-1 }
    volumes: ["node-1-data:/data", "./certs/node-1:/tls:ro,z", "./certs/access:/access:ro,z"]

  node-2:
    <<: *node
    environment: { <<: *node-settings, Kv__Node__Name: node-2, Kv__Node__AdvertisedAddress: node-2 }
    volumes: ["node-2-data:/data", "./certs/node-2:/tls:ro,z", "./certs/access:/access:ro,z"]

  node-3:
    <<: *node
    environment: { <<: *node-settings, Kv__Node__Name: node-3, Kv__Node__AdvertisedAddress: node-3 }
    volumes: ["node-3-data:/data", "./certs/node-3:/tls:ro,z", "./certs/access:/access:ro,z"]

  node-4:
    <<: *node
    profiles: [five]
    environment: { <<: *node-settings, Kv__Node__Name: node-4, Kv__Node__AdvertisedAddress: node-4 }
    volumes: ["node-4-data:/data", "./certs/node-4:/tls:ro,z", "./certs/access:/access:ro,z"]

  node-5:
    <<: *node
    profiles: [five]
    environment: { <<: *node-settings, Kv__Node__Name: node-5, Kv__Node__AdvertisedAddress: node-5 }
    volumes: ["node-5-data:/data", "./certs/node-5:/tls:ro,z", "./certs/access:/access:ro,z"]

  front-door-1:
    <<: *front-door
    build:
      context: ../..
      dockerfile: infra/docker/ClientApi.Dockerfile
      args:
        REGISTRY: ${REGISTRY:-}
        KV_VERSION: ${KV_VERSION:-}
    volumes: ["./certs/front-door-1:/tls:ro,z"]

  front-door-2:
    <<: *front-door
    volumes: ["./certs/front-door-2:/tls:ro,z"]

  balancer:
    <<: *hardened
    image: haproxy:3.0-alpine
    # SIGUSR1, the image's own, waits for every open connection.
    stop_signal: SIGTERM
    # Without one, Podman kills a container at once.
    stop_grace_period: 10s
    ports: ["127.0.0.1:${KV_PORT:-8080}:8080", "127.0.0.1:${KV_REDIS_PORT:-6379}:6379"]
    # That of the other containers, to whom the certificates may belong.
    user: "1654"
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z", "./certs/balancer:/tls:ro,z"]
    networks: [cluster, outside]
    depends_on:
      front-door-1:
        condition: service_started
      front-door-2:
        condition: service_started
    healthcheck:
      test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:8081/balancer"]
      interval: 5s
      timeout: 5s
      retries: 3

networks:
  # No way out: only the balancer is on the other one too.
  cluster:
    internal: true
  outside:

volumes:
  node-1-data:
  node-2-data:
  node-3-data:
  node-4-data:
  node-5-data:
