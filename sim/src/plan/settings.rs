//! Starts the cluster that a plan describes.

use highwater::Settings;
use highwater_io_sim::{fault, store};

use super::Plan;
use crate::cluster::{Cluster, ClusterBuilder};
use crate::workload::{expiry, tiered};
use crate::world::World;
use crate::{draw, inside};

/// `log.cleaner.backoff.ms` of a lazy cleaner: longer than most short seeds inject faults.
const LAZY_CLEANER_MS: u32 = 20_000;

impl Plan {
    pub(crate) fn start_cluster(&self, world: &World) -> Cluster {
        let plan = self.clone();
        store::set_knobs(self.store.clone().unwrap_or_default());
        let builder = ClusterBuilder::new().nodes(self.nodes);
        let cluster = builder
            .configure(move |settings| configure(&plan, settings))
            .start();
        for node in &cluster.nodes {
            world.runs_on(node.address(), node.id());
            node.set_disk(&self.disk);
            fault::skew_wall(node.id(), draw::pick(&self.skews_ms));
        }
        cluster
    }
}

fn configure(plan: &Plan, settings: &mut Settings) {
    settings.config.auto_create_topics = false;
    settings.config.segment_bytes = plan.segment_bytes;
    // Wall clocks can be far off, and no record may expire before it is checked.
    settings.config.retention_ms = -1;
    settings.config.checkpoint_bytes = plan.checkpoint_bytes;
    settings.config.read_back_bytes = plan.read_back_bytes;
    settings.recovery_piece_bytes = plan.recovery_piece_bytes;
    settings.config.scrub_interval_ms = plan.scrub_ms;
    settings.scrub_bytes_per_second = 100 << 20;
    settings.turn_inputs = plan.turn_inputs;
    settings.in_flight_bytes = plan.in_flight_bytes;
    settings.config.offsets_partitions = plan.offsets_partitions;
    settings.config.offsets_segment_bytes = None;
    settings.config.transactions_partitions = plan.transactions_partitions;
    settings.config.transactions_segment_bytes = None;
    settings.config.compaction_check_interval_ms = match plan.lazy_cleaner {
        Some(lazy) if lazy as i32 + 1 == settings.config.broker.0 => LAZY_CLEANER_MS,
        _ => plan.compaction_ms,
    };
    if plan.table.is_some() {
        settings.config.retention_check_interval_ms = 300;
    }
    settings.config.replica_fetch_max_bytes = plan.replica_fetch_bytes;
    if let Some(time) = plan.expiry {
        expiry::configure(&mut settings.config, time);
    }
    if let Some(group) = &plan.consumer_protocol {
        group.configure(&mut settings.config);
    }
    if let Some(group) = &plan.share {
        group.configure(&mut settings.config);
    }
    if plan.store.is_some() {
        tiered::configure(settings);
    }
    settings.config.compression_type = plan.compression_type.to_owned();
    settings.config.min_cleanable_ratio = plan.compaction_ratio.to_owned();
    settings.config.delete_retention_ms = plan.delete_retention_ms;
    settings.compaction_key_bytes = plan.compaction_key_bytes;
    settings.config.group_initial_rebalance_delay_ms = plan.initial_delay_ms;
    settings.metadata_snapshot_entries = plan.snapshot_entries;
    settings.metadata_batch_stores = plan.metadata_batch_stores;
    settings.metadata_frame_bytes = plan.metadata_frame_bytes;
    settings.open_files = plan.open_files;
    (settings.network_threads, settings.io_threads) = (plan.threads, plan.threads);
    if plan.threads > 1 {
        // Such a plan stands for a large node, which serves before all its logs are open.
        settings.config.lazy_open_threshold = 0;
    }
    // Simulated batches are small. Most of them are to take the way of large ones.
    settings.io_thread_min_bytes = 100;
    settings.journal_bytes = plan.journal_bytes;
    settings.replica_socket_timeout_ms = plan.call_limit_ms;
    settings.config.replica_fetch_wait_max_ms = plan.fetch_wait_ms;
    settings.config.log_flush_timeout_ms = plan.flush_limit_ms;
    settings.config.auto_leader_rebalance = plan.leader_rebalance_ms.is_some();
    settings.config.leader_imbalance_check_ms = plan.leader_rebalance_ms.unwrap_or(3_000);
    settings.config.flush = plan.flush;
    settings.deep_checks = true;
    settings.witness = Some(inside::witness);
    settings.config.replication_factor = plan.replication_factor;
    settings.config.offsets_replication_factor = plan.offsets_replication_factor;
    settings.config.transactions_replication_factor = plan.offsets_replication_factor;
    settings.config.transactions_min_insync_replicas = plan.min_insync_replicas;
    settings.config.min_insync_replicas = plan.min_insync_replicas;
    settings.config.broker_session_timeout_ms = plan.session_ms;
    settings.config.broker_heartbeat_interval_ms = plan.heartbeat_ms;
    settings.config.replica_lag_time_max_ms = plan.lag_ms;
}
