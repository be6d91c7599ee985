# Run with `promtool test rules alerts_test.yaml`. In each test, the fault begins after 10 minutes.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="elanus",instance="a"}', values: 1x10 0x20}
    alert_rule_test:
      - {alertname: ElanusDown, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusDown
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, job: elanus, instance: a}
            exp_annotations: {summary: "a cannot be scraped."}
  - interval: 1m
    input_series:
      - {series: 'elanus_memory_budget_bytes{job="elanus"}', values: 1x30}
      - {series: 'milvus_rootcoord_collection_num{job="elanus"}', values: 1x10 stale}
    alert_rule_test:
      - {alertname: ElanusNoActiveCoordinator, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusNoActiveCoordinator
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, job: elanus}
            exp_annotations: {summary: "No coordinator of elanus is active, so writes and DDL fail."}
  - interval: 1m
    input_series:
      - {series: 'elanus_health_problem{instance="a",subject="the WAL",state="unreachable"}', values: _x11 1x20}
      - {series: 'elanus_health_withdrawn{instance="a"}', values: 0x10 1x20}
    alert_rule_test:
      - {alertname: ElanusHealthProblem, eval_time: 10m, exp_alerts: []}
      - {alertname: ElanusProcessWithdrawn, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusHealthProblem
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, subject: the WAL, state: unreachable}
            exp_annotations: {summary: "a reports that the WAL is unreachable."}
      - alertname: ElanusProcessWithdrawn
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a has withdrawn from service. Its /readyz has the reason."}
  # Each problem fires only its own alert, and two coordinators that see a full etcd fire one.
  - interval: 1m
    input_series:
      - {series: 'elanus_health_problem{instance="a",subject="WAL truncation",state="failing",cause="access denied"}', values: _x11 1x20}
      - {series: 'elanus_health_problem{job="elanus",instance="a",subject="etcd",state="full",cause="NOSPACE"}', values: _x11 1x20}
      - {series: 'elanus_health_problem{job="elanus",instance="b",subject="etcd",state="full",cause="NOSPACE"}', values: _x11 1x20}
    alert_rule_test:
      - {alertname: ElanusDutyFailing, eval_time: 10m, exp_alerts: []}
      - {alertname: ElanusEtcdFull, eval_time: 10m, exp_alerts: []}
      - {alertname: ElanusHealthProblem, eval_time: 28m, exp_alerts: []}
      - alertname: ElanusDutyFailing
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, subject: WAL truncation, state: failing, cause: access denied}
            exp_annotations: {summary: "a reports that WAL truncation is failing: access denied."}
      - alertname: ElanusEtcdFull
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, job: elanus, state: full, cause: NOSPACE}
            exp_annotations: {summary: "The etcd of elanus is full: NOSPACE."}
  # Process b withdraws only once.
  - interval: 1m
    input_series:
      - {series: 'elanus_health_withdrawals_total{instance="a"}', values: 0x10 1+1x20}
      - {series: 'elanus_health_withdrawals_total{instance="b"}', values: 0x20 1x10}
    alert_rule_test:
      - {alertname: ElanusProcessFlapping, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusProcessFlapping
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a withdraws from service again and again."}
  - interval: 1m
    input_series:
      - {series: 'milvus_proxy_req_count{job="elanus",status="total"}', values: 0+100x30}
      - {series: 'milvus_proxy_req_count{job="elanus",status="fail"}', values: 0x10 5+5x20}
    alert_rule_test:
      - {alertname: ElanusRequestsFailing, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusRequestsFailing
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, job: elanus}
            exp_annotations: {summary: "More than 1 % of the requests to elanus fail for reasons other than their input."}
  - interval: 1m
    input_series:
      - {series: 'milvus_proxy_sq_latency_bucket{job="elanus",le="512"}', values: 0+100x10 1000x20}
      - {series: 'milvus_proxy_sq_latency_bucket{job="elanus",le="2048"}', values: 0+100x30}
      - {series: 'milvus_proxy_sq_latency_bucket{job="elanus",le="+Inf"}', values: 0+100x30}
    alert_rule_test:
      - {alertname: ElanusSlowReads, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusSlowReads
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus}
            exp_annotations: {summary: "The 99th percentile of the read latency of elanus exceeds one second."}
  # The effort cannot help collection 1, corrects collection 2, and is at its maximum for collection 3.
  - interval: 1m
    input_series:
      - {series: 'elanus_proxy_recall_shortfall{job="elanus",collection_id="1"}', values: 0x10 0.05x20}
      - {series: 'elanus_proxy_search_effort{job="elanus",collection_id="1"}', values: 1x30}
      - {series: 'elanus_proxy_recall_shortfall{job="elanus",collection_id="2"}', values: 0x10 0.05x4 0x15}
      - {series: 'elanus_proxy_search_effort{job="elanus",collection_id="2"}', values: 1x10 8x4 32x15}
      - {series: 'elanus_proxy_recall_shortfall{job="elanus",collection_id="3"}', values: 0x10 0.05x20}
      - {series: 'elanus_proxy_search_effort{job="elanus",collection_id="3"}', values: 1x10 8x4 64x15}
    alert_rule_test:
      - {alertname: ElanusRecallBelowTarget, eval_time: 15m, exp_alerts: []}
      - {alertname: ElanusSearchEffortExhausted, eval_time: 15m, exp_alerts: []}
      - alertname: ElanusSearchEffortExhausted
        eval_time: 19m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus, collection_id: "3"}
            exp_annotations: {summary: "Searches of the collection 3 scan all rows to meet their recall target."}
      - alertname: ElanusRecallBelowTarget
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus, collection_id: "1"}
            exp_annotations: {summary: "Searches of the collection 1 stay below their recall target."}
          - exp_labels: {severity: warning, job: elanus, collection_id: "3"}
            exp_annotations: {summary: "Searches of the collection 3 stay below their recall target."}
  - interval: 1m
    input_series:
      - {series: 'milvus_querynode_consume_tt_lag_ms{job="elanus",channel_name="c"}', values: 200x10 60000x20}
    alert_rule_test:
      - {alertname: ElanusShardLagging, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusShardLagging
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus, channel_name: c}
            exp_annotations: {summary: "A shard on c is more than 10 seconds behind its WAL, so reads wait."}
  - interval: 1m
    input_series:
      - {series: 'elanus_broadcaster_append_retry_total{job="elanus"}', values: 0x30}
      - {series: 'elanus_broadcaster_ack_callback_retry_total{job="elanus"}', values: 0x10 6+6x20}
    alert_rule_test:
      - {alertname: ElanusBroadcastRetrying, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusBroadcastRetrying
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus}
            exp_annotations: {summary: "A DDL operation of elanus keeps failing. The Broadcasts view of the console has its error."}
  - interval: 1m
    input_series:
      - {series: 'elanus_streamingnode_flush_retry_total{instance="a"}', values: 0x10 1+1x20}
      - {series: 'elanus_wal_backlog_objects{instance="b",channel_name="dml_0"}', values: 1000x10 5000x20}
      - {series: 'elanus_wal_backlog_bytes{instance="c",channel_name="dml_1"}', values: 2e9x10 5e9x20}
      - {series: 'elanus_wal_backlog_bytes{instance="d",channel_name="dml_2"}', values: 2e9x30}
    alert_rule_test:
      - {alertname: ElanusFlushFailing, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusFlushFailing
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a cannot flush segments, so its WAL grows."}
          - exp_labels: {severity: critical, instance: b}
            exp_annotations: {summary: "b cannot flush segments, so its WAL grows."}
          - exp_labels: {severity: critical, instance: c}
            exp_annotations: {summary: "c cannot flush segments, so its WAL grows."}
  - interval: 1m
    input_series:
      - {series: 'elanus_scrub_damaged_files{job="elanus"}', values: 0x10 1x5}
      - {series: 'elanus_clock_step_seconds{job="elanus",instance="a"}', values: 0x10 3600x5}
      - {series: 'elanus_clock_lead_seconds{job="elanus",instance="a"}', values: 4x10 3600x5}
    alert_rule_test:
      - {alertname: ElanusDataDamaged, eval_time: 10m, exp_alerts: []}
      - {alertname: ElanusClockStepped, eval_time: 10m, exp_alerts: []}
      - {alertname: ElanusTimestampsAhead, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusTimestampsAhead
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: elanus, instance: a}
            exp_annotations: {summary: "The timestamps are ahead of the clock of a. Correct the clock, or reset them."}
      - alertname: ElanusDataDamaged
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: elanus}
            exp_annotations: {summary: "Stored files are corrupt or missing. Run elanus verify."}
      - alertname: ElanusClockStepped
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: elanus, instance: a}
            exp_annotations: {summary: "The clock of a has stepped forward. Correct it before the process follows it."}
  - interval: 1m
    input_series:
      - {series: 'elanus_gc_held_orphans{job="elanus"}', values: 0x10 3x20}
    alert_rule_test:
      - {alertname: ElanusOrphansHeld, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusOrphansHeld
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus}
            exp_annotations: {summary: "The orphan scan deletes nothing, because the metadata may have lost data. See the recovery guide."}
  - interval: 1m
    input_series:
      - {series: 'elanus_index_failed{job="elanus"}', values: 0x10 1x20}
    alert_rule_test:
      - {alertname: ElanusIndexFailed, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusIndexFailed
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus}
            exp_annotations: {summary: "An index build has failed. The Jobs view of the console has the reason."}
  - interval: 1m
    input_series:
      - {series: 'elanus_datanode_tasks_total{job="elanus",status="fail",task_type="compaction"}', values: 0x10 1+1x20}
    alert_rule_test:
      - {alertname: ElanusTasksFailing, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusTasksFailing
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus, task_type: compaction}
            exp_annotations: {summary: "Tasks of the type compaction fail repeatedly."}
  - interval: 1m
    input_series:
      - {series: 'elanus_memory_rejections_total{instance="a",pool="p"}', values: 0x10 1+1x20}
    alert_rule_test:
      - {alertname: ElanusMemoryExhausted, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusMemoryExhausted
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, pool: p}
            exp_annotations: {summary: "a rejects work because its memory pool p is full."}
  - interval: 1m
    input_series:
      - {series: 'elanus_metadata_usage_ratio{share="catalog"}', values: 0.5x10 0.9x20}
    alert_rule_test:
      - {alertname: ElanusMetadataAlmostFull, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusMetadataAlmostFull
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, share: catalog}
            exp_annotations: {summary: "The catalog share of the metadata limit is more than 80 % full. See the memory guide."}
  - interval: 1m
    input_series:
      - {series: 'elanus_disk_free_bytes{instance="a"}', values: 50x10 5x20}
      - {series: 'elanus_disk_size_bytes{instance="a"}', values: 100x30}
    alert_rule_test:
      - {alertname: ElanusDiskAlmostFull, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusDiskAlmostFull
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a has less than 10 % of its disk left."}
  - interval: 1m
    input_series:
      - {series: 'elanus_replication_link_state{job="elanus",target="west",state="stalled"}', values: 0x10 1x20}
    alert_rule_test:
      - {alertname: ElanusReplicationStalled, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusReplicationStalled
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: critical, job: elanus, target: west}
            exp_annotations: {summary: "The secondary west receives no writes."}
  - interval: 1m
    input_series:
      - {series: 'elanus_replication_lag_seconds{job="elanus",target="west"}', values: 0x10 120x20}
    alert_rule_test:
      - {alertname: ElanusReplicationLagging, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusReplicationLagging
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus, target: west}
            exp_annotations: {summary: "The secondary west is more than a minute behind."}
  # Another coordinator takes over while the alert is pending, and later a backup succeeds.
  - interval: 1m
    input_series:
      - {series: 'elanus_backup_age_seconds{job="elanus",instance="a"}', values: 93000+60x19 stale}
      - {series: 'elanus_backup_age_seconds{job="elanus",instance="b"}', values: _x20 94200+60x10 0+60x5}
    alert_rule_test:
      - {alertname: ElanusBackupOverdue, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusBackupOverdue
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: elanus}
            exp_annotations: {summary: "The last successful backup of elanus is more than 26 hours old."}
      - {alertname: ElanusBackupOverdue, eval_time: 33m, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'elanus_certificate_remaining_seconds{instance="a",use="client",kind="certificate"}', values: 1210200-60x30 7776000x5}
      - {series: 'elanus_certificate_remaining_seconds{instance="a",use="client",kind="authority"}', values: 7776000-60x36}
    alert_rule_test:
      - {alertname: ElanusCertificateExpiring, eval_time: 10m, exp_alerts: []}
      - alertname: ElanusCertificateExpiring
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, use: client, kind: certificate}
            exp_annotations: {summary: "The client TLS certificate of a expires within 14 days or has expired."}
      - {alertname: ElanusCertificateExpiring, eval_time: 33m, exp_alerts: []}
