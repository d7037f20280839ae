# Generated from infra/chart by render.sh. Change the chart, or patch this file in an overlay.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: front-door
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: front-door
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/part-of: orleanskv
      app.kubernetes.io/name: front-door
---
# For HTTPS clients.
apiVersion: v1
kind: Service
metadata:
  name: front-door
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: front-door
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: front-door
  ports:
    - name: https
      port: 443
      targetPort: http
---
# The same by pod, ready or not: for Prometheus, and for reads without a write quorum.
apiVersion: v1
kind: Service
metadata:
  name: front-door-pods
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: front-door
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: front-door
  ports:
    - name: http
      port: 8080
      targetPort: http
---
# Front doors keep nothing, so there may be any number of them.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: front-door
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: front-door
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/part-of: orleanskv
      app.kubernetes.io/name: front-door
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/part-of: orleanskv
        app.kubernetes.io/name: front-door
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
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
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/part-of: orleanskv
                    app.kubernetes.io/name: front-door
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/part-of: orleanskv
              app.kubernetes.io/name: front-door
      containers:
        - name: front-door
          image: "orleanskv/client-api:latest"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          envFrom:
            - configMapRef:
                name: clustering
          env:
            - name: ASPNETCORE_URLS
              value: https://0.0.0.0:8080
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
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 256Mi
          volumeMounts:
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: front-door-tls
