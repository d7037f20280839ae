# Generated from infra/chart by render.sh. Change the chart, or patch this file in an overlay.
# One node at a time: with n = 3, quorums hold while one home replica is away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: node
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/part-of: orleanskv
      app.kubernetes.io/name: node
---
# Gives each node a stable name.
apiVersion: v1
kind: Service
metadata:
  name: node
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
spec:
  clusterIP: None
  # This name is the seed, so nodes must find each other by it before they are ready. Metrics are scraped from such nodes too.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
  ports:
    - name: http
      port: 8080
      targetPort: http
---
# For Redis clients. Any ready node serves any key.
apiVersion: v1
kind: Service
metadata:
  name: redis
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
  ports:
    - name: redis
      port: 6379
      targetPort: redis
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: node
  namespace: "orleanskv"
  labels:
    app.kubernetes.io/part-of: orleanskv
    app.kubernetes.io/name: node
  annotations:
    # Lets the chart refuse to start a stopped cluster with fewer nodes than it has members.
    orleanskv/size: "5"
spec:
  serviceName: node
  replicas: 5
  # A cold start needs several nodes at once. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 0
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/part-of: orleanskv
      app.kubernetes.io/name: node
  template:
    metadata:
      labels:
        app.kubernetes.io/part-of: orleanskv
        app.kubernetes.io/name: node
    spec:
      serviceAccountName: node
      automountServiceAccountToken: true
      # The preStop hook may have to wait for a refill, or until this node's data has moved.
      terminationGracePeriodSeconds: 86400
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
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/part-of: orleanskv
                  app.kubernetes.io/name: node
          preferredDuringSchedulingIgnoredDuringExecution:
            # Prefer the emptiest zone. Among equals, prefer one without the first three pods, which are all that a shrink may leave.
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/part-of: orleanskv
                    app.kubernetes.io/name: node
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/part-of: orleanskv
                    app.kubernetes.io/name: node
                  matchExpressions:
                    - { key: apps.kubernetes.io/pod-index, operator: In, values: ["0", "1", "2"] }
      topologySpreadConstraints:
        # Never hard: volumes pin pods to zones, so after a shrink a restarted pod could stay pending for good.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/part-of: orleanskv
              app.kubernetes.io/name: node
      initContainers:
        - name: zone
          image: "orleanskv/silo:latest"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          args: [kubernetes, zone, /zone/zone, --worker, $(WORKER), --label, topology.kubernetes.io/zone]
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
      containers:
        - name: node
          image: "orleanskv/silo:latest"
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
            - configMapRef:
                name: node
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
              value: https://$(Kv__Node__Name).node.orleanskv.svc.cluster.local:8080
            - name: Kv__Redis__Port
              value: "6379"
            - name: Kv__Redis__Address
              value: 0.0.0.0
            - name: Kv__Redis__Tls
              value: "true"
            - name: Kv__Node__AutoJoin
              value: "true"
            # Without a zone, the worker counts as one. So nodes that share a worker get no two copies of a key, if that can be avoided.
            - name: Kv__Node__Zone
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: Kv__Node__ZoneFile
              value: /zone/zone
            # For Prometheus. A cluster without that secret has no such key.
            - name: Kv__Access__MonitorKey
              valueFrom:
                secretKeyRef:
                  name: monitor
                  key: monitor-key
                  optional: true
            # For the preStop hook, and for commands run with kubectl exec.
            - name: KV_URL
              value: https://localhost:8080
            - name: KV_CA
              value: /tls/ca.crt
            - name: KV_KEY
              valueFrom:
                secretKeyRef:
                  name: access
                  key: admin-key
          ports:
            - name: http
              containerPort: 8080
            - name: silo
              containerPort: 11111
            - name: gateway
              containerPort: 30000
            - name: redis
              containerPort: 6379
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
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 1Gi
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tls
              mountPath: /tls
              readOnly: true
            - name: access
              mountPath: /access
              readOnly: true
            - name: zone
              mountPath: /zone
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: node-tls
        - name: access
          secret:
            secretName: access
        - name: zone
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
