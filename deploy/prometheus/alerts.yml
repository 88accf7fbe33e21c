# Alert rules for Highwater. The thresholds are starting points. See docs/monitoring.md#alerts.
# deploy/prometheus and the Helm chart have identical copies of this file, because a chart cannot read outside its directory.

groups:
  - name: highwater
    rules:
      - alert: HighwaterNodeDown
        expr: up{job=~"highwater.*"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          runbook: docs/monitoring.md#endpoints

      # With service discovery, a deleted or pending pod has no target, and so no `up` of 0.
      # A fall in the number of targets counts only while the cluster misses a node, because it may have shrunk on purpose.
      - alert: HighwaterNodeAbsent
        expr: >-
          count by (job) (up{job=~"highwater.*"}) < max by (job) (sum by (job, instance) (highwater_brokers))
          or (
          count by (job) (up{job=~"highwater.*"}) < max_over_time(count by (job) (up{job=~"highwater.*"})[1d:5m])
          and on (job) (highwater_brokers{state="fenced"} > 0 or highwater_voters_silent > 0 or highwater_quorum_available == 0)
          )
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Some nodes are missing from Prometheus's targets."
          runbook: docs/monitoring.md#absent-nodes

      # absent() alone would miss the loss of one cluster among several.
      - alert: HighwaterClusterAbsent
        expr: >-
          (group by (job) (last_over_time(up{job=~"highwater.*"}[1d])) unless on (job) up{job=~"highwater.*"})
          or on () absent(up{job=~"highwater.*"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus has no target for any node of the cluster."
          runbook: docs/monitoring.md#absent-nodes

      - alert: HighwaterNoQuorum
        expr: highwater_quorum_available == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no contact with the controller quorum."
          runbook: docs/troubleshooting.md#no-active-controller

      - alert: HighwaterActiveControllerCount
        expr: sum by (job) (highwater_controller_active) != 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The cluster does not have exactly one active controller."
          runbook: docs/troubleshooting.md#no-active-controller

      - alert: HighwaterOfflinePartitions
        expr: max by (job) (highwater_partitions_offline) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Some partitions have no leader."
          runbook: docs/troubleshooting.md#offline-partitions

      - alert: HighwaterUnderMinIsr
        expr: highwater_partitions_under_min_isr > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Partitions led by {{ $labels.instance }} reject acks=all produces."
          runbook: docs/troubleshooting.md#under-replicated-partitions

      - alert: HighwaterUnderReplicated
        expr: highwater_partitions_under_replicated > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Partitions led by {{ $labels.instance }} have replicas outside the ISR."
          runbook: docs/troubleshooting.md#under-replicated-partitions

      - alert: HighwaterBrokerFenced
        expr: max by (job) (highwater_brokers{state="fenced"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A broker is fenced."
          runbook: docs/troubleshooting.md#dead-brokers

      - alert: HighwaterFailedLog
        expr: highwater_partitions{condition="failed"} > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Replicas on {{ $labels.instance }} are offline."
          runbook: docs/troubleshooting.md#failed-replicas

      - alert: HighwaterWritesSuspended
        expr: highwater_partitions{condition="suspended"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Replicas on {{ $labels.instance }} reject writes. /ready gives the cause."
          runbook: docs/troubleshooting.md#disk-full

      - alert: HighwaterCorruptLog
        expr: highwater_partitions_rotten > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has a corrupt replica that was not repaired automatically."
          runbook: docs/troubleshooting.md#corrupt-replicas

      - alert: HighwaterSilentVoter
        expr: max by (job) (highwater_voters_silent) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A voter of the controller quorum does not respond."
          runbook: docs/troubleshooting.md#silent-voters

      # increase() needs a sample from before the loss. The second case is a count that Prometheus did not know an hour ago.
      # The third is a node that has restarted, and has reached its former count before its first scrape.
      - alert: HighwaterDataLost
        expr: >-
          increase(highwater_data_losses_total[1h]) > 0
          or (
          max_over_time(highwater_data_losses_total[1h]) > 0
          unless max_over_time(highwater_data_losses_total[1h]) == last_over_time(highwater_data_losses_total[1d] offset 1h)
          ) or (
          highwater_data_losses_total > 0
          and process_start_time_seconds > last_over_time(process_start_time_seconds[1d] offset 1h) + 10
          )
        labels:
          severity: critical
        annotations:
          summary: "A broker has returned without the last copy of some partitions."
          runbook: docs/cluster-changes.md#replace-a-disk

      - alert: HighwaterLostReplica
        expr: highwater_replicas_lost > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has restarted without the only replica of some partitions."
          runbook: docs/troubleshooting.md#lost-replicas

      # The other kinds of highwater_findings have gauges and rules of their own.
      - alert: HighwaterMetadataWentBack
        expr: highwater_findings{kind="went_back"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} knows of a node whose metadata went back in time."
          runbook: docs/troubleshooting.md#nodes-that-went-back-in-time

      - alert: HighwaterRetentionSuspended
        expr: highwater_findings{kind="later_metadata"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Retention and compaction are suspended on {{ $labels.instance }}, so its disk fills."
          runbook: docs/troubleshooting.md#suspended-retention-and-compaction

      - alert: HighwaterRolledBack
        expr: highwater_findings{kind="rolled_back"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} reports that committed records are missing."
          runbook: docs/troubleshooting.md#unrecovered-replicas

      - alert: HighwaterUnrecoveredCopy
        expr: highwater_findings{kind="unrecovered_copy"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has quarantined what may be the only copy of committed records."
          runbook: docs/troubleshooting.md#unrecovered-replicas

      - alert: HighwaterUnrecoveredObjects
        expr: highwater_findings{kind="unrecovered_objects"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has found objects that the recovery has not seen."
          runbook: docs/troubleshooting.md#unrecovered-objects

      - alert: HighwaterLaterHistory
        expr: highwater_findings{kind="later_history"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found a later history of its cluster in the object store."
          runbook: docs/troubleshooting.md#a-later-history-in-the-object-store

      - alert: HighwaterForeignNode
        expr: highwater_findings{kind="foreign_node"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A node of another cluster tries to join {{ $labels.instance }}."
          runbook: docs/troubleshooting.md#nodes-of-another-cluster

      - alert: HighwaterWrongClock
        expr: highwater_findings{kind="wrong_clock"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} reports a node whose clock is wrong."
          runbook: docs/troubleshooting.md#wrong-clocks

      - alert: HighwaterDelayedRetention
        expr: highwater_findings{kind="delayed_retention"} > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} delays retention, because no other clock confirms its own."
          runbook: docs/troubleshooting.md#delayed-retention

      - alert: HighwaterQuarantinedCopies
        expr: highwater_findings{kind="quarantined"} > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps quarantined copies, which retention does not delete."
          runbook: docs/troubleshooting.md#quarantined-copies

      - alert: HighwaterLostObject
        expr: highwater_remote_partitions_lost > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has found a tiered object missing or corrupt."
          runbook: docs/troubleshooting.md#lost-objects

      - alert: HighwaterUnreadableObject
        expr: highwater_remote_partitions_unreadable > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot read a tiered object."
          runbook: docs/troubleshooting.md#unreadable-objects

      - alert: HighwaterWrongStore
        expr: highwater_remote_store_wrong > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} does not have the cluster's object store."
          runbook: docs/troubleshooting.md#the-wrong-object-store

      - alert: HighwaterStoreFailing
        expr: highwater_remote_store_failing > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use its object store."
          runbook: docs/troubleshooting.md#a-failing-object-store

      - alert: HighwaterSharedStore
        expr: highwater_remote_other_histories > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} deletes no objects, because a copy of the cluster or another cluster uses them."
          runbook: docs/tiered-storage.md#copies-of-a-cluster

      - alert: HighwaterShortInternalTopic
        expr: max by (job) (highwater_internal_topics_short) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "An internal topic has fewer replicas than are configured."
          runbook: docs/troubleshooting.md#internal-topics-with-too-few-replicas

      - alert: HighwaterDifferingDefaults
        expr: count by (job, key) (count by (job, key, value) (highwater_default)) > 1
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: "The brokers have different values of {{ $labels.key }}."
          runbook: docs/troubleshooting.md#differing-defaults

      - alert: HighwaterDiskAlmostFull
        expr: highwater_disk_free_bytes / highwater_disk_bytes < 0.15
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Less than 15% of the data disk of {{ $labels.instance }} is free."
          runbook: docs/troubleshooting.md#disk-full

      - alert: HighwaterSlowDisk
        expr: rate(highwater_sync_seconds_sum[5m]) / rate(highwater_sync_seconds_count[5m]) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The mean fsync time on {{ $labels.instance }} is above 0.5 s."
          runbook: docs/troubleshooting.md#slow-disk

      - alert: HighwaterOpenFiles
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) highwater_info
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses more than 80% of its file descriptors."
          runbook: docs/troubleshooting.md#too-many-open-files

      # Keep "for" above transaction.max.timeout.ms, which is 15 minutes by default.
      - alert: HighwaterHangingTransaction
        expr: >-
          highwater_partition_last_stable_offset < highwater_partition_high_watermark
          and changes(highwater_partition_last_stable_offset[5m]) == 0
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: "The LSO of {{ $labels.topic }}-{{ $labels.partition }} does not advance."
          runbook: docs/troubleshooting.md#hanging-transactions

      - alert: HighwaterConsumerLag
        expr: max by (job, group, topic) (highwater_group_lag_seconds) > 300
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is more than 5 minutes behind on {{ $labels.topic }}."
          runbook: docs/monitoring.md#consumer-lag

      - alert: HighwaterGroupBeforeLogStart
        expr: sum by (job, group, topic) (highwater_group_deleted_records) > 0
        # Kafka Streams can commit and delete records within one scrape.
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Records of {{ $labels.topic }} were deleted before group {{ $labels.group }} had read them."
          runbook: docs/troubleshooting.md#groups-before-the-log-start

      - alert: HighwaterSkippedRecords
        expr: highwater_findings{kind="skipped_records"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} reports a group that has skipped deleted records."
          runbook: docs/troubleshooting.md#skipped-records

      # For hourly backups. The series come from `backup create --metrics-file`, or from kube-state-metrics.
      # Narrow the two selectors if other CronJobs have such names.
      - alert: HighwaterBackupTooOld
        expr: >-
          time() - (highwater_backup_last_success_timestamp_seconds
          or kube_cronjob_status_last_successful_time{cronjob=~".*-backup"}
          or kube_cronjob_created{cronjob=~".*-backup"}) > 3 * 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The backup {{ $labels.backup }}{{ $labels.cronjob }} has not succeeded in the last 3 hours."
          runbook: docs/backup.md#schedule
