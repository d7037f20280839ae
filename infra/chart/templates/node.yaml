{{- $prefix := include "kv.prefix" . }}
{{- $labels := include "kv.labels" (list . "node") }}
{{- $zones := .Values.zones }}
{{- $firstThree := `{ key: apps.kubernetes.io/pod-index, operator: In, values: ["0", "1", "2"] }` -}}
# Gives each node a stable name.
apiVersion: v1
kind: Service
{{ include "kv.metadata" (list . "node") }}
spec:
  clusterIP: None
  # This name is the seed, so nodes must find each other by it before they are ready. Metrics are scraped from such nodes too.
  publishNotReadyAddresses: true
  selector:
    {{- $labels | nindent 4 }}
  ports:
    - name: http
      port: 8080
      targetPort: http
{{- if .Values.redis.enabled }}
---
# For Redis clients. Any ready node serves any key.
apiVersion: v1
kind: Service
{{ include "kv.metadata" (list . "redis" "node") }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- $labels | nindent 4 }}
  ports:
    - name: redis
      port: 6379
      targetPort: redis
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "kv.metadata" (list . "node") }}
  annotations:
    # Lets the chart refuse to start a stopped cluster with fewer nodes than it has members.
    orleanskv/size: {{ int .Values.replicas | default (include "kv.liveSize" . | int) | default (int .Values.founders) | quote }}
spec:
  serviceName: {{ $prefix }}node
  replicas: {{ int .Values.replicas }}
  # A cold start needs several nodes at once. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 0
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- $labels | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $labels | nindent 8 }}
    spec:
      serviceAccountName: {{ $prefix }}node
      automountServiceAccountToken: true
      # The preStop hook may have to wait for a refill, or until this node's data has moved.
      terminationGracePeriodSeconds: {{ int .Values.stopTimeoutSeconds }}
      {{- include "kv.pod" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.onePodPerWorker "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- $labels | nindent 18 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- if eq .Values.onePodPerWorker "preferred" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- $labels | nindent 20 }}
            {{- end }}
            # Prefer the emptiest zone. Among equals, prefer one without the first three pods, which are all that a shrink may leave.
            - weight: 50
              podAffinityTerm:
                topologyKey: {{ $zones.label }}
                labelSelector:
                  matchLabels:
                    {{- $labels | nindent 20 }}
            - weight: 50
              podAffinityTerm:
                topologyKey: {{ $zones.label }}
                labelSelector:
                  matchLabels:
                    {{- $labels | nindent 20 }}
                  matchExpressions:
                    - {{ $firstThree }}
      topologySpreadConstraints:
        # Never hard: volumes pin pods to zones, so after a shrink a restarted pod could stay pending for good.
        - topologyKey: {{ $zones.label }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- $labels | nindent 14 }}
        {{- if $zones.required }}
        - topologyKey: {{ $zones.label }}
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              {{- $labels | nindent 14 }}
            matchExpressions:
              - {{ $firstThree }}
        {{- end }}
      {{- if eq $zones.source "worker" }}
      initContainers:
        - name: zone
          {{- include "kv.container" (list . .Values.image) | nindent 10 }}
          args: [kubernetes, zone, /zone/zone, --worker, $(WORKER), --label, {{ $zones.label }}]
          env:
            - name: WORKER
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 256Mi
          volumeMounts:
            - name: zone
              mountPath: /zone
      {{- end }}
      containers:
        - name: node
          {{- include "kv.container" (list . .Values.image) | nindent 10 }}
          envFrom:
            {{- with .Values.settingsSecret }}
            - secretRef:
                name: {{ quote . }}
            {{- end }}
            - configMapRef:
                name: {{ $prefix }}clustering
            - configMapRef:
                name: {{ $prefix }}node
          env:
            - name: Kv__Node__Name
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: Kv__Node__AdvertisedAddress
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: ASPNETCORE_URLS
              value: https://0.0.0.0:8080
            # The pod's name, because the certificate does not have its address.
            - name: Kv__Node__AdvertisedUrl
              value: https://$(Kv__Node__Name).{{ $prefix }}node.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:8080
            {{- if .Values.redis.enabled }}
            - name: Kv__Redis__Port
              value: "6379"
            - name: Kv__Redis__Address
              value: 0.0.0.0
            - name: Kv__Redis__Tls
              value: "true"
            {{- end }}
            - name: Kv__Node__AutoJoin
              value: "true"
            # Without a zone, the worker counts as one. So nodes that share a worker get no two copies of a key, if that can be avoided.
            - name: Kv__Node__Zone
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            {{- if ne $zones.source "none" }}
            - name: Kv__Node__ZoneFile
              value: /zone/zone
            {{- end }}
            # For Prometheus. A cluster without that secret has no such key.
            - name: Kv__Access__MonitorKey
              valueFrom:
                secretKeyRef:
                  name: {{ $prefix }}monitor
                  key: monitor-key
                  optional: true
            # For the preStop hook, and for commands run with kubectl exec.
            {{- include "kv.commandEnv" (list . "https://localhost:8080") | nindent 12 }}
            {{- with include "kv.settings" (list . .Values.settings) }}{{ trim . | nindent 12 }}{{ end }}
          ports:
            - name: http
              containerPort: 8080
            - name: silo
              containerPort: 11111
            - name: gateway
              containerPort: 30000
            {{- if .Values.redis.enabled }}
            - name: redis
              containerPort: 6379
            {{- end }}
          lifecycle:
            preStop:
              exec:
                # It uses KV_KEY, which is the key that the node started with. The mounted file may already have the next one.
                command: [dotnet, OrleansKv.Silo.dll, kubernetes, before-stop]
          startupProbe:
            httpGet:
              path: /health/startup
              port: http
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 3
            # Two hours: a large store may have to rebuild its index first.
            failureThreshold: 3600
            terminationGracePeriodSeconds: 30
          # Fails while the node joins or is refilled, so the disruption budget holds the next one. It needs no quorum, so that a cold
          # start works.
          readinessProbe:
            httpGet:
              path: /health/complete
              port: http
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          livenessProbe:
            httpGet:
              path: /health/live
              port: http
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
            # A node that hangs must not get the pod's long grace period.
            terminationGracePeriodSeconds: 30
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tls
              mountPath: /tls
              readOnly: true
            - name: access
              mountPath: /access
              readOnly: true
            {{- if ne $zones.source "none" }}
            - name: zone
              mountPath: /zone
              readOnly: true
            {{- end }}
      volumes:
        - name: tls
          secret:
            secretName: {{ $prefix }}node-tls
        - name: access
          secret:
            secretName: {{ $prefix }}access
        {{- if eq $zones.source "worker" }}
        - name: zone
          emptyDir: {}
        {{- else if eq $zones.source "pod" }}
        - name: zone
          downwardAPI:
            items:
              - path: zone
                fieldRef:
                  fieldPath: metadata.labels['{{ $zones.label }}']
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "kv.claim" .Values.storage | nindent 8 }}
---
# One node at a time: with n = 3, quorums hold while one home replica is away.
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "kv.metadata" (list . "node") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- $labels | nindent 6 }}
