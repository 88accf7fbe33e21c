//! What a broker reports to `highwater cluster health` beyond Kafka's APIs.
//!
//! Today's command line uses the API DescribeFindings. Earlier ones read the reports below, which are frozen. Each is a read-only config
//! of the broker, with a comma-separated list as its value. DescribeConfigs returns one only if the request names it, so other tools
//! never see it, and other brokers return nothing.

pub(crate) mod copies;
mod findings;
pub(crate) mod keys;
pub(crate) mod transactions;

use alloc::string::{String, ToString};
use alloc::vec::Vec;

pub(crate) use findings::Findings;
pub use keys::PLAIN_REPORTS;

use crate::config::{Config, FlushPolicy};
use crate::coordinator::{Coordinators, Transactions};
use crate::image::{Image, PartitionImage, Topic, usable_brokers};
use crate::names::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::replica::{Partition, Replicas, Settings};
use crate::wire::Str;

/// The broker's release.
pub const VERSION: &str = "highwater.status.version";

/// The replicas that are online with known corruption, as `TOPIC-PARTITION`.
pub const CORRUPT_REPLICAS: &str = "highwater.status.corrupt.replicas";

/// The replicas whose logs have failed, as `TOPIC-PARTITION`.
pub const FAILED_REPLICAS: &str = "highwater.status.failed.replicas";

/// The internal topics that have fewer replicas than are configured, although the cluster has more brokers.
pub const SHORT_INTERNAL_TOPICS: &str = "highwater.status.short.internal.topics";

/// The defaults that decide durability and retention, as `KEY=VALUE`. They should be equal on all brokers.
pub const DEFAULTS: &str = "highwater.status.defaults";

/// The only replicas of their partitions that have lost their logs with a data directory, as `TOPIC-PARTITION`.
pub const LOST_REPLICAS: &str = "highwater.status.lost.replicas";

/// The tiered replicas that have found an object missing or corrupt, as `TOPIC-PARTITION`.
pub const LOST_OBJECTS: &str = "highwater.status.lost.objects";

/// The tiered replicas that cannot read an object, as `TOPIC-PARTITION:CAUSE`.
pub const UNREADABLE_OBJECTS: &str = "highwater.status.unreadable.objects";

/// The directories in the object store with objects that arrived after `highwater recover`.
pub const UNRECOVERED_OBJECTS: &str = "highwater.status.unrecovered.objects";

/// The broker's object store: `id=ID`, `failing` if it is unusable, and `wrong` if it is not the cluster's. `behind` means that it has
/// objects of another history of this cluster, or a recovered successor, and `original` that the broker has seen that history start.
pub const STORE: &str = "highwater.status.store";

/// The keys of the markers that stop the deletion of objects, because another history or cluster may need them.
pub const OTHER_HISTORIES: &str = "highwater.status.other.histories";

/// The ids of the nodes whose metadata went back in time.
pub const WENT_BACK: &str = "highwater.status.went.back";

/// The names of the quarantined directories that may have records which `highwater recover` has left out, or which a leader lacks.
/// Also the names of the files that record a rolled-back log.
pub const UNRECOVERED: &str = "highwater.status.unrecovered";

/// The entry of [`UNRECOVERED`] for later metadata than a recovery has used. `@NODE` follows it, because brokers relay it for controllers.
pub const LATER_METADATA: &str = "__cluster_metadata-0/metadata-rolled-back";

/// The quarantined directories of existing partitions, as `NAME:TOPIC_ID:PARTITION:OFFSET:EPOCH:TIER`, and `more` if the list is incomplete.
/// The offset and the epoch are those of a record that the leader must have. `TIER` is `r` if that offset is in the remote log, or else `l`.
/// The epoch is -1 if the directory has lost that record. A further field can have the checksum of its batch.
pub const QUARANTINED_REPLICAS: &str = "highwater.status.quarantined.replicas";

/// The markers of the latest commits, as `TOPIC:PARTITION:PRODUCER_ID:EPOCH`.
pub const LAST_COMMITS: &str = "highwater.status.last.commits";

/// The positions of those markers, as `TOPIC_ID:PARTITION:OFFSET:LEADER_EPOCH:PRODUCER_ID`.
pub const COMMIT_MARKERS: &str = "highwater.status.commit.markers";

/// The offsets that open transactions would commit, as `TOPIC:PARTITION:OFFSET:GROUP`. A comma in a group's name is a question mark.
pub const PENDING_OFFSETS: &str = "highwater.status.pending.offsets";

/// The ids of the nodes of another cluster that this broker or the active controller is rejecting.
pub const FOREIGN_NODES: &str = "highwater.status.foreign.nodes";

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
    replicas.iter().filter(|replica| {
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
            image.min_insync_replicas(&topic, config).to_string(),
        ),
        (
            "offsets.retention.minutes",
            (config.offsets_retention_ms / 60_000).to_string(),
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
