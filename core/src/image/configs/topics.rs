//! Every topic config of Kafka 4.4: which values it takes, what holds without one, and what it does here.

use super::values::Kind;
use super::values::Kind::{Bool, Flush, Fraction, Int, ListOf, NonZero, Number, OneOf, Replicas};

/// A config that a topic may have.
#[derive(Debug)]
pub(crate) struct TopicConfig {
    pub(crate) name: &'static str,
    pub(super) kind: Kind,
    pub(crate) default: &'static str,
    /// The broker's settings that hold for topics without a value of their own: the first that is set counts.
    pub(super) synonyms: &'static [&'static str],
    /// What it does here.
    pub(crate) about: &'static str,
}

pub(super) const fn config(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    synonyms: &'static [&'static str],
    about: &'static str,
) -> TopicConfig {
    TopicConfig {
        name,
        kind,
        default,
        synonyms,
        about,
    }
}

/// Returns the broker key that sets the default of a topic config.
pub fn broker_synonym(topic_config: &str) -> Option<&'static str> {
    let config = TOPIC_CONFIGS
        .iter()
        .find(|config| config.name == topic_config)?;
    config.synonyms.first().copied()
}

/// The values of `compression.type`.
const COMPRESSION_TYPES: &[&str] = &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];

/// What Kafka writes where it means "no limit".
const MAX: &str = "9223372036854775807";

const LEVEL: &str = "The level at which the broker recompresses batches if compression.type names this codec. Compaction uses the default level.";

pub(super) const TOPIC_CONFIGS: &[TopicConfig] = &[
    config(
        "cleanup.policy",
        ListOf(&["compact", "delete"]),
        "delete",
        &["log.cleanup.policy"],
        "delete: remove old segments according to retention.ms and retention.bytes. compact: keep the latest record of each key. A topic can have both.",
    ),
    config(
        "compression.gzip.level",
        NonZero(-1, 9),
        "-1",
        &["compression.gzip.level"],
        LEVEL,
    ),
    config(
        "compression.lz4.level",
        Int(1, 17),
        "9",
        &["compression.lz4.level"],
        LEVEL,
    ),
    config(
        "compression.type",
        OneOf(COMPRESSION_TYPES),
        "producer",
        &["compression.type"],
        "producer: store batches as the producer compressed them. Any other value: the broker recompresses batches that use another codec, which costs CPU.",
    ),
    config(
        "compression.zstd.level",
        Int(-131_072, 22),
        "3",
        &["compression.zstd.level"],
        LEVEL,
    ),
    config(
        "delete.retention.ms",
        Number(0),
        "86400000",
        &["log.cleaner.delete.retention.ms"],
        "How long a tombstone is kept after compaction. It is always kept until all replicas have it.",
    ),
    config(
        "errors.deadletterqueue.group.enable",
        Bool,
        "false",
        &[],
        "Whether share groups may write their dead letters to this topic.",
    ),
    config(
        "file.delete.delay.ms",
        Number(0),
        "60000",
        &["log.segment.delete.delay.ms"],
        "Has no effect: a deleted segment is removed at once, and running fetches complete.",
    ),
    config(
        "flush.messages",
        Flush(1),
        MAX,
        &["log.flush.interval.messages"],
        "Has no effect: with flush=sync every acknowledged record is already fsynced.",
    ),
    config(
        "flush.ms",
        Flush(0),
        MAX,
        &["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
        "Has no effect: with flush=sync every acknowledged record is already fsynced.",
    ),
    config(
        "follower.replication.throttled.replicas",
        Replicas,
        "",
        &[],
        "Replicas, as PARTITION:BROKER or *, to which follower.replication.throttled.rate applies while they are out of the ISR.",
    ),
    config(
        "index.interval.bytes",
        Int(0, MAX_INT),
        "4096",
        &["log.index.interval.bytes"],
        "Has no effect: the broker spaces the entries of its offset indexes itself.",
    ),
    config(
        "leader.replication.throttled.replicas",
        Replicas,
        "",
        &[],
        "Replicas, as PARTITION:BROKER or *, to which leader.replication.throttled.rate applies while they lead followers that are out of the ISR.",
    ),
    config(
        "local.retention.bytes",
        Number(-2),
        "-2",
        &["log.local.retention.bytes"],
        "The broker deletes uploaded segments from its disk while a tiered partition has more than this size there. -2: as retention.bytes. -1: no size limit.",
    ),
    config(
        "local.retention.ms",
        Number(-2),
        "-2",
        &["log.local.retention.ms"],
        "The broker deletes an uploaded segment from its disk when its newest record is older than this. -2: as retention.ms. -1: no time limit.",
    ),
    config(
        "max.compaction.lag.ms",
        Number(1),
        MAX,
        &["log.cleaner.max.compaction.lag.ms"],
        "The maximum time that a record stays uncompacted.",
    ),
    config(
        "max.decompressed.message.bytes",
        Int(1, 2_147_483_639),
        "2147483639",
        &["max.decompressed.message.bytes"],
        "The largest record in a compressed batch that a producer may send. Setting it makes the broker decompress every batch.",
    ),
    config(
        "max.message.bytes",
        Int(0, MAX_INT),
        "1048588",
        &["message.max.bytes"],
        "The maximum size of a record batch in bytes, after the producer's compression.",
    ),
    config(
        "message.timestamp.after.max.ms",
        Number(0),
        "3600000",
        &["log.message.timestamp.after.max.ms"],
        "How far a record's timestamp may be ahead of the broker's clock.",
    ),
    config(
        "message.timestamp.before.max.ms",
        Number(0),
        MAX,
        &["log.message.timestamp.before.max.ms"],
        "How far a record's timestamp may be behind the broker's clock.",
    ),
    config(
        "message.timestamp.type",
        OneOf(&["CreateTime", "LogAppendTime"]),
        "CreateTime",
        &["log.message.timestamp.type"],
        "CreateTime: keep the producer's timestamps. LogAppendTime: use the time at which the broker appends the batch.",
    ),
    config(
        "min.cleanable.dirty.ratio",
        Fraction,
        "0.5",
        &["log.cleaner.min.cleanable.ratio"],
        "The fraction of a log that must be uncompacted before the broker compacts it again.",
    ),
    config(
        "min.compaction.lag.ms",
        Number(0),
        "0",
        &["log.cleaner.min.compaction.lag.ms"],
        "The minimum time that a record stays uncompacted.",
    ),
    config(
        "min.insync.replicas",
        Int(1, MAX_INT),
        "1",
        &["min.insync.replicas"],
        "The broker rejects acks=all produces while the ISR is smaller than this. Capped at the replication factor.",
    ),
    config(
        "preallocate",
        Bool,
        "false",
        &["log.preallocate"],
        "Has no effect: segment files are not preallocated.",
    ),
    config(
        "remote.copy.lag.bytes",
        Number(-1),
        "-1",
        &["log.remote.copy.lag.bytes"],
        "A sealed segment is uploaded once this many bytes follow it, even before remote.copy.lag.ms has passed. -1: as local.retention.bytes.",
    ),
    config(
        "remote.copy.lag.ms",
        Number(-1),
        "0",
        &["log.remote.copy.lag.ms"],
        "A sealed segment is uploaded once its newest record is this old. 0: at once. -1: as local.retention.ms, which compacted topics always use.",
    ),
    config(
        "remote.log.copy.disable",
        Bool,
        "false",
        &[],
        "Stops uploads. What is in the object store stays readable.",
    ),
    config(
        "remote.log.delete.on.disable",
        Bool,
        "false",
        &[],
        "Allows setting remote.storage.enable to false, which deletes all records that are only in the object store.",
    ),
    config(
        "remote.storage.enable",
        Bool,
        "false",
        &[],
        "Moves older segments to the object store that remote.log.storage.url names.",
    ),
    config(
        "retention.bytes",
        Number(i64::MIN),
        "-1",
        &["log.retention.bytes"],
        "The broker deletes a partition's oldest segments when the partition exceeds this size. Negative: no size limit.",
    ),
    config(
        "retention.ms",
        Number(-1),
        "604800000",
        &[
            "log.retention.ms",
            "log.retention.minutes",
            "log.retention.hours",
        ],
        "The broker deletes a segment when its newest record is older than this. -1: no time limit.",
    ),
    config(
        "segment.bytes",
        Int(1 << 20, MAX_INT),
        "1073741824",
        &["log.segment.bytes"],
        "The size at which the broker rolls a new segment.",
    ),
    config(
        "segment.index.bytes",
        Int(4, MAX_INT),
        "10485760",
        &["log.index.size.max.bytes"],
        "Has no effect: the broker sizes its offset indexes itself.",
    ),
    config(
        "segment.jitter.ms",
        Number(0),
        "0",
        &["log.roll.jitter.ms", "log.roll.jitter.hours"],
        "Has no effect: segments roll without jitter.",
    ),
    config(
        "segment.ms",
        Number(1),
        "604800000",
        &["log.roll.ms", "log.roll.hours"],
        "The age at which the broker rolls a new segment, so that the old one can be deleted or compacted.",
    ),
    config(
        "unclean.leader.election.enable",
        Bool,
        "false",
        &["unclean.leader.election.enable"],
        "Whether the live replica with the most complete log becomes the leader if no ISR member or eligible leader replica can. That can lose acknowledged records.",
    ),
];

const MAX_INT: i64 = i32::MAX as i64;
