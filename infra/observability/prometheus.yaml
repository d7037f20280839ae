# Prometheus: where the figures are, and the rules of alerts.yaml beside this file. Also beside it: ca.crt, the cluster's authority, and
# metrics.key, an access key that may only monitor: the nodes' Kv:Access:MonitorKey, or one from `kv keys add prometheus --monitor`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yaml

scrape_configs:
  # Nodes on machines of their own, as docs/operate/deploy.md sets them up.
  - job_name: orleanskv-machines
    authorization: { credentials_file: metrics.key }
    # With HTTPS, as docs/operate/tls.md sets it up:
    # scheme: https
    # tls_config: { ca_file: ca.crt }
    static_configs:
      - targets: ['10.0.0.1:8080', '10.0.0.2:8080', '10.0.0.3:8080']
        labels:
          cluster: machines

  # The containers of infra/compose, from a Prometheus in their network `cluster`.
  - job_name: orleanskv-compose
    # Every certificate that `kv certs` makes has this name, and those of the Helm chart too.
    scheme: https
    tls_config: { ca_file: ca.crt, server_name: localhost }
    authorization: { credentials_file: metrics.key }
    dns_sd_configs:
      - names: [nodes, front-doors]
        type: A
        port: 8080
        refresh_interval: 15s
    relabel_configs:
      - target_label: cluster
        replacement: compose

  # The pods of infra/kubernetes, by their headless services.
  - job_name: orleanskv-kubernetes
    scheme: https
    tls_config: { ca_file: ca.crt, server_name: localhost }
    authorization: { credentials_file: metrics.key }
    dns_sd_configs:
      - names: [node.orleanskv.svc.cluster.local, front-door-pods.orleanskv.svc.cluster.local]
        type: A
        port: 8080
        refresh_interval: 15s
    relabel_configs:
      - target_label: cluster
        replacement: orleanskv
