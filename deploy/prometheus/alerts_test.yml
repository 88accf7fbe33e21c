# promtool test rules deploy/prometheus/alerts_test.yml
# In each case without a comment, the cluster is healthy for ten minutes, and then the fault begins.

rule_files:
  - alerts.yml

tests:
  - interval: 1m
    input_series:
      - series: 'up{job="highwater",instance="a"}'
        values: 1x9 0x50
    alert_rule_test:
      - {alertname: HighwaterNodeDown, eval_time: 10m}
      - alertname: HighwaterNodeDown
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "Prometheus cannot scrape a."
              runbook: docs/monitoring.md#endpoints

  - interval: 1m
    input_series:
      - series: 'highwater_quorum_available{job="highwater",instance="a"}'
        values: 1x9 0x50
    alert_rule_test:
      - {alertname: HighwaterNoQuorum, eval_time: 10m}
      - alertname: HighwaterNoQuorum
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "a has no contact with the controller quorum."
              runbook: docs/troubleshooting.md#no-active-controller

  - interval: 1m
    input_series:
      - series: 'highwater_controller_active{job="highwater",instance="a"}'
        values: 1x9 0x50
      - series: 'highwater_controller_active{job="highwater",instance="b"}'
        values: 0x9 0x50
    alert_rule_test:
      - {alertname: HighwaterActiveControllerCount, eval_time: 10m}
      - alertname: HighwaterActiveControllerCount
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", severity: "critical"}
            exp_annotations:
              summary: "The cluster does not have exactly one active controller."
              runbook: docs/troubleshooting.md#no-active-controller

  - interval: 1m
    input_series:
      - series: 'highwater_partitions_offline{job="highwater",instance="a"}'
        values: 0x9 2x50
      - series: 'highwater_partitions_offline{job="highwater",instance="b"}'
        values: 0x9 2x50
    alert_rule_test:
      - {alertname: HighwaterOfflinePartitions, eval_time: 10m}
      - alertname: HighwaterOfflinePartitions
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", severity: "critical"}
            exp_annotations:
              summary: "Some partitions have no leader."
              runbook: docs/troubleshooting.md#offline-partitions

  - interval: 1m
    input_series:
      - series: 'highwater_partitions_under_min_isr{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterUnderMinIsr, eval_time: 10m}
      - alertname: HighwaterUnderMinIsr
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "Partitions led by a reject acks=all produces."
              runbook: docs/troubleshooting.md#under-replicated-partitions

  - interval: 1m
    input_series:
      - series: 'highwater_partitions_under_replicated{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterUnderReplicated, eval_time: 10m}
      - alertname: HighwaterUnderReplicated
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "Partitions led by a have replicas outside the ISR."
              runbook: docs/troubleshooting.md#under-replicated-partitions

  - interval: 1m
    input_series:
      - series: 'highwater_brokers{job="highwater",instance="a",state="fenced"}'
        values: 0x9 1x50
      - series: 'highwater_brokers{job="highwater",instance="a",state="active"}'
        values: 3x9 2x50
    alert_rule_test:
      - {alertname: HighwaterBrokerFenced, eval_time: 10m}
      - alertname: HighwaterBrokerFenced
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", severity: "warning"}
            exp_annotations:
              summary: "A broker is fenced."
              runbook: docs/troubleshooting.md#dead-brokers

  - interval: 1m
    input_series:
      - series: 'highwater_partitions{job="highwater",instance="a",condition="failed"}'
        values: 0x9 1x50
      - series: 'highwater_partitions{job="highwater",instance="a",condition="leads"}'
        values: 3x9 2x50
    alert_rule_test:
      - {alertname: HighwaterFailedLog, eval_time: 10m}
      - alertname: HighwaterFailedLog
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", condition: "failed", severity: "critical"}
            exp_annotations:
              summary: "Replicas on a are offline."
              runbook: docs/troubleshooting.md#failed-replicas

  - interval: 1m
    input_series:
      - series: 'highwater_partitions{job="highwater",instance="a",condition="suspended"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterWritesSuspended, eval_time: 10m}
      - alertname: HighwaterWritesSuspended
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", condition: "suspended", severity: "critical"}
            exp_annotations:
              summary: "Replicas on a reject writes. /ready gives the cause."
              runbook: docs/troubleshooting.md#disk-full

  - interval: 1m
    input_series:
      - series: 'highwater_partitions_rotten{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterCorruptLog, eval_time: 10m}
      - alertname: HighwaterCorruptLog
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "a has a corrupt replica that was not repaired automatically."
              runbook: docs/troubleshooting.md#corrupt-replicas

  - interval: 1m
    input_series:
      - series: 'highwater_disk_free_bytes{job="highwater",instance="a"}'
        values: 50x9 10x50
      - series: 'highwater_disk_bytes{job="highwater",instance="a"}'
        values: 100x9 100x50
    alert_rule_test:
      - {alertname: HighwaterDiskAlmostFull, eval_time: 10m}
      - alertname: HighwaterDiskAlmostFull
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "Less than 15% of the data disk of a is free."
              runbook: docs/troubleshooting.md#disk-full

  - interval: 1m
    input_series:
      - series: 'highwater_sync_seconds_sum{job="highwater",instance="a"}'
        values: 0+1x9 69+60x50
      - series: 'highwater_sync_seconds_count{job="highwater",instance="a"}'
        values: 0+60x60
    alert_rule_test:
      - {alertname: HighwaterSlowDisk, eval_time: 10m}
      - alertname: HighwaterSlowDisk
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "The mean fsync time on a is above 0.5 s."
              runbook: docs/troubleshooting.md#slow-disk

  - interval: 1m
    input_series:
      - series: 'process_open_fds{job="highwater",instance="a"}'
        values: 10x9 90x50
      - series: 'process_max_fds{job="highwater",instance="a"}'
        values: 100x9 100x50
      - series: 'highwater_info{job="highwater",instance="a",node="1"}'
        values: 1x9 1x50
      - series: 'process_open_fds{job="other"}'
        values: 90x9 90x50
      - series: 'process_max_fds{job="other"}'
        values: 100x9 100x50
    alert_rule_test:
      - {alertname: HighwaterOpenFiles, eval_time: 10m}
      - alertname: HighwaterOpenFiles
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "a uses more than 80% of its file descriptors."
              runbook: docs/troubleshooting.md#too-many-open-files

  - interval: 1m
    input_series:
      - series: 'highwater_partition_last_stable_offset{job="highwater",instance="a",topic="orders",partition="0"}'
        values: 0+10x9 90x50
      - series: 'highwater_partition_high_watermark{job="highwater",instance="a",topic="orders",partition="0"}'
        values: 5+10x60
      - series: 'highwater_partition_last_stable_offset{job="highwater",instance="a",topic="busy",partition="0"}'
        values: 0+10x60
      - series: 'highwater_partition_high_watermark{job="highwater",instance="a",topic="busy",partition="0"}'
        values: 5+10x60
    alert_rule_test:
      - {alertname: HighwaterHangingTransaction, eval_time: 10m}
      - alertname: HighwaterHangingTransaction
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", topic: "orders", partition: "0", severity: "warning"}
            exp_annotations:
              summary: "The LSO of orders-0 does not advance."
              runbook: docs/troubleshooting.md#hanging-transactions

  - interval: 1m
    input_series:
      - series: 'highwater_group_lag_seconds{job="highwater",instance="a",topic="orders",partition="0",group="billing"}'
        values: 2x9 400x50
    alert_rule_test:
      - {alertname: HighwaterConsumerLag, eval_time: 10m}
      - alertname: HighwaterConsumerLag
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", group: "billing", topic: "orders", severity: "warning"}
            exp_annotations:
              summary: "Group billing is more than 5 minutes behind on orders."
              runbook: docs/monitoring.md#consumer-lag

  - interval: 1m
    input_series:
      - series: 'highwater_voters_silent{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterSilentVoter, eval_time: 10m}
      - alertname: HighwaterSilentVoter
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", severity: "warning"}
            exp_annotations:
              summary: "A voter of the controller quorum does not respond."
              runbook: docs/troubleshooting.md#silent-voters

  - interval: 1m
    input_series:
      - series: 'highwater_data_losses_total{job="highwater",instance="a"}'
        values: 0x10 1x50
    alert_rule_test:
      - {alertname: HighwaterDataLost, eval_time: 10m}
      - alertname: HighwaterDataLost
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "A broker has returned without the last copy of some partitions."
              runbook: docs/cluster-changes.md#replace-a-disk

  - interval: 1m
    input_series:
      - series: 'highwater_replicas_lost{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterLostReplica, eval_time: 10m}
      - alertname: HighwaterLostReplica
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "a has restarted without the only replica of some partitions."
              runbook: docs/troubleshooting.md#lost-replicas

  - interval: 1m
    input_series:
      - series: 'highwater_remote_partitions_lost{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterLostObject, eval_time: 10m}
      - alertname: HighwaterLostObject
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "a has found a tiered object missing or corrupt."
              runbook: docs/troubleshooting.md#lost-objects

  - interval: 1m
    input_series:
      - series: 'highwater_remote_partitions_unreadable{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterUnreadableObject, eval_time: 10m}
      - alertname: HighwaterUnreadableObject
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "a cannot read a tiered object."
              runbook: docs/troubleshooting.md#unreadable-objects

  - interval: 1m
    input_series:
      - series: 'highwater_remote_store_wrong{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterWrongStore, eval_time: 10m}
      - alertname: HighwaterWrongStore
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "a does not have the cluster's object store."
              runbook: docs/troubleshooting.md#the-wrong-object-store

  - interval: 1m
    input_series:
      - series: 'highwater_remote_store_failing{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterStoreFailing, eval_time: 10m}
      - alertname: HighwaterStoreFailing
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "a cannot use its object store."
              runbook: docs/troubleshooting.md#a-failing-object-store

  - interval: 1m
    input_series:
      - series: 'highwater_remote_other_histories{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterSharedStore, eval_time: 10m}
      - alertname: HighwaterSharedStore
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "a deletes no objects, because a copy of the cluster or another cluster uses them."
              runbook: docs/tiered-storage.md#copies-of-a-cluster

  - interval: 1m
    input_series:
      - series: 'highwater_internal_topics_short{job="highwater",instance="a"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterShortInternalTopic, eval_time: 10m}
      - alertname: HighwaterShortInternalTopic
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", severity: "warning"}
            exp_annotations:
              summary: "An internal topic has fewer replicas than are configured."
              runbook: docs/troubleshooting.md#internal-topics-with-too-few-replicas

  - interval: 1m
    input_series:
      - series: 'highwater_default{job="highwater",instance="a",key="flush",value="sync"}'
        values: 1x60
      - series: 'highwater_default{job="highwater",instance="b",key="flush",value="os"}'
        values: _x10 1x50
    alert_rule_test:
      - {alertname: HighwaterDifferingDefaults, eval_time: 10m}
      - alertname: HighwaterDifferingDefaults
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", key: "flush", severity: "warning"}
            exp_annotations:
              summary: "The brokers have different values of flush."
              runbook: docs/troubleshooting.md#differing-defaults

  # A registered broker has never had a target.
  - interval: 1m
    input_series:
      - series: 'up{job="highwater",instance="a"}'
        values: 1x30
      - series: 'highwater_brokers{job="highwater",instance="a",state="active"}'
        values: 1x30
      - series: 'highwater_brokers{job="highwater",instance="a",state="fenced"}'
        values: 1x30
    alert_rule_test:
      - {alertname: HighwaterNodeAbsent, eval_time: 4m}
      - alertname: HighwaterNodeAbsent
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: "highwater", severity: "critical"}
            exp_annotations:
              summary: "Some nodes are missing from Prometheus's targets."
              runbook: docs/monitoring.md#absent-nodes

  # A dedicated controller loses its target, and is later removed from the voters.
  - interval: 1m
    input_series:
      - series: 'up{job="highwater",instance="a"}'
        values: 1x40
      - series: 'up{job="highwater",instance="b"}'
        values: 1x9 stale
      - series: 'highwater_brokers{job="highwater",instance="a",state="active"}'
        values: 1x40
      - series: 'highwater_voters_silent{job="highwater",instance="a"}'
        values: 0x9 1x19 0x10
    alert_rule_test:
      - {alertname: HighwaterNodeAbsent, eval_time: 10m}
      - alertname: HighwaterNodeAbsent
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: "highwater", severity: "critical"}
            exp_annotations:
              summary: "Some nodes are missing from Prometheus's targets."
              runbook: docs/monitoring.md#absent-nodes
      - {alertname: HighwaterNodeAbsent, eval_time: 35m}

  # A node that is down but has a target is left to HighwaterNodeDown.
  - interval: 1m
    input_series:
      - series: 'up{job="highwater",instance="a"}'
        values: 1x30
      - series: 'up{job="highwater",instance="b"}'
        values: 0x30
      - series: 'highwater_brokers{job="highwater",instance="a",state="active"}'
        values: 1x30
      - series: 'highwater_brokers{job="highwater",instance="a",state="fenced"}'
        values: 1x30
    alert_rule_test:
      - {alertname: HighwaterNodeAbsent, eval_time: 20m}

  # One of two clusters loses all its targets.
  - interval: 1m
    input_series:
      - series: 'up{job="highwater",instance="a"}'
        values: 1x9 stale
      - series: 'up{job="highwater-other",instance="a"}'
        values: 1x30
    alert_rule_test:
      - {alertname: HighwaterClusterAbsent, eval_time: 10m}
      - alertname: HighwaterClusterAbsent
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: "highwater", severity: "critical"}
            exp_annotations:
              summary: "Prometheus has no target for any node of the cluster."
              runbook: docs/monitoring.md#absent-nodes

  # No node has ever had a target.
  - interval: 1m
    input_series:
      - series: 'up{job="other",instance="a"}'
        values: 1x10
    alert_rule_test:
      - alertname: HighwaterClusterAbsent
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: "critical"}
            exp_annotations:
              summary: "Prometheus has no target for any node of the cluster."
              runbook: docs/monitoring.md#absent-nodes

  # The loss comes before the first scrape. A later gap in the scrapes does not repeat the alert.
  - interval: 1m
    input_series:
      - series: 'highwater_data_losses_total{job="highwater",instance="a"}'
        values: _x10 1x69 stale _x19 1x80
    alert_rule_test:
      - alertname: HighwaterDataLost
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "A broker has returned without the last copy of some partitions."
              runbook: docs/cluster-changes.md#replace-a-disk
      - alertname: HighwaterDataLost
        eval_time: 65m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "A broker has returned without the last copy of some partitions."
              runbook: docs/cluster-changes.md#replace-a-disk
      - {alertname: HighwaterDataLost, eval_time: 75m}
      - {alertname: HighwaterDataLost, eval_time: 105m}
      - {alertname: HighwaterDataLost, eval_time: 150m}

  # The loss comes during an outage of more than an hour.
  - interval: 1m
    input_series:
      - series: 'highwater_data_losses_total{job="highwater",instance="a"}'
        values: 0x9 _x90 1x70
    alert_rule_test:
      - {alertname: HighwaterDataLost, eval_time: 99m}
      - alertname: HighwaterDataLost
        eval_time: 100m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "A broker has returned without the last copy of some partitions."
              runbook: docs/cluster-changes.md#replace-a-disk
      - {alertname: HighwaterDataLost, eval_time: 165m}

  # A second loss comes just after a restart, so the count stays 1. The next restart has no loss.
  - interval: 1m
    input_series:
      - series: 'highwater_data_losses_total{job="highwater",instance="a"}'
        values: 1x149 0x10
      - series: 'process_start_time_seconds{job="highwater",instance="a"}'
        values: 0x79 4800x69 9000x10
    alert_rule_test:
      - {alertname: HighwaterDataLost, eval_time: 75m}
      - alertname: HighwaterDataLost
        eval_time: 80m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", severity: "critical"}
            exp_annotations:
              summary: "A broker has returned without the last copy of some partitions."
              runbook: docs/cluster-changes.md#replace-a-disk
      - {alertname: HighwaterDataLost, eval_time: 145m}
      - {alertname: HighwaterDataLost, eval_time: 155m}

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="went_back"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterMetadataWentBack, eval_time: 9m}
      - alertname: HighwaterMetadataWentBack
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "went_back", severity: "critical"}
            exp_annotations:
              summary: "a knows of a node whose metadata went back in time."
              runbook: docs/troubleshooting.md#nodes-that-went-back-in-time

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="later_metadata"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterRetentionSuspended, eval_time: 9m}
      - alertname: HighwaterRetentionSuspended
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "later_metadata", severity: "critical"}
            exp_annotations:
              summary: "Retention and compaction are suspended on a, so its disk fills."
              runbook: docs/troubleshooting.md#suspended-retention-and-compaction

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="rolled_back"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterRolledBack, eval_time: 9m}
      - alertname: HighwaterRolledBack
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "rolled_back", severity: "critical"}
            exp_annotations:
              summary: "a reports that committed records are missing."
              runbook: docs/troubleshooting.md#unrecovered-replicas

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="unrecovered_copy"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterUnrecoveredCopy, eval_time: 9m}
      - alertname: HighwaterUnrecoveredCopy
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "unrecovered_copy", severity: "critical"}
            exp_annotations:
              summary: "a has quarantined what may be the only copy of committed records."
              runbook: docs/troubleshooting.md#unrecovered-replicas

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="unrecovered_objects"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterUnrecoveredObjects, eval_time: 9m}
      - alertname: HighwaterUnrecoveredObjects
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "unrecovered_objects", severity: "critical"}
            exp_annotations:
              summary: "a has found objects that the recovery has not seen."
              runbook: docs/troubleshooting.md#unrecovered-objects

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="later_history"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterLaterHistory, eval_time: 9m}
      - alertname: HighwaterLaterHistory
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "later_history", severity: "warning"}
            exp_annotations:
              summary: "a has found a later history of its cluster in the object store."
              runbook: docs/troubleshooting.md#a-later-history-in-the-object-store

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="foreign_node"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterForeignNode, eval_time: 9m}
      - alertname: HighwaterForeignNode
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "foreign_node", severity: "warning"}
            exp_annotations:
              summary: "A node of another cluster tries to join a."
              runbook: docs/troubleshooting.md#nodes-of-another-cluster

  - interval: 1m
    input_series:
      - series: 'highwater_group_deleted_records{job="highwater",instance="a",topic="orders",partition="0",group="billing"}'
        values: _x10 40x50
      - series: 'highwater_findings{job="highwater",instance="a",kind="skipped_records"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterGroupBeforeLogStart, eval_time: 11m}
      - {alertname: HighwaterSkippedRecords, eval_time: 9m}
      - alertname: HighwaterGroupBeforeLogStart
        eval_time: 13m
        exp_alerts:
          - exp_labels: {job: "highwater", group: "billing", topic: "orders", severity: "warning"}
            exp_annotations:
              summary: "Records of orders were deleted before group billing had read them."
              runbook: docs/troubleshooting.md#groups-before-the-log-start
      - alertname: HighwaterSkippedRecords
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "skipped_records", severity: "warning"}
            exp_annotations:
              summary: "a reports a group that has skipped deleted records."
              runbook: docs/troubleshooting.md#skipped-records

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="wrong_clock"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterWrongClock, eval_time: 9m}
      - alertname: HighwaterWrongClock
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "wrong_clock", severity: "warning"}
            exp_annotations:
              summary: "a reports a node whose clock is wrong."
              runbook: docs/troubleshooting.md#wrong-clocks

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="delayed_retention"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterDelayedRetention, eval_time: 9m}
      - alertname: HighwaterDelayedRetention
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "delayed_retention", severity: "warning"}
            exp_annotations:
              summary: "a delays retention, because no other clock confirms its own."
              runbook: docs/troubleshooting.md#delayed-retention

  - interval: 1m
    input_series:
      - series: 'highwater_findings{job="highwater",instance="a",kind="quarantined"}'
        values: 0x9 1x50
    alert_rule_test:
      - {alertname: HighwaterQuarantinedCopies, eval_time: 9m}
      - alertname: HighwaterQuarantinedCopies
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: "highwater", instance: "a", kind: "quarantined", severity: "warning"}
            exp_annotations:
              summary: "a keeps quarantined copies, which retention does not delete."
              runbook: docs/troubleshooting.md#quarantined-copies

  - interval: 1m
    input_series:
      - series: 'highwater_backup_last_success_timestamp_seconds{backup="stale"}'
        values: 60x240
      - series: 'highwater_backup_last_success_timestamp_seconds{backup="fresh"}'
        values: 0+60x240
      - series: 'kube_cronjob_status_last_successful_time{cronjob="stale-backup"}'
        values: 60x240
      - series: 'kube_cronjob_status_last_successful_time{cronjob="fresh-backup"}'
        values: 0+60x240
      - series: 'kube_cronjob_created{cronjob="fresh-backup"}'
        values: 0x240
      - series: 'kube_cronjob_created{cronjob="never-backup"}'
        values: 0x240
      - series: 'kube_cronjob_created{cronjob="other"}'
        values: 0x240
    alert_rule_test:
      - {alertname: HighwaterBackupTooOld, eval_time: 3h}
      - alertname: HighwaterBackupTooOld
        eval_time: 4h
        exp_alerts:
          - exp_labels: {backup: "stale", severity: "warning"}
            exp_annotations:
              summary: "The backup stale has not succeeded in the last 3 hours."
              runbook: docs/backup.md#schedule
          - exp_labels: {cronjob: "stale-backup", severity: "warning"}
            exp_annotations:
              summary: "The backup stale-backup has not succeeded in the last 3 hours."
              runbook: docs/backup.md#schedule
          - exp_labels: {cronjob: "never-backup", severity: "warning"}
            exp_annotations:
              summary: "The backup never-backup has not succeeded in the last 3 hours."
              runbook: docs/backup.md#schedule
