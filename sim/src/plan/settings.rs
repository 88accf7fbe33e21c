//! Starts the cluster that a plan describes.

use highwater::Settings;
use highwater_core::FlushPolicy;
use highwater_io_sim::{fault, store};

use super::{Feature, Plan};
use crate::exclusions::Exclusion;
use crate::inside;
use crate::library::cluster::{Cluster, ClusterBuilder};
use crate::library::draw;
use crate::workload::{access, expiry, tiered};
use crate::world::World;
use highwater_core::metadata::{DEFAULT_REPLICAS, SAFE_DEFAULTS_METADATA_VERSION};

/// `log.cleaner.backoff.ms` of a lazy cleaner: longer than most short seeds inject faults.
const LAZY_CLEANER_MS: u32 = 20_000;

impl Plan {
    /// Leaves the nodes at their shipped settings, and copies those that checks and clients depend on.
    pub(super) fn use_defaults(&mut self) {
        (self.uses_defaults, self.flush) = (true, FlushPolicy::Sync);
        self.features.set(Feature::Journal, true);
        self.offsets_partitions = Settings::new(Default::default(), "")
            .config
            .offsets_partitions;
        self.use_default_timeouts();
    }

    pub(super) fn use_default_timeouts(&mut self) {
        let defaults = Settings::new(Default::default(), "");
        self.session_ms = defaults.config.broker_session_timeout_ms;
        self.heartbeat_ms = defaults.config.broker_heartbeat_interval_ms;
        self.lag_ms = defaults.config.replica_lag_time_max_ms;
        self.fetch_wait_ms = defaults.config.replica_fetch_wait_max_ms;
        self.flush_limit_ms = defaults.config.log_flush_timeout_ms;
        self.call_limit_ms = defaults.replica_socket_timeout_ms;
    }

    /// Returns the settings that all brokers of the seed share.
    pub(crate) fn broker_config(&self) -> highwater_core::Config {
        let mut settings = Settings::new(Default::default(), "");
        configure(self, &mut settings);
        settings.config
    }

    pub(crate) fn builder(&self) -> ClusterBuilder {
        let plan = self.clone();
        let mut builder =
            access::configure(ClusterBuilder::new().nodes(self.nodes()), self.features);
        if !self.uses_defaults {
            builder = builder.set(
                tiered::DELETE_DELAY,
                &self.object_delete_delay_ms.to_string(),
            );
        }
        builder.configure(move |settings| configure(&plan, settings))
    }

    pub(crate) fn start_cluster(&self, world: &World) -> Cluster {
        store::set_knobs(self.store.clone());
        let cluster = self.builder().start();
        for node in &cluster.nodes {
            if node.broker as usize <= self.brokers {
                world.runs_on(node.address(), node.id());
            }
            fault::set_allocations_void(node.id(), self.is_copy_on_write);
            fault::set_independent_sectors(node.id(), self.sector_bytes);
            inside::electable::watch(node);
            node.set_disk(&self.disk);
            let must_be_right = self.expiry.is_some() && (node.broker != 1 || self.nodes() == 1);
            if !Exclusion::ExpiryWithWrongClocks.applies_if(must_be_right) {
                world.skew_clock(node.id(), draw::pick(&self.skews_ms));
            }
        }
        cluster
    }
}

/// Returns the rack of a broker, or of a consumer that wants to read from it.
pub(crate) fn rack(broker: i32) -> String {
    format!("rack-{}", broker % 3)
}

fn configure(plan: &Plan, settings: &mut Settings) {
    let id = settings.config.broker.0;
    settings.deep_checks = true;
    settings.witness = Some(inside::witness);
    settings.config.initial_metadata_version = plan.initial_level;
    settings.config.replication_factor = plan.replication_factor;
    settings.config.offsets_replication_factor = plan.offsets_replication_factor;
    settings.config.transactions_replication_factor = plan.offsets_replication_factor;
    settings.config.transactions_min_insync_replicas = plan.min_insync_replicas;
    settings.config.wanted_offsets_factor = plan.offsets_replication_factor;
    settings.config.wanted_transactions_factor = plan.offsets_replication_factor;
    settings.config.wanted_transactions_min_isr = plan.min_insync_replicas;
    settings.config.sets_replication_factor = plan.has_kafka_settings;
    settings.config.retention_counts_arrival = !plan.has_kafka_settings;
    settings.config.acks_one_waits_for_isr = !plan.has_kafka_settings;
    settings.config.share_groups.starts_at_subscription = !plan.has_kafka_settings;
    // The checks expect the plan's minimum, which the default has only in this case.
    let is_default = !plan.has_kafka_settings
        && plan.initial_level >= SAFE_DEFAULTS_METADATA_VERSION
        && plan.replication_factor.min(plan.offsets_replication_factor) >= DEFAULT_REPLICAS
        && plan.min_insync_replicas == 2;
    settings.config.inherits_min_isr = is_default;
    settings.config.min_insync_replicas = if is_default {
        1
    } else {
        plan.min_insync_replicas
    };
    settings.config.has_remote_storage = plan.has(Feature::Tiered);
    let threads = match (plan.has(Feature::ThreadPools), id % 2) {
        (false, _) => 1,
        (true, 0) => 2,
        (true, _) => 4,
    };
    (settings.network_threads, settings.io_threads) = (threads, threads);
    if plan.has(Feature::FollowerReads) {
        (settings.config.rack, settings.config.rack_aware_fetch) = (Some(rack(id)), true);
    }
    if plan.has(Feature::Roles) {
        settings
            .voters
            .retain(|voter, _| plan.is_controller(*voter));
        settings.is_controller = plan.is_controller(id);
        settings.config.is_broker = !settings.is_controller;
        if settings.is_controller {
            settings.listeners.clear();
        }
    }
    if !plan.uses_defaults {
        shrink_limits(plan, settings);
    }
}

/// Replaces sizes and intervals by drawn ones, most of them so small that a short run reaches them.
fn shrink_limits(plan: &Plan, settings: &mut Settings) {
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
    if plan.features.has_any(&[Feature::Trimmed, Feature::Tiered]) {
        settings.config.retention_check_interval_ms = 300;
    }
    settings.config.replica_fetch_max_bytes = plan.replica_fetch_bytes;
    if let Some(time) = plan.expiry {
        expiry::configure(&mut settings.config, time);
    }
    plan.consumer_group.configure(&mut settings.config);
    plan.streams_group.configure(&mut settings.config);
    settings.config.group_min_session_timeout_ms = 300;
    plan.share.configure(&mut settings.config);
    tiered::configure(settings, plan.remote_cache_bytes);
    settings.config.min_cleanable_ratio = plan.compaction_ratio.to_owned();
    settings.config.delete_retention_ms = plan.delete_retention_ms;
    settings.compaction_key_bytes = plan.compaction_key_bytes;
    settings.config.group_initial_rebalance_delay_ms = plan.initial_delay_ms;
    settings.metadata_snapshot_entries = plan.snapshot_entries;
    settings.metadata_batch_stores = plan.metadata_batch_stores;
    settings.metadata_frame_bytes = plan.metadata_frame_bytes;
    settings.open_files = plan.open_files;
    if plan.has(Feature::ThreadPools) {
        // Such a plan stands for a large node, which serves before all its logs are open.
        settings.config.lazy_open_threshold = 0;
    }
    // Simulated batches are small. Most of them are to take the way of large ones.
    settings.io_thread_min_bytes = 100;
    settings.journal_bytes = if plan.has(Feature::Journal) {
        plan.journal_bytes
    } else {
        0
    };
    settings.replica_socket_timeout_ms = plan.call_limit_ms;
    settings.config.replica_fetch_wait_max_ms = plan.fetch_wait_ms;
    settings.config.log_flush_timeout_ms = plan.flush_limit_ms;
    settings.config.auto_leader_rebalance = plan.leader_rebalance_ms.is_some();
    settings.config.leader_imbalance_check_ms = plan.leader_rebalance_ms.unwrap_or(3_000);
    settings.config.flush = plan.flush;
    settings.config.broker_session_timeout_ms = plan.session_ms;
    settings.config.broker_heartbeat_interval_ms = plan.heartbeat_ms;
    settings.config.replica_lag_time_max_ms = plan.lag_ms;
}
