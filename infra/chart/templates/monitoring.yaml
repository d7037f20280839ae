{{- $prefix := include "kv.prefix" . }}
{{- $monitoring := .Values.monitoring }}
{{- if $monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "kv.metadata" (list . "metrics") }}
    {{- with $monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "kv.releaseLabels" . | nindent 6 }}
    matchExpressions:
      - { key: app.kubernetes.io/name, operator: In, values: [node, front-door] }
  podMetricsEndpoints:
    - port: http
      scheme: https
      interval: 15s
      tlsConfig:
        # Pods are scraped by address, which the certificate does not have.
        serverName: localhost
        ca:
          secret:
            name: {{ $prefix }}node-tls
            key: ca.crt
      authorization:
        credentials:
          name: {{ $prefix }}monitor
          key: monitor-key
      # The alerts and the dashboard select by job and cluster.
      relabelings:
        - targetLabel: job
          replacement: orleanskv
        - targetLabel: cluster
          replacement: {{ .Release.Namespace }}/{{ .Release.Name }}
        - targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
{{- if $monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "kv.metadata" (list . "alerts") }}
    {{- with $monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- .Files.Get "files/alerts.yaml" | trim | nindent 2 }}
{{- end }}
{{- if $monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
{{ include "kv.metadata" (list . "dashboard") }}
    {{- merge (dict) $monitoring.labels (dict "grafana_dashboard" "1") | toYaml | nindent 4 }}
data:
  orleanskv.json: |
    {{- .Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
