//! The configuration as the core reads it.
//!
//! [`Config`] is released, and cannot get new fields. A new setting arrives in [`Config::settings`], and gets a field here.

use core::ops::Deref;
use core::str::FromStr;

use super::Config;
use crate::names::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::wire::Str;

/// A [`Config`], and the settings that it has only as text, parsed once. `None` means that the properties file does not set the key.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct NodeConfig {
    base: Config,
    /// `cluster.id`.
    pub(crate) cluster_id: Option<Str>,
    /// The file sets `num.partitions`.
    pub(crate) sets_partitions: bool,
    /// The file sets `default.replication.factor`.
    pub(crate) sets_replication_factor: bool,
    /// The file could set `min.insync.replicas`, and does not.
    pub(crate) inherits_min_isr: bool,
    /// `delete.topic.enable`.
    pub(crate) deletes_topics: bool,
    /// `unclean.leader.election.enable`.
    pub(crate) unclean_leader_election: bool,
    /// `log.validate.compressed.batches`.
    pub(crate) validates_compressed_batches: bool,
    /// `compression.gzip.level`.
    pub(crate) gzip_level: Option<i32>,
    /// `compression.lz4.level`.
    pub(crate) lz4_level: Option<i32>,
    /// `compression.zstd.level`.
    pub(crate) zstd_level: Option<i32>,
    /// `max.decompressed.message.bytes`.
    pub(crate) max_decompressed_bytes: Option<u32>,
    /// `log.local.retention.ms`.
    pub(crate) local_retention_ms: Option<i64>,
    /// `log.local.retention.bytes`.
    pub(crate) local_retention_bytes: Option<i64>,
    /// `log.remote.copy.lag.ms`.
    pub(crate) copy_lag_ms: Option<i64>,
    /// `log.remote.copy.lag.bytes`.
    pub(crate) copy_lag_bytes: Option<i64>,
    /// `remote.log.delete.delay.ms`.
    pub(crate) remote_delete_delay_ms: i64,
    /// `transaction.state.log.min.isr`, not yet lowered to the replication factor.
    pub(crate) wanted_transactions_min_isr: i32,
    offsets_factor: ReplicationFactor,
    transactions_factor: ReplicationFactor,
}

/// The replication factor of an internal topic, as one node is configured.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct ReplicationFactor {
    pub(crate) key: &'static str,
    /// The properties file sets `key`.
    pub(crate) is_configured: bool,
    /// The setting's value.
    pub(crate) wanted: i16,
    /// It is lower than `wanted` on a static voter whose quorum has fewer voters, because those may be all the brokers there are.
    pub(crate) min: i16,
}

impl NodeConfig {
    pub(crate) fn new(base: Config) -> Self {
        fn number<T: FromStr>(config: &Config, key: &str) -> Option<T> {
            config.configured(key)?.parse().ok()
        }
        let is_set = |key| base.configured(key).is_some();
        let is = |key, value: &str| {
            base.configured(key)
                .is_some_and(|text| text.eq_ignore_ascii_case(value))
        };
        let factor = |key, min: i16| ReplicationFactor {
            key,
            is_configured: is_set(key),
            wanted: base.in_force(key).unwrap_or(min).max(min),
            min,
        };
        Self {
            cluster_id: base.cluster_id().map(Str::from),
            sets_partitions: is_set("num.partitions"),
            sets_replication_factor: is_set("default.replication.factor"),
            inherits_min_isr: base
                .setting("min.insync.replicas")
                .is_some_and(|setting| setting.value.is_none()),
            deletes_topics: !is("delete.topic.enable", "false"),
            unclean_leader_election: is("unclean.leader.election.enable", "true"),
            validates_compressed_batches: base.validates_compressed_batches(),
            gzip_level: number(&base, "compression.gzip.level"),
            lz4_level: number(&base, "compression.lz4.level"),
            zstd_level: number(&base, "compression.zstd.level"),
            max_decompressed_bytes: number(&base, "max.decompressed.message.bytes"),
            local_retention_ms: number(&base, "log.local.retention.ms"),
            local_retention_bytes: number(&base, "log.local.retention.bytes"),
            copy_lag_ms: number(&base, "log.remote.copy.lag.ms"),
            copy_lag_bytes: number(&base, "log.remote.copy.lag.bytes"),
            remote_delete_delay_ms: base.in_force("remote.log.delete.delay.ms").unwrap_or(0),
            wanted_transactions_min_isr: base
                .in_force("transaction.state.log.min.isr")
                .unwrap_or(0),
            offsets_factor: factor(
                "offsets.topic.replication.factor",
                base.offsets_replication_factor,
            ),
            transactions_factor: factor(
                "transaction.state.log.replication.factor",
                base.transactions_replication_factor,
            ),
            base,
        }
    }

    /// Returns `None` unless `topic` is an internal one.
    pub(crate) fn internal_factor(&self, topic: &Str) -> Option<ReplicationFactor> {
        if *topic == OFFSETS_TOPIC {
            Some(self.offsets_factor)
        } else {
            (*topic == TRANSACTIONS_TOPIC).then_some(self.transactions_factor)
        }
    }
}

impl Deref for NodeConfig {
    type Target = Config;

    fn deref(&self) -> &Config {
        &self.base
    }
}
