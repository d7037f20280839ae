{{- if .Values.networkPolicy.enabled }}
{{- $standalone := gt (int .Values.frontDoor.replicas) 0 }}
{{- $clients := toYaml .Values.networkPolicy.clients -}}
# Clients need an access key, and pods a certificate. Whoever has neither need not reach them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "kv.metadata" (list . "node") }}
spec:
  podSelector:
    matchLabels:
      {{- include "kv.labels" (list . "node") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "kv.labels" (list . "node") | nindent 14 }}
      ports:
        - port: silo
    - from:
        - podSelector:
            matchLabels:
              {{- include "kv.releaseLabels" . | nindent 14 }}
      ports:
        - port: gateway
    {{- if .Values.redis.enabled }}
    - from:
        {{- $clients | nindent 8 }}
      ports:
        - port: redis
    {{- end }}
    - from:
        {{- if not $standalone }}
        {{- $clients | nindent 8 }}
        {{- end }}
        {{- include "kv.operators" . | nindent 8 }}
      ports:
        - port: http
{{- if $standalone }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "kv.metadata" (list . "front-door") }}
spec:
  podSelector:
    matchLabels:
      {{- include "kv.labels" (list . "front-door") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- $clients | nindent 8 }}
        {{- include "kv.operators" . | nindent 8 }}
      ports:
        - port: http
{{- end }}
{{- end }}
