# What each alert is to come of: `promtool test rules alerts.test.yaml`. The counters stand at 0 from the start, and one event comes after five minutes.
rule_files:
  - alerts.yaml

evaluation_interval: 15s

tests:
  - name: the first event of a kind is told of
    interval: 15s
    input_series:
      - { series: 'kv_request_failures_total{cluster="c", kv_outcome="store_full"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_request_failures_total{cluster="c", kv_outcome="too_many_siblings"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_requests_refused_total{cluster="c", kv_limit="bytes"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_hints_total{cluster="c", kv_outcome="dropped"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_request_failures_total{cluster="c", kv_outcome="over_quota"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_disk_full{cluster="c", kv_node="node-1"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_store_index_rebuilding{cluster="c", kv_node="node-1"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_memory_full{cluster="c", kv_node="node-1"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_antientropy_rebuilt_total{cluster="c"}', values: "0+0x19 1+0x40" }
      - { series: 'kv_store_damaged_total{cluster="c", kv_node="node-1"}', values: "0+0x19 1+0x40" }
    alert_rule_test:
      - alertname: KvStoreFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, severity: page }
            exp_annotations: { summary: "Writes to c fail because nodes have no disk space or memory left." }
      - { alertname: KvDiskFull, eval_time: 4m, exp_alerts: [] }
      - alertname: KvDiskFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-1, severity: page }
            exp_annotations: { summary: "node-1 of c has reached its disk reserve and refuses new values." }
      - { alertname: KvOverQuota, eval_time: 4m, exp_alerts: [] }
      - alertname: KvOverQuota
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, severity: ticket }
            exp_annotations: { summary: "Writes to c fail because a bucket has reached its quota." }
      - { alertname: KvIndexRebuilding, eval_time: 4m, exp_alerts: [] }
      - alertname: KvIndexRebuilding
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-1, severity: ticket }
            exp_annotations: { summary: "node-1 of c rebuilds its index. Stop no other node meanwhile." }
      - { alertname: KvMemoryFull, eval_time: 4m, exp_alerts: [] }
      - alertname: KvMemoryFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-1, severity: page }
            exp_annotations: { summary: "node-1 of c is near its memory limit and refuses new keys." }
      - alertname: KvTooManySiblings
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, severity: ticket }
            exp_annotations: { summary: "Keys in c have as many siblings as are allowed: a writer does not send contexts." }
      - alertname: KvRequestsRefused
        eval_time: 8m
        exp_alerts:
          - exp_labels: { cluster: c, severity: page }
            exp_annotations: { summary: "c refuses requests because it has too much to do." }
      - alertname: KvHintsDropped
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, severity: ticket }
            exp_annotations: { summary: "Hints in c were dropped: a node that was away gets some writes later than others." }
      - alertname: KvTreesRebuilt
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, severity: ticket }
            exp_annotations: { summary: "Merkle trees of c did not say what the store has." }
      - alertname: KvStoreDamaged
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-1, severity: page }
            exp_annotations: { summary: "node-1 of c found damaged records: look at its disk." }

  - name: one request in fifty fails
    interval: 15s
    input_series:
      - { series: 'kv_request_failures_total{cluster="c", kv_outcome="quorum_not_met"}', values: "0+3x40" }
      - { series: 'kv_request_duration_seconds_count{cluster="c", kv_operation="put", kv_outcome="ok"}', values: "0+147x40" }
      - { series: 'kv_request_duration_seconds_count{cluster="c", kv_operation="put", kv_outcome="quorum_not_met"}', values: "0+3x40" }
    alert_rule_test:
      - alertname: KvRequestsFail
        eval_time: 5m
        exp_alerts:
          - exp_labels: { cluster: c, severity: page }
            exp_annotations: { summary: "2% of the requests to c fail for want of replicas, time, or an error." }

  - name: a certificate is valid for ten days more
    interval: 15s
    input_series:
      - { series: 'kv_certificate_remaining_seconds{cluster="c", instance="node-1:8080", kv_certificate="https"}', values: "864000-15x40" }
      - { series: 'kv_certificate_remaining_seconds{cluster="c", instance="node-1:8080", kv_certificate="cluster"}', values: "8640000-15x40" }
    alert_rule_test:
      - alertname: KvCertificateExpires
        eval_time: 0m
        exp_alerts:
          - exp_labels: { cluster: c, instance: "node-1:8080", kv_certificate: https, severity: ticket }
            exp_annotations: { summary: "The certificate for https of node-1:8080 in c expires in 10d 0h 0m 0s." }

  - name: one clock is three seconds behind
    interval: 15s
    input_series:
      - { series: 'kv_clock_offset_seconds{cluster="c", kv_node="node-1"}', values: "0.9+0x40" }
      - { series: 'kv_clock_offset_seconds{cluster="c", kv_node="node-2"}', values: "-3+0x40" }
    alert_rule_test:
      - { alertname: KvClockWrong, eval_time: 30s, exp_alerts: [] }
      - alertname: KvClockWrong
        eval_time: 2m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-2, severity: ticket }
            exp_annotations: { summary: "The clock of node-2 in c is off by 3s." }

  - name: one link is cut, and another has a record rejected
    interval: 15s
    input_series:
      - { series: 'kv_replication_lag_seconds{cluster="c", kv_node="node-1"}', values: "0+15x40" }
      - { series: 'kv_replication_lag_seconds{cluster="d", kv_node="node-1"}', values: "1+0x40" }
      - { series: 'kv_replication_records_total{cluster="c", kv_kind="sent"}', values: "0+9x40" }
      - { series: 'kv_replication_records_total{cluster="d", kv_kind="rejected"}', values: "0+0x10 1+0x30" }
    alert_rule_test:
      - { alertname: KvReplicationLags, eval_time: 5m, exp_alerts: [] }
      - alertname: KvReplicationLags
        eval_time: 8m
        exp_alerts:
          - exp_labels: { cluster: c, severity: page }
            exp_annotations: { summary: "Another cluster is 8m 0s behind c: see 'kv replicate list'." }
      - alertname: KvReplicationRejected
        eval_time: 8m
        exp_alerts:
          - exp_labels: { cluster: d, severity: ticket }
            exp_annotations: { summary: "Another cluster has rejected records of d: the two differ." }

  - name: writes are set aside by a running node, and by one that has just started
    interval: 1m
    input_series:
      - { series: 'kv_catalog_set_aside_total{cluster="c"}', values: "0+0x69 2+0x80" }
      - { series: 'kv_catalog_set_aside_total{cluster="d"}', values: "_x70 2+0x80" }
      - { series: 'kv_catalog_set_aside_total{cluster="e"}', values: "0+0x150" }
    alert_rule_test:
      - { alertname: KvWritesSetAside, eval_time: 30m, exp_alerts: [] }
      - alertname: KvWritesSetAside
        eval_time: 75m
        exp_alerts:
          - exp_labels: { cluster: c, severity: ticket }
            exp_annotations: { summary: "A node of c has set writes aside: see the buckets named *.set-aside." }
          - exp_labels: { cluster: d, severity: ticket }
            exp_annotations: { summary: "A node of d has set writes aside: see the buckets named *.set-aside." }
      - { alertname: KvWritesSetAside, eval_time: 140m, exp_alerts: [] }

  - name: a transaction stays open
    interval: 1m
    input_series:
      - { series: 'kv_transactions_oldest_seconds{cluster="c", kv_node="node-1"}', values: "0+60x15" }
    alert_rule_test:
      - { alertname: KvTransactionStuck, eval_time: 9m, exp_alerts: [] }
      - alertname: KvTransactionStuck
        eval_time: 12m
        exp_alerts:
          - exp_labels: { cluster: c, severity: ticket }
            exp_annotations: { summary: "A transaction of c cannot end, and its keys may be locked." }

  - name: scrubs stop, and keys stay damaged
    interval: 4m
    input_series:
      - { series: 'kv_scrub_age_seconds{cluster="c", kv_node="node-1"}', values: "1209000+240x30" }
      - { series: 'kv_scrub_interval_seconds{cluster="c", kv_node="node-1"}', values: "604800+0x30" }
      - { series: 'kv_scrub_age_seconds{cluster="c", kv_node="node-2"}', values: "1209000+240x30" }
      - { series: 'kv_scrub_interval_seconds{cluster="c", kv_node="node-2"}', values: "0+0x30" }
      - { series: 'kv_scrub_unrepaired{cluster="c", kv_node="node-1"}', values: "0 3 0+0x28" }
      - { series: 'kv_scrub_unrepaired{cluster="c", kv_node="node-2"}', values: "0 1+0x29" }
    alert_rule_test:
      - { alertname: KvScrubOld, eval_time: 1h, exp_alerts: [] }
      - alertname: KvScrubOld
        eval_time: 90m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-1, severity: ticket }
            exp_annotations: { summary: "node-1 of c has completed no scrub in two intervals." }
      - alertname: KvKeysUnrepaired
        eval_time: 30m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-2, severity: page }
            exp_annotations: { summary: "node-2 of c has damaged keys that repair does not bring back." }

  - name: backups stop, or never begin
    interval: 4m
    input_series:
      - { series: 'kv_backup_age_seconds{cluster="c", kv_node="node-1"}', values: "1+240x410" }
      - { series: 'kv_backup_age_seconds{cluster="c", kv_node="node-2"}', values: "0+0x410" }
      - { series: 'kv_backup_age_seconds{cluster="d", kv_node="node-1"}', values: "0+0x410" }
      - { series: 'kv_backup_age_seconds{cluster="e", kv_node="node-1"}', values: "1+0x410" }
    alert_rule_test:
      - { alertname: KvBackupOld, eval_time: 25h, exp_alerts: [] }
      - { alertname: KvBackupMissing, eval_time: 25h, exp_alerts: [] }
      - alertname: KvBackupOld
        eval_time: 27h
        exp_alerts:
          - exp_labels: { cluster: c, severity: ticket }
            exp_annotations: { summary: "The last complete backup of c is over 26 hours old." }
      - alertname: KvBackupMissing
        eval_time: 27h
        exp_alerts:
          - exp_labels: { cluster: d, severity: ticket }
            exp_annotations: { summary: "d has never had a complete backup." }

  - name: a sick node is named with its cause, unless it is soon well again
    interval: 1m
    input_series:
      - { series: 'kv_node_sick{cluster="c", kv_node="node-1", kv_cause="stalls"}', values: "0+0x4 1 0+0x40" }
      - { series: 'kv_node_sick{cluster="c", kv_node="node-2", kv_cause="far"}', values: "1+0x45" }
      - { series: 'kv_node_sick{cluster="c", kv_node="node-3", kv_cause="disk-writes"}', values: "0+0x4 1+0x40" }
    alert_rule_test:
      - { alertname: KvNodeSick, eval_time: 6m, exp_alerts: [] }
      - alertname: KvNodeSick
        eval_time: 8m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-3, kv_cause: disk-writes, severity: page }
            exp_annotations: { summary: "node-3 of c is sick: disk-writes. Stop no other node meanwhile." }
      - { alertname: KvNodeFar, eval_time: 29m, exp_alerts: [] }
      - alertname: KvNodeFar
        eval_time: 40m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-2, severity: ticket }
            exp_annotations: { summary: "node-2 of c answers much later than the other nodes, and leaves its roles to them." }

  - name: a drain that is left on is told of, also if the node was restarted
    interval: 5m
    input_series:
      - { series: 'kv_node_drained{cluster="c", kv_node="node-1"}', values: "1+0x100 stale _x2 1+0x200" }
      - { series: 'kv_node_drained{cluster="c", kv_node="node-2"}', values: "1+0x280 0+0x20" }
    alert_rule_test:
      - { alertname: KvNodeDrained, eval_time: 23h, exp_alerts: [] }
      - alertname: KvNodeDrained
        eval_time: 24h5m
        exp_alerts:
          - exp_labels: { cluster: c, kv_node: node-1, severity: ticket }
            exp_annotations: { summary: "node-1 of c has been drained for over a day." }

  - name: nothing is said of a healthy cluster
    interval: 15s
    input_series:
      - { series: 'up{job="orleanskv-compose", cluster="c", instance="node-1:8080"}', values: "1+0x80" }
      - { series: 'kv_members{cluster="c", instance="node-1:8080", kv_membership_status="alive"}', values: "3+0x80" }
      - { series: 'kv_members{cluster="c", instance="node-1:8080", kv_membership_status="down"}', values: "0+0x80" }
      - { series: 'kv_request_failures_total{cluster="c", kv_outcome="store_full"}', values: "0+0x80" }
      - { series: 'kv_request_duration_seconds_count{cluster="c", kv_operation="put", kv_outcome="ok"}', values: "0+100x80" }
    alert_rule_test:
      - { alertname: KvProcessNotReached, eval_time: 15m, exp_alerts: [] }
      - { alertname: KvNodeDown, eval_time: 15m, exp_alerts: [] }
      - { alertname: KvStoreFull, eval_time: 15m, exp_alerts: [] }
      - { alertname: KvRequestsFail, eval_time: 15m, exp_alerts: [] }
