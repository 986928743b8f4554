# Alerting rules for Prometheus. The job that scrapes /metrics is to be called sharddb.
# docs/alerts.md says what to do about each.
groups:
  - name: sharddb
    rules:
      - alert: ShardDBNodeDown
        expr: up{job="sharddb"} == 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer."}
      - alert: ShardDBPeerUnreachable
        expr: sharddb_peers_unreachable > 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot reach all nodes; see sharddb cluster peers."}
      - alert: ShardDBRangesUnavailable
        expr: max(sharddb_ranges_unavailable) > 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "Some ranges have no majority."}
      - alert: ShardDBRangesUnderReplicated
        expr: max(sharddb_ranges_under_replicated) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Some ranges lack a replica, and repair has not replaced it."}
      - alert: ShardDBRangesMisplaced
        expr: max(sharddb_ranges_misplaced) > 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "Some ranges lie outside the regions of their tablespace, or would not survive the loss of one."}
      - alert: ShardDBNoMetaLeader
        expr: max(sharddb_meta_is_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "Meta has no leader, so no transaction can begin."}
      - alert: ShardDBStorageDamaged
        expr: sharddb_storage_damaged > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has damage in its files that is not repaired."}
      - alert: ShardDBDamageFound
        expr: increase(sharddb_storage_damage_errors_total[1h]) > 0
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has found damage in its files."}
      - alert: ShardDBReplicasDiffer
        expr: increase(sharddb_replica_mismatches_total[1h]) > 0
        for: 0m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has found replicas with different rows."}
      - alert: ShardDBDiskNearlyFull
        expr: sharddb_storage_bytes > 0 and sharddb_storage_free_bytes < clamp_min(sharddb_storage_bytes / 5, 2 ^ 30)
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has less free space than 1 GiB or a fifth of its data."}
      - alert: ShardDBDiskFull
        expr: sharddb_disk_full == 1
        for: 0m
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} is full: free space, or add a node."}
      - alert: ShardDBDiskStalled
        expr: max_over_time(sharddb_disk_stalled[5m]) == 1
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} has stalled, and the node has given up its leaders."}
      - alert: ShardDBOverloaded
        expr: rate(sharddb_admission_wait_seconds_total[5m]) > sharddb_admission_slots
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "More statements queue on {{ $labels.instance }} than it runs."}
      - alert: ShardDBMemoryRefusals
        expr: increase(sharddb_memory_refusals_total[10m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} refuses statements for lack of memory."}
      - alert: ShardDBLogLinesLost
        expr: increase(sharddb_log_lost_lines_total[10m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot write its log, and refuses audited statements."}
      - alert: ShardDBCommitContradicted
        expr: sharddb_txn_contradicted_commits_total > 0
        for: 0m
        labels: {severity: critical}
        annotations: {summary: "A client was told a wrong outcome; the log of {{ $labels.instance }} names the transaction."}
      - alert: ShardDBCertificateExpires
        expr: sharddb_tls_certificate_expiry_seconds - time() < 14 * 86400
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.instance }} ends within two weeks."}
      - alert: ShardDBRpcInsecure
        expr: sharddb_rpc_insecure == 1
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "The RPC port of {{ $labels.instance }} is open without certificates."}
      - alert: ShardDBBackupOld
        expr: time() - max(sharddb_backup_timestamp_seconds{backup="newest"} > 0) > 26 * 3600
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "The newest backup is more than a day old."}
      - alert: ShardDBContinuousBackupBehind
        expr: time() - max(sharddb_backup_timestamp_seconds{backup="continuous"} > 0) > 300
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "A continuous backup is more than five minutes behind."}
      - alert: ShardDBScheduledBackupOverdue
        expr: time() - max by (schedule) (sharddb_backup_due_timestamp_seconds) > 6 * 3600
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "The verified backup of schedule {{ $labels.schedule }} is six hours late."}
      - alert: ShardDBStandbyBehind
        expr: time() - max by (job) (sharddb_standby_timestamp_seconds > 0) > 120
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "A standby is more than two minutes behind its primary."}
      - alert: ShardDBDemoted
        expr: max by (job) (sharddb_jobs{kind="demotion"}) > 0
        for: 0m
        labels: {severity: critical}
        annotations: {summary: "The cluster is read-only, because its standby was promoted."}
      - alert: ShardDBCronJobFailed
        expr: max by (cron_job) (sharddb_cron_failed_runs) > 0 or time() - max by (cron_job) (sharddb_cron_failure_timestamp_seconds) < 3600
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "Cron job {{ $labels.cron_job }} has failed; cron.job_run_details has the error."}
      - alert: ShardDBJobRetrying
        expr: max by (kind) (sharddb_jobs{state="retrying"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A {{ $labels.kind }} keeps failing; sharddb.jobs has the error."}
      - alert: ShardDBJobFailed
        expr: time() - max by (kind) (sharddb_job_failure_timestamp_seconds{kind!="index"}) < 3600
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "A {{ $labels.kind }} has failed; sharddb.jobs has the error."}
      - alert: ShardDBReplicationSlotUnused
        expr: max by (state) (sharddb_replication_slots{state!="active"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "A replication slot is {{ $labels.state }}."}
      - alert: ShardDBReplicationSlotBehind
        expr: max by (slot) (sharddb_replication_slot_lag_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Slot {{ $labels.slot }} is over an hour behind, and holds back garbage collection."}
      - alert: ShardDBOldSnapshot
        expr: sharddb_oldest_snapshot_age_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A snapshot on {{ $labels.instance }} is over an hour old, and holds back garbage collection."}
      - alert: ShardDBCollectionHeldBack
        expr: sharddb_gc_safe_point_age_seconds > 2 * 86400
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Garbage collection keeps the versions of over two days."}
      - alert: ShardDBOidsRunningOut
        expr: (sharddb_meta_oids_left < 3.3e9) and (sharddb_meta_is_leader == 1)
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "A billion OIDs are used, and none is reused. Without one every CREATE fails."}
      - alert: ShardDBBackgroundLoopPanicked
        expr: increase(sharddb_background_loop_panics_total[15m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations: {summary: "The loop {{ $labels.loop }} has panicked; the node's log has the message."}
