//! What a broker reports to `highwater cluster health` beyond Kafka's APIs.
//!
//! Findings go through the API DescribeFindings. [`VERSION`], [`TOPIC_COUNT`] and [`TRANSACTION_COUNT`] are read-only configs of the broker.

pub(crate) mod copies;
mod findings;
pub(crate) mod keys;
pub(crate) mod transactions;

use alloc::string::{String, ToString};
use alloc::vec::Vec;

pub(crate) use findings::Findings;

use crate::config::{Config, FlushPolicy};
use crate::coordinator::{Coordinators, Transactions};
use crate::image::{Image, PartitionImage, Topic, usable_brokers};
use crate::names::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::replica::{Partition, Replicas, Settings};
use crate::wire::Str;

/// The broker's release.
pub const VERSION: &str = "highwater.status.version";

/// The file, relative to the data directory, that reports later metadata than a recovery has used.
pub const LATER_METADATA: &str = "__cluster_metadata-0/metadata-rolled-back";

/// The number of the cluster's topics, and of the transactional ids that this broker coordinates. ACLs shorten the listings of both
/// without notice, and these show whether one is complete.
pub const TOPIC_COUNT: &str = "highwater.status.topic.count";
/// See [`TOPIC_COUNT`].
pub const TRANSACTION_COUNT: &str = "highwater.status.transaction.count";

/// The `election_type` of an ElectLeaders request that changes nothing. Each result's message describes the unclean election.
pub const DESCRIBE_UNCLEAN_ELECTION: i8 = 101;

/// A voter counts as silent if the active controller has not heard from it for this long. A standby controller reports every 500 ms.
pub const MAX_VOTER_SILENCE_MS: i64 = 3_000;

/// Follows the subject of a rolled-back log or broker in the name of its report.
pub const ROLLED_BACK: &str = "-rolled-back";

pub(crate) type Services<'a> = (
    &'a Replicas,
    &'a Coordinators,
    &'a Coordinators<Transactions>,
);

pub(crate) fn lost_replicas<'a>(
    image: &'a Image,
    replicas: &'a Replicas,
) -> impl Iterator<Item = &'a Partition> + 'a {
    replicas.table().iter().filter(|replica| {
        let placed = image.partition(replica.topic_id, replica.number);
        placed.is_some_and(PartitionImage::has_restarted_empty)
    })
}

pub(crate) fn short_internal_topics<'a>(
    image: &'a Image,
    config: &'a Config,
) -> impl Iterator<Item = Str> + 'a {
    let brokers = usable_brokers(image);
    [OFFSETS_TOPIC, TRANSACTIONS_TOPIC]
        .into_iter()
        .filter(move |name| {
            let topic = image.topics.get(name).zip(config.internal_factor(name));
            // The settings of a controller-only node do not apply to these topics.
            topic
                .filter(|_| config.is_broker)
                .is_some_and(|(topic, factor)| {
                    let mut numbers = 0..topic.partitions.len() as i32;
                    numbers.any(|number| {
                        image.target_replication_factor(topic, number)
                            < brokers.min(factor.wanted as usize)
                    })
                })
        })
}

/// Returns the defaults that decide durability and retention. They should be equal on all brokers.
pub(crate) fn defaults(image: &Image, config: &Config) -> Vec<(&'static str, String)> {
    let topic = Topic {
        id: Default::default(),
        next_producer_id: 0,
        partitions: Vec::new(),
        configs: Default::default(),
    };
    let settings = Settings::of(&topic, image, config);
    let flush = if config.flush == FlushPolicy::Sync {
        "sync"
    } else {
        "os"
    };
    let policy = match (settings.compaction.is_some(), settings.deletes) {
        (true, true) => "compact+delete",
        (true, false) => "compact",
        (false, true) => "delete",
        (false, false) => "none",
    };
    let mut defaults = Vec::from([
        (
            "default.replication.factor",
            config.replication_factor.to_string(),
        ),
        ("flush", flush.into()),
        ("log.cleanup.policy", policy.into()),
        (
            "log.retention.bytes",
            settings
                .retention_bytes
                .map_or(-1, u64::cast_signed)
                .to_string(),
        ),
        (
            "log.retention.ms",
            settings.retention_ms.unwrap_or(-1).to_string(),
        ),
        (
            "min.insync.replicas",
            match image.min_insync_replicas(&topic, 0, config) {
                1 if config.is_min_isr_unset() => "unset".into(),
                min => min.to_string(),
            },
        ),
        (
            "offsets.retention.minutes",
            match config.keeps_offsets {
                true => "unset".into(),
                false => (config.offsets_retention_ms / 60_000).to_string(),
            },
        ),
    ]);
    let factors = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].map(|name| config.internal_factor(&name));
    defaults.extend(
        factors
            .into_iter()
            .flatten()
            .map(|factor| (factor.key, factor.wanted.to_string())),
    );
    defaults
}
