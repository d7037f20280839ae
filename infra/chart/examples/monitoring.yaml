# For the Prometheus operator and Grafana's dashboard sidecar.
monitoring:
  podMonitor: true
  alerts: true
  dashboard: true
  # What your Prometheus selects monitors and rules by.
  labels:
    release: prometheus
networkPolicy:
  monitoringNamespace: monitoring
