{{- /* Only for a shrink: any other upgrade must stay possible while the cluster is broken or stopped. */}}
{{- if and (int .Values.replicas) (lt (int .Values.replicas) (include "kv.liveSize" . | int)) }}
# Lets nodes leave before their pods are deleted. If they cannot, the upgrade fails and all pods stay.
apiVersion: batch/v1
kind: Job
{{ include "kv.metadata" (list . "resize") }}
  annotations:
    # An install can take over a running cluster.
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # Helm leaves a failed hook behind, even at an uninstall.
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "kv.labels" (list . "resize") | nindent 8 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "kv.pod" . | nindent 6 }}
      containers:
        - name: resize
          {{- include "kv.container" (list . .Values.image) | nindent 10 }}
          args: [kubernetes, shrink, --replicas, {{ int .Values.replicas | quote }}]
          env:
            {{- include "kv.commandEnv" (list . (include "kv.url" .)) | nindent 12 }}
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 256Mi
          volumeMounts:
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        {{- include "kv.authorityVolume" . | nindent 8 }}
{{- end }}
