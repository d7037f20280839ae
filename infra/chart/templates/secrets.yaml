{{- /* Each secret is made once, and read back at every upgrade. Like the volumes, it outlives the release. */}}
{{- $prefix := include "kv.prefix" . }}
{{- if eq .Values.adminKey.source "chart" }}
{{- $live := lookup "v1" "Secret" .Release.Namespace (print $prefix "access") }}
---
apiVersion: v1
kind: Secret
{{ include "kv.metadata" (list . "access" "node") }}
  annotations:
    helm.sh/resource-policy: keep
type: Opaque
data:
  admin-key: {{ dig "data" "admin-key" (randAlphaNum 64 | b64enc) $live }}
{{- end }}
{{- /* Beside an existing key it is made only if the chart can read the cluster. Otherwise each rendering would make another. */}}
{{- $monitor := lookup "v1" "Secret" .Release.Namespace (print $prefix "monitor") }}
{{- $isOwn := or (not $monitor) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $monitor) .Release.Name) }}
{{- if and $isOwn (or (eq .Values.adminKey.source "chart") (lookup "v1" "Secret" .Release.Namespace (print $prefix "access"))) }}
---
# A secret of its own, so that Prometheus can be given this one alone.
apiVersion: v1
kind: Secret
{{ include "kv.metadata" (list . "monitor" "node") }}
  annotations:
    helm.sh/resource-policy: keep
type: Opaque
data:
  monitor-key: {{ dig "data" "monitor-key" (randAlphaNum 64 | b64enc) $monitor }}
{{- end }}
{{- if eq .Values.tls.source "chart" }}
{{- $days := 3650 }}
{{- $names := include "kv.hostNames" . }}
{{- $authority := (lookup "v1" "Secret" .Release.Namespace (print $prefix "ca")).data }}
{{- $live := lookup "v1" "Secret" .Release.Namespace (print $prefix "node-tls") }}
{{- $data := $live.data }}
{{- if not $authority }}
{{- $made := genCA (print $prefix "ca") $days }}
{{- $authority = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
{{- if and $data (int .Values.replicas) (include "kv.running" .) }}
{{- fail "tls.source=chart would make a new authority, which the running nodes do not trust. Set replicas=0 first." }}
{{- end }}
{{- $data = dict }}
{{- end }}
{{- if or (not $data) (ne $names (dig "metadata" "annotations" "orleanskv/names" "" $live)) }}
{{- $signer := buildCustomCert (get $authority "tls.crt") (get $authority "tls.key") }}
{{- $made := genSignedCert (print $prefix "node") nil (splitList " " $names | concat list) $days $signer }}
{{- $data = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) "ca.crt" (get $authority "tls.crt") }}
{{- end }}
---
# No pod mounts it. It signs a new certificate when the names change.
apiVersion: v1
kind: Secret
{{ include "kv.metadata" (list . "ca" "node") }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  {{- toYaml $authority | nindent 2 }}
---
apiVersion: v1
kind: Secret
{{ include "kv.metadata" (list . "node-tls" "node") }}
  annotations:
    helm.sh/resource-policy: keep
    orleanskv/names: {{ quote $names }}
type: kubernetes.io/tls
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
