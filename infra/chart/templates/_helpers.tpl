{{- define "kv.prefix" -}}
{{ kindIs "string" .Values.namePrefix | ternary .Values.namePrefix (printf "%s-" .Release.Name) }}
{{- end }}

{{/* What all pods of the release have. Without a prefix these are the labels of the plain manifests, whose selectors cannot change. */}}
{{- define "kv.releaseLabels" -}}
app.kubernetes.io/part-of: orleanskv
{{- if include "kv.prefix" . }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}
{{- end }}

{{/* Takes the root and a component. */}}
{{- define "kv.labels" -}}
{{ include "kv.releaseLabels" (first .) }}
app.kubernetes.io/name: {{ last . }}
{{- end }}

{{/* Takes the root, a name without the prefix, and a component if that is not the name. Ends with the labels, so more can follow. */}}
{{- define "kv.metadata" -}}
{{- $ := first . -}}
metadata:
  name: {{ include "kv.prefix" $ }}{{ index . 1 }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "kv.labels" (list $ (last .)) | nindent 4 }}
{{- end }}

{{/* The part of a pod's spec that all pods share. */}}
{{- define "kv.pod" -}}
# The variables of a service named kv-redis would look like settings.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Takes the root and an image. */}}
{{- define "kv.container" -}}
image: {{ last . | quote }}
imagePullPolicy: {{ (first .).Values.imagePullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* Takes the root and a map of settings. */}}
{{- define "kv.settings" -}}
{{- $ := first . }}
{{- $settings := deepCopy (last .) }}
{{- if $.Values.tls.issuerRef }}
{{- /* Such an issuer may sign for others too, and they must not pass for nodes. */}}
{{- $_ := merge $settings (dict "Kv__Tls__Name" (printf "%snode.%s" (include "kv.prefix" $) $.Release.Namespace)) }}
{{- end }}
{{- range $name, $value := $settings }}
- name: {{ quote $name }}
  {{- /* toString would write a large number as 1e+06. */}}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}

{{/* What commands need to call a cluster. Takes the root and a URL. */}}
{{- define "kv.commandEnv" -}}
- name: KV_URL
  value: {{ last . }}
- name: KV_CA
  value: /tls/ca.crt
- name: KV_KEY
  valueFrom:
    secretKeyRef:
      name: {{ include "kv.prefix" (first .) }}access
      key: admin-key
{{- end }}

{{- define "kv.url" -}}
https://{{ include "kv.prefix" . }}front-door.{{ .Release.Namespace }}
{{- end }}

{{/* For pods that are only clients: the authority, without the nodes' private key. */}}
{{- define "kv.authorityVolume" -}}
- name: tls
  secret:
    secretName: {{ include "kv.prefix" . }}node-tls
    items:
      - key: ca.crt
        path: ca.crt
{{- end }}

{{/* Takes a size and a class. */}}
{{- define "kv.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .class }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ .size }}
{{- end }}

{{- define "kv.members" -}}
{{- range $i := until (int .Values.founders) }}{{ if $i }},{{ end }}{{ include "kv.prefix" $ }}node-{{ $i }}/zone-{{ $i }}{{ end }}
{{- end }}

{{/* The number of members before this install or upgrade, also if they are stopped. 0 if that is not known. */}}
{{- define "kv.liveSize" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%snode" (include "kv.prefix" .)) }}
{{- if and .Release.IsInstall (not $live) }}
{{- include "kv.keptSize" . }}
{{- else }}
{{- dig "spec" "replicas" 0 $live | default (dig "metadata" "annotations" "orleanskv/size" 0 $live) }}
{{- end }}
{{- end }}

{{/* The size that covers all volumes that an uninstalled release has left. Any of them may be that of a member. */}}
{{- define "kv.keptSize" -}}
{{- $stem := printf "data-%snode-" (include "kv.prefix" .) }}
{{- $size := 0 }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if and (regexMatch (printf "^%s[0-9]+$" $stem) .metadata.name) (not .metadata.deletionTimestamp) }}
{{- $size = max $size (trimPrefix $stem .metadata.name | atoi | add1) }}
{{- end }}
{{- end }}
{{- $size }}
{{- end }}

{{/* The peers of every HTTPS port: Prometheus, and the release's own pods, for backups and resizes. */}}
{{- define "kv.operators" -}}
- namespaceSelector:
    matchLabels:
      kubernetes.io/metadata.name: {{ .Values.networkPolicy.monitoringNamespace | quote }}
- podSelector:
    matchLabels:
      {{- include "kv.releaseLabels" . | nindent 6 }}
{{- end }}

{{/* Not empty if the cluster has nodes that are meant to run now. */}}
{{- define "kv.running" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%snode" (include "kv.prefix" .)) }}
{{- if dig "spec" "replicas" 0 $live }}true{{ end }}
{{- end }}

{{/* The names in the certificate, with spaces between them. Probes, port forwarding and Prometheus use localhost. */}}
{{- define "kv.hostNames" -}}
{{- $prefix := include "kv.prefix" . }}
{{- $namespace := .Release.Namespace }}
{{- $domain := printf "%s.svc.%s" $namespace .Values.clusterDomain }}
{{- $names := list "localhost" (printf "*.%snode.%s" $prefix $domain) }}
{{- range list "node" "front-door" "front-door-pods" "redis" }}
{{- $service := print $prefix . }}
{{- range list "" (print "." $namespace) (print "." $namespace ".svc") (print "." $domain) }}
{{- $names = append $names (print $service .) }}
{{- end }}
{{- end }}
{{- concat $names .Values.tls.extraNames | join " " }}
{{- end }}
