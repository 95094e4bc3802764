# Prometheus alerting rules. The runbook, docs/operating/alerts.md, has a section for each alert.
# The rules expect all meta and replica servers to be scraped under the job "arion".
# One Prometheus can monitor several clusters if their targets differ in the label arion_cluster, cluster or namespace.
# Every aggregation must therefore keep those labels, and no join may match on the instance alone.
groups:
  - name: arion
    rules:
      - alert: ArionServerDown
        expr: >-
          up{job="arion"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#prometheus-cannot-reach-a-server
      - alert: ArionNoMetaLeader
        expr: >-
          sum by (job, namespace, cluster, arion_cluster) (arion_meta_leader) == 0
          or (group by (job, namespace, cluster, arion_cluster) (up{job="arion"})
          unless on (namespace, cluster, arion_cluster) arion_meta_leader)
          or (absent(arion_meta_leader) unless on () up{job="arion"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The meta servers have no leader"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#the-meta-servers-have-no-leader
      - alert: ArionWritesMayBeLost
        expr: >-
          arion_replica_disputed_copy > 0
        labels: {severity: critical}
        annotations:
          summary: "Acknowledged writes may be lost; {{ $labels.instance }} has a copy of them in {{ $labels.directory }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#acknowledged-writes-may-be-lost
      - alert: ArionShardWithoutLeader
        expr: >-
          arion_meta_shards{health="no_leader"} * ignoring (health) group_left () arion_meta_leader > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shards have no leader and cannot serve reads or writes"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#shards-have-no-leader
      - alert: ArionShardNotCommitting
        expr: >-
          arion_meta_shard_commit_stall_seconds > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.table }}.{{ $labels.shard }} has a leader but has not committed any writes for {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-shard-cannot-commit-writes
      - alert: ArionReplicaCannotCatchUp
        expr: >-
          arion_meta_replica_lag_entries{state="stuck"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The replica of {{ $labels.table }}.{{ $labels.shard }} on {{ $labels.node }} cannot catch up, and is {{ $value }} log entries behind"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-replica-cannot-catch-up
      - alert: ArionOverloaded
        expr: >-
          sum by (job, namespace, cluster, arion_cluster, table) (rate(arion_replica_rejected_total{cause=~"overload|deadline"}[1m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests per second to table {{ $labels.table }} are being rejected because of overload"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#the-cluster-is-overloaded
      - alert: ArionSplitStuck
        expr: >-
          arion_meta_splits_stuck > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shard splits are stuck, and the slots being moved to the new shards are unavailable"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-split-is-stuck
      - alert: ArionZoneLinkCut
        expr: >-
          arion_meta_zone_link_cut > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Zones {{ $labels.zone }} and {{ $labels.other }} cannot reach each other"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-zone-is-at-risk
      - alert: ArionZoneHoldsMajority
        expr: >-
          arion_meta_zone_majority_shards > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards would lose their quorum if zone {{ $labels.zone }} failed"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-zone-is-at-risk
      - alert: ArionReplicasMissing
        expr: >-
          arion_meta_shards{health="partial"} * ignoring (health) group_left () arion_meta_leader > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards have been under-replicated for 20 minutes"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#shards-remain-under-replicated
      - alert: ArionReplicasDiffer
        expr: >-
          arion_meta_shards_differing > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Replicas of the same shard hold different records"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#replicas-have-diverged
      - alert: ArionNodeDead
        expr: >-
          arion_meta_nodes{alive="false"} * ignoring (alive) group_left () arion_meta_leader > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are dead"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-node-is-dead
      - alert: ArionDiskFull
        expr: >-
          arion_replica_disk_full == 1
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes because it is low on disk space"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-disk-is-full
      - alert: ArionDiskFailed
        expr: >-
          arion_replica_disk_failed == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Disk {{ $labels.disk }} of {{ $labels.instance }} has failed or is not mounted"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-disk-has-failed
      - alert: ArionSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (job, namespace, cluster, arion_cluster, instance, le) (rate(arion_raft_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of disk sync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-disk-is-slow
      - alert: ArionLogStuck
        expr: >-
          arion_raft_log_waiting_seconds > 5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Writes to the raft log on {{ $labels.instance }} have been stuck for {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-raft-log-is-stuck
      - alert: ArionWritesStalled
        expr: >-
          arion_shard_write_stalled > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "RocksDB has stalled writes to {{ $value }} replicas on {{ $labels.instance }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#rocksdb-has-stopped-writes
      - alert: ArionCompactionBehind
        expr: >-
          avg_over_time(arion_shard_write_slowed[10m]) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is slowing down writes because compactions are falling behind"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#rocksdb-has-stopped-writes
      - alert: ArionCompactionsFail
        expr: >-
          increase(arion_engine_compactions_failed_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Compactions on {{ $labels.instance }} keep failing"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#disk-space-is-not-reclaimed
      - alert: ArionSpaceNotReclaimed
        expr: >-
          arion_replica_stored_bytes - 2 * arion_replica_live_bytes > 1e9
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Most of the disk space of table {{ $labels.table }} on {{ $labels.instance }} holds expired, deleted or overwritten data"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#disk-space-is-not-reclaimed
      - alert: ArionClockWrong
        expr: >-
          abs(arion_clock_ahead_seconds) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-clock-is-wrong
      - alert: ArionErrors
        expr: >-
          sum by (job, namespace, cluster, arion_cluster, instance) (rate(arion_rpc_requests_total{code!="ERR_OK", name=~"RPC_RRDB_.*"}[5m]))
          / sum by (job, namespace, cluster, arion_cluster, instance) (rate(arion_rpc_requests_total{name=~"RPC_RRDB_.*"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} are failing"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#the-error-rate-is-high
      - alert: ArionFilesRunOut
        expr: >-
          process_open_fds{job="arion"} / process_max_fds{job="arion"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its file descriptors"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-server-is-running-out-of-file-descriptors
      - alert: ArionPanic
        expr: >-
          increase(arion_rpc_handler_panics_total[10m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "A request handler panicked on {{ $labels.instance }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-server-has-recovered-from-a-panic
      - alert: ArionBackupFailed
        expr: >-
          arion_meta_backup_plans{state="failed"} * ignoring (state) group_left () arion_meta_leader > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} backup plans have been failing for an hour"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-backup-failed
      - alert: ArionBackupOverdue
        expr: >-
          arion_meta_backup_plans{state="overdue"} * ignoring (state) group_left () arion_meta_leader > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} backup plans are overdue: their latest backup is older than their schedule allows"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-backup-failed
      - alert: ArionBackgroundTaskOverdue
        expr: arion_background_tasks_overdue > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The task {{ $labels.task }} on {{ $labels.instance }} keeps failing or is not running"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-background-task-is-overdue
      - alert: ArionArchiveStandsStill
        expr: >-
          arion_replica_archive_behind_seconds > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Changes on {{ $labels.instance }} have waited {{ $value | humanizeDuration }} to be archived"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#archiving-has-stalled
      - alert: ArionChangesCutShort
        expr: >-
          arion_replica_changes_cut_short > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is trimming the change feeds of {{ $value }} shards early for lack of space"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#changes-are-deleted-early
      - alert: ArionConsumerGroupBehind
        expr: >-
          max without (instance) (arion_replica_group_lag_seconds / arion_replica_group_keep_seconds) > 0.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The consumer group {{ $labels.group }} of {{ $labels.table }} lags by {{ $value | humanizePercentage }} of changes.keep"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-consumer-group-is-lagging
      - alert: ArionConsumerGroupStalled
        expr: max without (instance) (arion_replica_group_stalled) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The consumer group {{ $labels.group }} of {{ $labels.table }} is not making progress"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-consumer-group-is-lagging
      - alert: ArionConsumerGroupLost
        expr: max without (instance) (arion_replica_group_lost) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The consumer group {{ $labels.group }} of {{ $labels.table }} has lost changes"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-consumer-group-is-lagging
      - alert: ArionCertificateEndsSoon
        expr: >-
          arion_certificate_end_timestamp_seconds - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-certificate-expires-soon
      - alert: ArionAuthorityEndsSoon
        expr: >-
          arion_certificate_authority_end_timestamp_seconds - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The CA {{ $labels.name }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-certificate-expires-soon
      - alert: ArionDuplicationCertificateEndsSoon
        expr: >-
          arion_replica_duplication_certificate_end_timestamp_seconds - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A certificate in certs/{{ $labels.certs }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/arionkv/arion/blob/main/docs/operating/alerts.md#a-certificate-expires-soon
