# Alert rules, explained in docs/operate/alerts.md. `page`: somebody must look now; `ticket`: this week.
groups:
  - name: orleanskv-requests
    rules:
      - alert: KvRequestsFail
        expr: >-
          sum by (cluster) (rate(kv_request_failures_total{kv_outcome=~"quorum_not_met|deadline_exceeded|error"}[5m]))
          / sum by (cluster) (rate(kv_request_duration_seconds_count[5m])) > 0.001
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.cluster }} fail for want of replicas, time, or an error."
      - alert: KvRequestsSlow
        expr: histogram_quantile(0.99, sum by (cluster, le, kv_operation) (rate(kv_request_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The 99th percentile of {{ $labels.kv_operation }} in {{ $labels.cluster }} is {{ $value | humanizeDuration }}."
      - alert: KvTooManySiblings
        expr: sum by (cluster) (increase(kv_request_failures_total{kv_outcome="too_many_siblings"}[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Keys in {{ $labels.cluster }} have as many siblings as are allowed: a writer does not send contexts."
      - alert: KvRequestsRefused
        expr: >-
          sum by (cluster) (rate(kv_requests_refused_total[5m])) > 0
          or sum by (cluster) (rate(kv_http_refused_total[5m])) > 0
          or sum by (cluster) (rate(kv_admission_refused_total[5m])) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.cluster }} refuses requests because it has too much to do."
      - alert: KvReplicasFail
        expr: sum by (cluster, kv_replica_status) (rate(kv_replica_failures_total[5m])) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "Replicas in {{ $labels.cluster }} do not do their part: {{ $labels.kv_replica_status }}."

  - name: orleanskv-members
    rules:
      - alert: KvProcessNotReached
        expr: up{job=~"orleanskv.*"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.cluster }} does not show its figures."
      - alert: KvNodeDown
        expr: max by (cluster) (kv_members{kv_membership_status="down"}) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "A node of {{ $labels.cluster }} sees {{ $value }} members down."
      - alert: KvNodeSick
        expr: max by (cluster, kv_node, kv_cause) (kv_node_sick{kv_cause!="far"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} is sick: {{ $labels.kv_cause }}. Stop no other node meanwhile."
      - alert: KvNodeFar
        expr: max by (cluster, kv_node) (kv_node_sick{kv_cause="far"}) > 0
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} answers much later than the other nodes, and leaves its roles to them."
      # A drain outlasts a restart, so the gap in its series must not start the time anew.
      - alert: KvNodeDrained
        expr: max by (cluster, kv_node) (last_over_time(kv_node_drained[30m])) > 0
        for: 24h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} has been drained for over a day."
      # Only processes with AdoNet clustering have this metric.
      - alert: KvClusteringDatabaseAway
        expr: kv_clustering_database_up_ratio == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.cluster }} does not reach the clustering database: no node can come."
      - alert: KvCertificateExpires
        expr: kv_certificate_remaining_seconds < 14 * 86400
        labels: { severity: ticket }
        annotations:
          summary: "The certificate for {{ $labels.kv_certificate }} of {{ $labels.instance }} in {{ $labels.cluster }} expires in {{ $value | humanizeDuration }}."
      - alert: KvClockWrong
        expr: abs(kv_clock_offset_seconds) >= 1
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "The clock of {{ $labels.kv_node }} in {{ $labels.cluster }} is off by {{ $value | humanizeDuration }}."
      - alert: KvNodesDisagree
        expr: >-
          max by (cluster) (kv_members{kv_membership_status="alive"})
          - min by (cluster) (kv_members{kv_membership_status="alive"}) > 0
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "The nodes of {{ $labels.cluster }} do not agree on who is alive."
      - alert: KvGossipFails
        expr: >-
          sum by (cluster) (rate(kv_gossip_exchanges_total{kv_outcome!="done"}[5m]))
          / sum by (cluster) (rate(kv_gossip_exchanges_total[5m])) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the gossip in {{ $labels.cluster }} is lost."

  - name: orleanskv-repair
    rules:
      - alert: KvHintsDropped
        expr: sum by (cluster) (increase(kv_hints_total{kv_outcome="dropped"}[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Hints in {{ $labels.cluster }} were dropped: a node that was away gets some writes later than others."
      - alert: KvHintsStay
        expr: sum by (cluster, kv_target) (kv_hints_outstanding) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "Hints for {{ $labels.kv_target }} of {{ $labels.cluster }} have not been delivered for an hour."
      - alert: KvHintsFillUp
        # Half of MaxBytesPerTarget.
        expr: max by (cluster, kv_node, kv_target) (kv_hints_data_bytes) > 536870912
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} keeps {{ $value | humanize1024 }}B for {{ $labels.kv_target }}; over 1 GiB hints are dropped."
      - alert: KvAntiEntropyFails
        expr: >-
          sum by (cluster) (rate(kv_antientropy_exchanges_total{kv_outcome="failed"}[15m]))
          / sum by (cluster) (rate(kv_antientropy_exchanges_total[15m])) > 0.1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the exchanges between replicas of {{ $labels.cluster }} fail."
      - alert: KvAntiEntropyLate
        # Sixty intervals; under load they are up to sixteen times as long.
        expr: max by (cluster, kv_node) (kv_antientropy_oldest_seconds) > 3600
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} has not compared a range with another replica for {{ $value | humanizeDuration }}."
      - alert: KvTransactionStuck
        expr: max by (cluster) (kv_transactions_oldest_seconds) > 600
        labels: { severity: ticket }
        annotations:
          summary: "A transaction of {{ $labels.cluster }} cannot end, and its keys may be locked."
      - alert: KvTreesRebuilt
        expr: sum by (cluster) (increase(kv_antientropy_rebuilt_total[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Merkle trees of {{ $labels.cluster }} did not say what the store has."

  - name: orleanskv-replication
    rules:
      - alert: KvReplicationLags
        expr: max by (cluster) (kv_replication_lag_seconds) > 60
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "Another cluster is {{ $value | humanizeDuration }} behind {{ $labels.cluster }}: see 'kv replicate list'."
      - alert: KvReplicationRejected
        expr: sum by (cluster) (increase(kv_replication_records_total{kv_kind="rejected"}[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Another cluster has rejected records of {{ $labels.cluster }}: the two differ."
      - alert: KvWritesSetAside
        # A node that returns may count them before its first scrape, which increase() alone would miss.
        expr: >-
          sum by (cluster) (increase(kv_catalog_set_aside_total[1h]) > 0
          or (kv_catalog_set_aside_total unless kv_catalog_set_aside_total offset 1h)) > 0
        labels: { severity: ticket }
        annotations:
          summary: "A node of {{ $labels.cluster }} has set writes aside: see the buckets named *.set-aside."

  - name: orleanskv-store
    rules:
      - alert: KvStoreDamaged
        expr: sum by (cluster, kv_node) (increase(kv_store_damaged_total[15m])) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} found damaged records: look at its disk."
      - alert: KvKeysUnrepaired
        expr: max by (cluster, kv_node) (kv_scrub_unrepaired) > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} has damaged keys that repair does not bring back."
      - alert: KvScrubOld
        # An interval, and as long again for the next pass to run.
        expr: max by (cluster, kv_node) (kv_scrub_age_seconds) > 2 * max by (cluster, kv_node) (kv_scrub_interval_seconds > 0)
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} has completed no scrub in two intervals."
      - alert: KvStoreFull
        expr: sum by (cluster) (increase(kv_request_failures_total{kv_outcome="store_full"}[5m])) > 0
        labels: { severity: page }
        annotations:
          summary: "Writes to {{ $labels.cluster }} fail because nodes have no disk space or memory left."
      - alert: KvMemoryFull
        expr: max by (cluster, kv_node) (kv_memory_full) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} is near its memory limit and refuses new keys."
      - alert: KvDiskFull
        expr: max by (cluster, kv_node) (kv_disk_full) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} has reached its disk reserve and refuses new values."
      - alert: KvOverQuota
        expr: sum by (cluster) (increase(kv_request_failures_total{kv_outcome="over_quota"}[5m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Writes to {{ $labels.cluster }} fail because a bucket has reached its quota."
      - alert: KvBackupOld
        # A day, and two hours for the next backup to run. A node that is cut off may not know the newest.
        expr: min by (cluster) (kv_backup_age_seconds > 0) > 93600
        labels: { severity: ticket }
        annotations:
          summary: "The last complete backup of {{ $labels.cluster }} is over 26 hours old."
      - alert: KvBackupMissing
        expr: max by (cluster) (kv_backup_age_seconds) == 0
        for: 26h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.cluster }} has never had a complete backup."
      - alert: KvIndexRebuilding
        expr: max by (cluster, kv_node) (kv_store_index_rebuilding) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.kv_node }} of {{ $labels.cluster }} rebuilds its index. Stop no other node meanwhile."
      - alert: KvCompactionBehind
        # A store of a few segments is always compacted late.
        expr: kv_store_live_bytes / kv_store_data_bytes < 0.4 and kv_store_data_bytes > 1073741824
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "Only {{ $value | humanizePercentage }} of the store of {{ $labels.kv_node }} in {{ $labels.cluster }} is live: compaction does not keep up."
