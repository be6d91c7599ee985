# Prometheus alerting rules. All processes of one cluster must share a job whose name starts with "elanus".
groups:
  - name: elanus
    rules:
      - alert: ElanusDown
        expr: up{job=~"elanus.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
      - alert: ElanusNoActiveCoordinator
        expr: count by (job) (elanus_memory_budget_bytes) unless count by (job) (milvus_rootcoord_collection_num)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No coordinator of {{ $labels.job }} is active, so writes and DDL fail."
      - alert: ElanusHealthProblem
        expr: elanus_health_problem{cause=""} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports that {{ $labels.subject }} is {{ $labels.state }}."
      - alert: ElanusDutyFailing
        expr: elanus_health_problem{cause!="",subject!="etcd"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports that {{ $labels.subject }} is {{ $labels.state }}: {{ $labels.cause }}."
      - alert: ElanusEtcdFull
        expr: max by (job, state, cause) (elanus_health_problem{subject="etcd"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The etcd of {{ $labels.job }} is {{ $labels.state }}: {{ $labels.cause }}."
      - alert: ElanusProcessWithdrawn
        expr: elanus_health_withdrawn > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has withdrawn from service. Its /readyz has the reason."
      - alert: ElanusProcessFlapping
        expr: increase(elanus_health_withdrawals_total[15m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} withdraws from service again and again."
      - alert: ElanusRequestsFailing
        expr: sum by (job) (rate(milvus_proxy_req_count{status="fail"}[5m])) / sum by (job) (rate(milvus_proxy_req_count{status="total"}[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "More than 1 % of the requests to {{ $labels.job }} fail for reasons other than their input."
      - alert: ElanusSlowReads
        expr: histogram_quantile(0.99, sum by (job, le) (rate(milvus_proxy_sq_latency_bucket[5m]))) > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of the read latency of {{ $labels.job }} exceeds one second."
      - alert: ElanusRecallBelowTarget
        expr: max by (job, collection_id) (elanus_proxy_recall_shortfall) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Searches of the collection {{ $labels.collection_id }} stay below their recall target."
      - alert: ElanusSearchEffortExhausted
        expr: max by (job, collection_id) (elanus_proxy_search_effort) >= 64
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Searches of the collection {{ $labels.collection_id }} scan all rows to meet their recall target."
      - alert: ElanusShardLagging
        expr: max by (job, channel_name) (milvus_querynode_consume_tt_lag_ms) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A shard on {{ $labels.channel_name }} is more than 10 seconds behind its WAL, so reads wait."
      - alert: ElanusBroadcastRetrying
        expr: sum by (job) (rate(elanus_broadcaster_append_retry_total[2m]) + rate(elanus_broadcaster_ack_callback_retry_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A DDL operation of {{ $labels.job }} keeps failing. The Broadcasts view of the console has its error."
      - alert: ElanusFlushFailing
        expr: >-
          rate(elanus_streamingnode_flush_retry_total[5m]) > 0
          or max without (channel_name) (elanus_wal_backlog_objects) > 4096
          or max without (channel_name) (elanus_wal_backlog_bytes) > 4e9
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot flush segments, so its WAL grows."
      - alert: ElanusIndexFailed
        expr: elanus_index_failed > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "An index build has failed. The Jobs view of the console has the reason."
      - alert: ElanusOrphansHeld
        expr: elanus_gc_held_orphans > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The orphan scan deletes nothing, because the metadata may have lost data. See the recovery guide."
      - alert: ElanusDataDamaged
        expr: elanus_scrub_damaged_files > 0
        labels: {severity: critical}
        annotations:
          summary: "Stored files are corrupt or missing. Run elanus verify."
      - alert: ElanusClockStepped
        expr: elanus_clock_step_seconds > 0
        labels: {severity: critical}
        annotations:
          summary: "The clock of {{ $labels.instance }} has stepped forward. Correct it before the process follows it."
      - alert: ElanusTimestampsAhead
        expr: elanus_clock_lead_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: "The timestamps are ahead of the clock of {{ $labels.instance }}. Correct the clock, or reset them."
      - alert: ElanusTasksFailing
        expr: sum by (job, task_type) (increase(elanus_datanode_tasks_total{status="fail",task_type=~"index|compaction|match"}[15m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tasks of the type {{ $labels.task_type }} fail repeatedly."
      - alert: ElanusMemoryExhausted
        expr: rate(elanus_memory_rejections_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects work because its memory pool {{ $labels.pool }} is full."
      - alert: ElanusMetadataAlmostFull
        expr: elanus_metadata_usage_ratio > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.share }} share of the metadata limit is more than 80 % full. See the memory guide."
      - alert: ElanusDiskAlmostFull
        expr: elanus_disk_free_bytes / elanus_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has less than 10 % of its disk left."
      - alert: ElanusReplicationStalled
        expr: sum by (job, target) (elanus_replication_link_state{state=~"stalled|needs_resync"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The secondary {{ $labels.target }} receives no writes."
      - alert: ElanusReplicationLagging
        expr: max by (job, target) (elanus_replication_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The secondary {{ $labels.target }} is more than a minute behind."
      # Assumes daily backups. The series exists from the first successful one on.
      - alert: ElanusBackupOverdue
        expr: max by (job) (elanus_backup_age_seconds) > 26 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The last successful backup of {{ $labels.job }} is more than 26 hours old."
      - alert: ElanusCertificateExpiring
        expr: elanus_certificate_remaining_seconds < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.use }} TLS {{ $labels.kind }} of {{ $labels.instance }} expires within 14 days or has expired."
