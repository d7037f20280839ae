{{- if eq .Values.tls.source "cert-manager" }}
{{- $prefix := include "kv.prefix" . }}
{{- if not .Values.tls.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "kv.metadata" (list . "self-signed" "node") }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "kv.metadata" (list . "ca" "node") }}
spec:
  isCA: true
  commonName: {{ $prefix }}ca
  secretName: {{ $prefix }}ca
  duration: 87600h
  # With a new key, nodes that had renewed their certificates and those that had not would refuse each other.
  privateKey:
    rotationPolicy: Never
  issuerRef:
    name: {{ $prefix }}self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "kv.metadata" (list . "ca" "node") }}
spec:
  ca:
    secretName: {{ $prefix }}ca
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "kv.metadata" (list . "node-tls" "node") }}
spec:
  commonName: {{ $prefix }}node
  secretName: {{ $prefix }}node-tls
  usages: [digital signature, key encipherment, server auth, client auth]
  dnsNames:
    {{- include "kv.hostNames" . | splitList " " | toYaml | nindent 4 }}
  issuerRef:
    {{- .Values.tls.issuerRef | default (dict "name" (print $prefix "ca")) | toYaml | nindent 4 }}
{{- end }}
