# A restore point every five minutes, kept for a week. A sidecar copies the files to object storage.
backup:
  enabled: true
  every: 5m
  keep: 7d
  sidecars:
    - name: copy
      image: rclone/rclone
      # Not `sync`: after the loss of the volume, that would empty the copy too. So nothing prunes the copy.
      command: [sh, -c, "while true; do rclone copy /backup/points remote:points --exclude '.*'; sleep 300; done"]
      envFrom:
        # Defines the remote: RCLONE_CONFIG_REMOTE_TYPE and so on.
        - secretRef:
            name: rclone
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      volumeMounts:
        - name: backup
          mountPath: /backup
          readOnly: true
