{{- if .Values.backup.enabled }}
{{- $backup := .Values.backup }}
{{- $labels := include "kv.labels" (list . "backup") }}
# Not a CronJob: its claim would stay unbound until the first run, which blocks `helm --wait`. And restores need a pod to run in.
apiVersion: apps/v1
kind: StatefulSet
{{ include "kv.metadata" (list . "backup") }}
spec:
  serviceName: {{ include "kv.prefix" . }}backup
  replicas: {{ min (int .Values.replicas) 1 }}
  # Otherwise an update would not replace a pod that keeps failing.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- $labels | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $labels | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      {{- include "kv.pod" . | nindent 6 }}
      containers:
        - name: backup
          {{- include "kv.container" (list . .Values.image) | nindent 10 }}
          args: [backup, /backup/{{ $backup.repository }}, --follow, --every, {{ $backup.every }}, --prune, {{ $backup.keep }}]
          env:
            {{- include "kv.commandEnv" (list . (include "kv.url" .)) | nindent 12 }}
            # A restore may need much temporary space.
            - name: TMPDIR
              value: /backup
          resources:
            {{- toYaml $backup.resources | nindent 12 }}
          volumeMounts:
            - name: backup
              mountPath: /backup
            - name: tls
              mountPath: /tls
              readOnly: true
        {{- with $backup.sidecars }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- include "kv.authorityVolume" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: backup
      spec:
        {{- include "kv.claim" $backup.storage | nindent 8 }}
{{- end }}
