{{- /* What values.schema.json cannot say. This file makes no object. */}}
{{- $prefix := include "kv.prefix" . }}
{{- $namespace := .Release.Namespace }}
{{- $replicas := int .Values.replicas }}
{{- $founders := int .Values.founders }}
{{- $live := lookup "apps/v1" "StatefulSet" $namespace (print $prefix "node") }}

{{- if not .Values.image }}
{{- fail "image is required: --set image=NAME:TAG. `./kv pack --image NAME:TAG` builds it." }}
{{- end }}
{{- if and (int .Values.frontDoor.replicas) (not .Values.frontDoor.image) }}
{{- fail "frontDoor.image is required if frontDoor.replicas is above 0." }}
{{- end }}
{{- if not (regexMatch "^([a-z][a-z0-9-]{0,39})?$" $prefix) }}
{{- fail (printf "namePrefix is %q. It must be a letter, and up to 39 more letters, digits or dashes, in lower case." $prefix) }}
{{- end }}
{{- if and .Values.tls.issuerRef (ne .Values.tls.source "cert-manager") }}
{{- fail "tls.issuerRef needs tls.source=cert-manager." }}
{{- end }}
{{- if and .Values.tls.extraNames (eq .Values.tls.source "existing") }}
{{- fail "tls.extraNames has no effect with tls.source=existing. Add the names to your certificates." }}
{{- end }}
{{- if and (eq .Values.zones.source "pod") (ne .Values.zones.label "topology.kubernetes.io/zone") }}
{{- fail "Another zones.label needs zones.source=worker. Kubernetes does not copy it to pods." }}
{{- end }}
{{- if and (eq .Values.zones.source "pod") (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail (printf "zones.source=pod needs Kubernetes 1.35 or later, and this is %s." .Capabilities.KubeVersion.Version) }}
{{- end }}
{{- if and (eq .Values.zones.source "none") .Values.zones.required }}
{{- fail "zones.required needs another zones.source than none. The nodes would not know their zones." }}
{{- end }}

{{- $owned := list
  "Kv__(ClusterId|ServiceId|Members|Ring__KeyRanges|Clustering__.*|Access__(Admin|Monitor)Key(File)?|Store__(Kind|Directory))"
  "Kv__Node__(Name|Zone|ZoneFile|AutoJoin|Advertised(Address|Url)|BindAddress|SiloPort|GatewayPort|StopTimeout)"
  "Kv__Tls__(Certificate|Key|Authority)|Kv__Redis__(Port|Address|Tls)"
  "Kestrel__Certificates__Default__.*|ASPNETCORE_URLS|KV_(URL|CA|KEY)" }}
{{- range $value, $settings := dict "settings" .Values.settings "frontDoor.settings" .Values.frontDoor.settings }}
{{- range $name, $_ := $settings }}
{{- if regexMatch (printf "(?i)^(%s)$" (join "|" $owned)) $name }}
{{- fail (printf "%s.%s is set by the chart. See its values in docs/operate/kubernetes.md." $value $name) }}
{{- end }}
{{- end }}
{{- end }}

{{- if $replicas }}
{{- if and .Release.IsInstall (not $live) (lt $replicas $founders) }}
{{- fail (printf "replicas is %d, but a new cluster needs all its %d founders. Raise replicas, or lower founders." $replicas $founders) }}
{{- end }}
{{- if lt $replicas (min $founders 3) }}
{{- fail (printf "replicas is %d. It must be at least %d, or 0 to stop the cluster." $replicas (min $founders 3)) }}
{{- end }}
{{- $size := include "kv.liveSize" . | int }}
{{- if and .Release.IsInstall (not $live) (lt $replicas $size) }}
{{- $remedy := "Start them all, and then lower it. Or delete the claims of nodes that have left." }}
{{- fail (printf "replicas is %d, but volumes of a cluster of %d nodes are kept. %s" $replicas $size $remedy) }}
{{- end }}
{{- if and (not (include "kv.running" .)) (lt $replicas $size) }}
{{- fail (printf "replicas is %d, but the cluster was stopped with %d nodes. Start them all, and then lower it." $replicas $size) }}
{{- end }}
{{- end }}

{{- /* Takes a value's name, what it was, and what it is. */}}
{{- define "kv.unchanged" }}
{{- if ne (toString (index . 1)) (toString (last .)) }}
{{- fail (printf "%s cannot change. It was '%v', and is now '%v'." (first .) (index . 1) (last .)) }}
{{- end }}
{{- end }}

{{- /* The API server returns 1024Gi as 1Ti. */}}
{{- define "kv.bytes" }}
{{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- mul (regexFind "^[0-9]+" .) (get $units (regexFind "[A-Za-z]*$" .)) }}
{{- end }}

{{- with lookup "v1" "ConfigMap" $namespace (print $prefix "node") }}
{{- include "kv.unchanged" (list "founders" (splitList "," .data.Kv__Members | len) $founders) }}
{{- include "kv.unchanged" (list "Kv__Members, which is made from founders," .data.Kv__Members (include "kv.members" $)) }}
{{- include "kv.unchanged" (list "keyRanges" (.data.Kv__Ring__KeyRanges | default 128) (int $.Values.keyRanges)) }}
{{- end }}
{{- with lookup "v1" "ConfigMap" $namespace (print $prefix "clustering") }}
{{- include "kv.unchanged" (list "clusterId" .data.Kv__ClusterId $.Values.clusterId) }}
{{- end }}
{{- range list (list "node" "storage" .Values.storage) (list "backup" "backup.storage" .Values.backup.storage) }}
{{- $value := index . 1 }}
{{- $storage := last . }}
{{- with lookup "apps/v1" "StatefulSet" $namespace (print $prefix (first .)) }}
{{- $claim := (first .spec.volumeClaimTemplates).spec }}
{{- include "kv.unchanged" (list (print $value ".class") ($claim.storageClassName | default "") $storage.class) }}
{{- if ne (include "kv.bytes" $claim.resources.requests.storage) (include "kv.bytes" $storage.size) }}
{{- fail (printf "%s.size was %s. See docs/operate/kubernetes.md#larger-volumes." $value $claim.resources.requests.storage) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .Release.IsUpgrade (not $live) }}
{{- range (lookup "apps/v1" "StatefulSet" $namespace "").items }}
{{- if and (hasSuffix "node" .metadata.name) (eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name) }}
{{- include "kv.unchanged" (list "namePrefix" (trimSuffix "node" .metadata.name) $prefix) }}
{{- end }}
{{- end }}
{{- end }}
