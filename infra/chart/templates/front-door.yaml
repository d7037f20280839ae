{{- $prefix := include "kv.prefix" . }}
{{- $standalone := gt (int .Values.frontDoor.replicas) 0 }}
{{- $labels := include "kv.labels" (list . (ternary "front-door" "node" $standalone)) -}}
# For HTTPS clients.
apiVersion: v1
kind: Service
{{ include "kv.metadata" (list . "front-door") }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- $labels | nindent 4 }}
  ports:
    - name: https
      port: 443
      targetPort: http
{{- if $standalone }}
---
# The same by pod, ready or not: for Prometheus, and for reads without a write quorum.
apiVersion: v1
kind: Service
{{ include "kv.metadata" (list . "front-door-pods" "front-door") }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- $labels | nindent 4 }}
  ports:
    - name: http
      port: 8080
      targetPort: http
---
# Front doors keep nothing, so there may be any number of them.
apiVersion: apps/v1
kind: Deployment
{{ include "kv.metadata" (list . "front-door") }}
spec:
  replicas: {{ if int .Values.replicas }}{{ int .Values.frontDoor.replicas }}{{ else }}0{{ end }}
  selector:
    matchLabels:
      {{- $labels | nindent 6 }}
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        {{- $labels | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- include "kv.pod" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- $labels | nindent 20 }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.zones.label }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- $labels | nindent 14 }}
      containers:
        - name: front-door
          {{- include "kv.container" (list . .Values.frontDoor.image) | nindent 10 }}
          envFrom:
            - configMapRef:
                name: {{ $prefix }}clustering
          env:
            - name: ASPNETCORE_URLS
              value: https://0.0.0.0:8080
            {{- with include "kv.settings" (list . .Values.frontDoor.settings) }}{{ trim . | nindent 12 }}{{ end }}
          ports:
            - name: http
              containerPort: 8080
          # Until the services have heard that the pod ends, requests still come.
          lifecycle:
            preStop:
              sleep:
                seconds: 3
          startupProbe:
            httpGet:
              path: /health/startup
              port: http
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 150
          readinessProbe:
            httpGet:
              path: /health/writable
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
          resources:
            {{- toYaml .Values.frontDoor.resources | nindent 12 }}
          volumeMounts:
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: {{ $prefix }}{{ eq .Values.tls.source "existing" | ternary "front-door-tls" "node-tls" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "kv.metadata" (list . "front-door") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- $labels | nindent 6 }}
{{- end }}
