//! What a broker reports to `highwater cluster health` beyond Kafka's APIs.
//!
//! Each report is a read-only config of the broker, with a comma-separated list as its value. DescribeConfigs returns one only if the
//! request names it, so other tools never see it, and other brokers return nothing.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::config::{FlushPolicy, NodeConfig};
use crate::coordinator::{Coordinators, Transaction, Transactions};
use crate::event::QuarantinedLog;
use crate::ids::Epoch;
use crate::image::{Image, PartitionImage, Topic, usable_brokers};
use crate::names::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::replica::{Partition, Replicas, Settings, State, Tiering};
use crate::turn::Turn;
use crate::wire::Str;

/// The broker's release.
#[doc(hidden)]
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
#[doc(hidden)]
pub const UNREADABLE_OBJECTS: &str = "highwater.status.unreadable.objects";

/// The directories in the object store with objects that arrived after `highwater recover`.
#[doc(hidden)]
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
#[doc(hidden)]
pub const LATER_METADATA: &str = "__cluster_metadata-0/metadata-rolled-back";

/// The quarantined directories of existing partitions, as `NAME:TOPIC_ID:PARTITION:OFFSET:EPOCH:TIER`, and `more` if the list is incomplete.
/// The offset and the epoch are those of a record that the leader must have. `TIER` is `r` if that offset is in the remote log, or else `l`.
/// The epoch is -1 if the directory has lost that record. A further field can have the checksum of its batch. Unstable.
#[doc(hidden)]
pub const QUARANTINED_REPLICAS: &str = "highwater.status.quarantined.replicas";

/// The markers of the latest commits, as `TOPIC:PARTITION:PRODUCER_ID:EPOCH`.
#[doc(hidden)]
pub const LAST_COMMITS: &str = "highwater.status.last.commits";

/// The positions of those markers, as `TOPIC_ID:PARTITION:OFFSET:LEADER_EPOCH:PRODUCER_ID`.
#[doc(hidden)]
pub const COMMIT_MARKERS: &str = "highwater.status.commit.markers";

/// The offsets that open transactions would commit, as `TOPIC:PARTITION:OFFSET:GROUP`. A comma in a group's name is a question mark.
#[doc(hidden)]
pub const PENDING_OFFSETS: &str = "highwater.status.pending.offsets";

/// The ids of the nodes of another cluster that this broker or the active controller is rejecting.
pub const FOREIGN_NODES: &str = "highwater.status.foreign.nodes";

/// The number of the cluster's topics, and of the transactional ids that this broker coordinates. ACLs shorten the listings of both
/// without notice, and these show whether one is complete.
pub const TOPIC_COUNT: &str = "highwater.status.topic.count";
/// See [`TOPIC_COUNT`].
pub const TRANSACTION_COUNT: &str = "highwater.status.transaction.count";

/// The `election_type` of an ElectLeaders request that changes nothing. Each result's message describes the unclean election.
/// It needs [`RECOVERY_METADATA_VERSION`](crate::metadata::RECOVERY_METADATA_VERSION).
pub const DESCRIBE_UNCLEAN_ELECTION: i8 = 101;

/// A list has at most this many entries, so that it fits into the 32 KiB of a string in old versions of DescribeConfigs.
const MAX_LISTED: usize = 100;

/// A voter counts as silent if the active controller has not heard from it for this long. A standby controller reports every 500 ms.
pub const MAX_VOTER_SILENCE_MS: i64 = 3_000;

pub(crate) type Services<'a> = (
    &'a Replicas,
    &'a Coordinators,
    &'a Coordinators<Transactions>,
);

/// Returns the report with this name, or `None` if there is none.
pub(crate) fn report(
    turn: &Turn<'_>,
    (replicas, groups, transactions): Services<'_>,
    name: &str,
) -> Option<Str> {
    let (image, config, evidence) = (&**turn.image, turn.config, &*turn.evidence);
    let (table, tiering) = (replicas.table(), replicas.tiering());
    let entries: Vec<String> = match name {
        CORRUPT_REPLICAS => replicas
            .disk_health()
            .corrupt(table)
            .take(MAX_LISTED)
            .map(Partition::folder)
            .collect(),
        FAILED_REPLICAS => {
            let failed = replicas
                .offline()
                .filter(|one| matches!(one.state(), State::Failed(_)));
            failed.take(MAX_LISTED).map(Partition::folder).collect()
        }
        SHORT_INTERNAL_TOPICS => short_internal_topics(image, config)
            .map(|name| name.to_string())
            .collect(),
        LOST_REPLICAS => {
            let lost = lost_replicas(image, replicas);
            lost.take(MAX_LISTED).map(Partition::folder).collect()
        }
        LOST_OBJECTS => {
            let lost = Tiering::with_lost_objects(table, image);
            lost.take(MAX_LISTED).map(Partition::folder).collect()
        }
        UNREADABLE_OBJECTS => {
            let failed = table.iter().filter_map(|it| Some((it, it.read_failure()?)));
            (failed.take(MAX_LISTED))
                .map(|(partition, cause)| format!("{}:{}", partition.folder(), cause.name()))
                .collect()
        }
        UNRECOVERED_OBJECTS if image.predecessors().next().is_none() => Vec::new(),
        UNRECOVERED_OBJECTS => {
            // A directory's key is longer than a partition's name.
            let directories = evidence.unrecovered_objects.iter().take(MAX_LISTED / 2);
            directories.cloned().collect()
        }
        STORE => [
            tiering.store_id(image).map(|id| format!("id={id}")),
            tiering.is_store_failing(table).then(|| "failing".into()),
            tiering
                .has_wrong_store(table, image, config)
                .then(|| "wrong".into()),
            tiering.history_order().map(Into::into),
        ]
        .into_iter()
        .flatten()
        .collect(),
        WENT_BACK => {
            let me = evidence.has_newer_logs.then_some(config.broker.0);
            node_ids([
                &evidence.own.went_back,
                &evidence.relayed.went_back,
                me.as_slice(),
            ])
        }
        FOREIGN_NODES => node_ids([&evidence.own.foreign, &evidence.relayed.foreign]),
        UNRECOVERED => {
            let files = alloc::collections::BTreeSet::from_iter(
                turn.later_metadata_nodes()
                    .map(|id| format!("{LATER_METADATA}@{id}")),
            );
            let later = (evidence.comparable.iter()).filter(|log| {
                may_be_of_lost_partition(image, log)
                    || log
                        .own_bookmark
                        .as_ref()
                        .is_some_and(|it| image.is_foreign_bookmark(it))
            });
            let names = (evidence.unrecovered.iter())
                .chain(later.map(|log| &log.name))
                .map(ToString::to_string);
            files.into_iter().chain(names).take(MAX_LISTED).collect()
        }
        QUARANTINED_REPLICAS => {
            let mut comparable = (evidence.comparable.iter()).flat_map(|log| {
                quarantined_entry(image, log)
                    .into_iter()
                    .chain(missing_entry(image, log))
            });
            let mut entries = Vec::from_iter(comparable.by_ref().take(MAX_LISTED));
            entries.extend(comparable.next().map(|_| "more".into()));
            entries
        }
        LAST_COMMITS => last_commits(transactions),
        COMMIT_MARKERS => commit_markers(transactions),
        PENDING_OFFSETS => pending_offsets(groups),
        VERSION => [env!("CARGO_PKG_VERSION").into()].into(),
        TOPIC_COUNT => [image.topics.len().to_string()].into(),
        TRANSACTION_COUNT => {
            let counts = transactions.ready().map(|one| one.state.all.len());
            [counts.sum::<usize>().to_string()].into()
        }
        OTHER_HISTORIES => tiering
            .other_histories()
            .take(MAX_LISTED)
            .cloned()
            .collect(),
        DEFAULTS => {
            let defaults = defaults(image, config).into_iter();
            defaults
                .map(|(key, value)| format!("{key}={value}"))
                .collect()
        }
        _ => return None,
    };
    Some(entries.join(",").into())
}

fn latest_first(transactions: &Coordinators<Transactions>) -> impl Iterator<Item = &Transaction> {
    let mut all = Vec::from_iter(transactions.ready().flat_map(|one| one.state.all.values()));
    all.sort_unstable_by_key(|one| core::cmp::Reverse(one.updated));
    all.into_iter().map(|one| &**one)
}

fn last_commits(transactions: &Coordinators<Transactions>) -> Vec<String> {
    let commits = latest_first(transactions).filter_map(Transaction::last_commit);
    fitting(commits.flat_map(|(producer, epoch, partitions)| {
        (partitions.iter())
            .map(move |(topic, number)| format!("{topic}:{number}:{producer}:{epoch}"))
    }))
}

fn commit_markers(transactions: &Coordinators<Transactions>) -> Vec<String> {
    fitting(latest_first(transactions).flat_map(|one| {
        one.commit_markers().iter().map(|at| {
            format!(
                "{}:{}:{}:{}:{}",
                at.topic_id, at.partition, at.offset, at.leader_epoch, one.producer
            )
        })
    }))
}

fn pending_offsets(groups: &Coordinators) -> Vec<String> {
    let pending = groups.ready().flat_map(|one| one.state.pending.highest());
    fitting(pending.map(|((group, topic, number), offset)| {
        format!("{topic}:{number}:{offset}:{}", group.replace(',', "?"))
    }))
}

/// Returns the first entries that fit into a string in old versions of DescribeConfigs.
fn fitting(entries: impl Iterator<Item = String>) -> Vec<String> {
    let fits = |left: &mut usize, entry: String| {
        *left = left.checked_sub(entry.len() + 1)?;
        Some(entry)
    };
    entries.scan(i16::MAX as usize, fits).collect()
}

fn node_ids<const N: usize>(lists: [&[i32]; N]) -> Vec<String> {
    let ids = BTreeSet::from_iter(lists.into_iter().flatten());
    ids.into_iter()
        .take(MAX_LISTED)
        .map(i32::to_string)
        .collect()
}

/// Returns true for an unknown partition of a known topic, because no topic shrinks. Also for an operator's copy of an unknown topic,
/// unless its bookmarks show that this history has deleted that topic.
fn may_be_of_lost_partition(image: &Image, log: &QuarantinedLog) -> bool {
    let own = crate::remote::marker_directory(image.cluster_id.unwrap_or_default());
    let is_earlier = |it: &String| it.starts_with(&own) && !image.lacks_bookmark(it);
    image.partition(log.topic_id, log.partition).is_none()
        && (image.topic_by_id(log.topic_id).is_some()
            || (log.bookmarks.as_ref())
                .is_some_and(|all| all.is_empty() || !all.iter().all(is_earlier)))
}

/// Returns an entry of [`QUARANTINED_REPLICAS`], unless the topic was deleted, or an unclean election has kept no record.
fn quarantined_entry(image: &Image, log: &QuarantinedLog) -> Option<String> {
    let QuarantinedLog {
        name,
        topic_id,
        partition,
        offset,
        epoch,
        ..
    } = log;
    // A stray replica may have rejoined the ISR after an election that has not recorded its end.
    let placed = image.partition(*topic_id, *partition)?;
    let is_overruled = name.ends_with("-overruled") && *epoch < placed.unclean_epoch
        || name.ends_with("-damaged") && is_damage_accepted(placed, *epoch);
    // The election has accepted only the loss of what its winner lacked.
    let elected = image.elected_end((*topic_id, *partition));
    let (offset, epoch) = match is_overruled {
        true => (elected.offset - 1, elected.last_epoch?),
        false => (*offset, *epoch),
    };
    let remote = image.remote_log(*topic_id, *partition);
    let is_remote = remote.is_some_and(|log| (log.start()..log.end()).contains(&offset));
    let tier = if is_remote { 'r' } else { 'l' };
    let crc = log
        .crc
        .filter(|_| !is_overruled)
        .map(|crc| format!(":{crc}"))
        .unwrap_or_default();
    Some(format!(
        "{name}:{topic_id}:{partition}:{offset}:{epoch}:{tier}{crc}"
    ))
}

/// Returns true if an unclean election has followed a damaged log's last `epoch`. In a recovered cluster that can be the recovery's own
/// election, by which no operator has accepted the loss of that log.
fn is_damage_accepted(partition: &PartitionImage, epoch: Epoch) -> bool {
    epoch < partition.unclean_epoch && !partition.was_recovered_since(0)
}

/// Returns the entry for a damaged directory's last committed offset, unless an unclean election may have discarded it.
fn missing_entry(image: &Image, log: &QuarantinedLog) -> Option<String> {
    let (name, topic_id, partition) = (&log.name, log.topic_id, log.partition);
    let offset = log.missing_end? - 1;
    (!is_damage_accepted(image.partition(topic_id, partition)?, log.epoch.max(0)))
        .then(|| format!("{name}:{topic_id}:{partition}:{offset}:-1:l"))
}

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
    config: &'a NodeConfig,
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

pub(crate) fn defaults(image: &Image, config: &NodeConfig) -> Vec<(&'static str, String)> {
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
