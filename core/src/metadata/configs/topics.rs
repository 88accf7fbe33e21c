//! Every topic config of Kafka 4.4: which values it takes, what holds without one, and what it does here.

use super::values::Kind::{
    self, Bool, Flush, Fraction, Int, ListOf, NonZero, Number, Off, OneOf, Replicas,
};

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

const fn config(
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

/// The values of `compression.type`.
const COMPRESSION_TYPES: &[&str] = &["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"];

/// What Kafka writes where it means "no limit".
const MAX: &str = "9223372036854775807";

const DISABLED: &str = "Without effect: there is no remote storage.";
const LEVEL: &str = "The level at which the broker recompresses batches if compression.type names this codec. Compaction uses the default level.";

pub(super) const TOPIC_CONFIGS: &[TopicConfig] = &[
    config(
        "cleanup.policy",
        ListOf(&["delete", "compact"]),
        "delete",
        &["log.cleanup.policy"],
        "delete: old segments go once retention.ms or retention.bytes says so. compact: the latest record of each key stays. Both may be given.",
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
        "producer: batches are stored as producers compressed them. Another: the broker packs anew what came otherwise, which costs it CPU.",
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
        "How long the deletion of a key is kept once it was compacted, and at least until all replicas have it.",
    ),
    config(
        "errors.deadletterqueue.group.enable",
        Bool,
        "false",
        &[],
        "Whether share groups may send here what they cannot process. There are no share groups yet.",
    ),
    config(
        "file.delete.delay.ms",
        Number(0),
        "60000",
        &["log.segment.delete.delay.ms"],
        "Without effect: a deleted segment's file goes at once, and who reads it reads on.",
    ),
    config(
        "flush.messages",
        Flush(1),
        MAX,
        &["log.flush.interval.messages"],
        "Without effect where flush=sync: every acknowledged record is on stable storage.",
    ),
    config(
        "flush.ms",
        Flush(0),
        MAX,
        &["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
        "Without effect where flush=sync: every acknowledged record is on stable storage.",
    ),
    config(
        "follower.replication.throttled.replicas",
        Replicas,
        "",
        &[],
        "Without effect yet: replication is not throttled.",
    ),
    config(
        "index.interval.bytes",
        Int(0, MAX_INT),
        "4096",
        &["log.index.interval.bytes"],
        "Without effect: indexes are in memory, with an entry each 4 KiB.",
    ),
    config(
        "leader.replication.throttled.replicas",
        Replicas,
        "",
        &[],
        "Without effect yet: replication is not throttled.",
    ),
    config(
        "local.retention.bytes",
        Number(-2),
        "-2",
        &["log.local.retention.bytes"],
        DISABLED,
    ),
    config(
        "local.retention.ms",
        Number(-2),
        "-2",
        &["log.local.retention.ms"],
        DISABLED,
    ),
    config(
        "max.compaction.lag.ms",
        Number(1),
        MAX,
        &["log.cleaner.max.compaction.lag.ms"],
        "The longest that a record waits to be compacted.",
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
        "The largest batch that is taken, in bytes, as the producer compressed it.",
    ),
    config(
        "message.timestamp.after.max.ms",
        Number(0),
        "3600000",
        &["log.message.timestamp.after.max.ms"],
        "How far in the future a record's timestamp may lie.",
    ),
    config(
        "message.timestamp.before.max.ms",
        Number(0),
        MAX,
        &["log.message.timestamp.before.max.ms"],
        "How far in the past a record's timestamp may lie.",
    ),
    config(
        "message.timestamp.type",
        OneOf(&["CreateTime", "LogAppendTime"]),
        "CreateTime",
        &["log.message.timestamp.type"],
        "Whether records have the time that their producers say, or that at which they were appended.",
    ),
    config(
        "min.cleanable.dirty.ratio",
        Fraction,
        "0.5",
        &["log.cleaner.min.cleanable.ratio"],
        "The part of a log that must be new before it is compacted again.",
    ),
    config(
        "min.compaction.lag.ms",
        Number(0),
        "0",
        &["log.cleaner.min.compaction.lag.ms"],
        "Younger records are left alone by compaction.",
    ),
    config(
        "min.insync.replicas",
        Int(1, MAX_INT),
        "1",
        &["min.insync.replicas"],
        "With fewer replicas in sync, produces with acks=all are refused. At most the number of replicas counts.",
    ),
    config(
        "preallocate",
        Bool,
        "false",
        &["log.preallocate"],
        "Without effect: files are never made larger than what is in them.",
    ),
    config(
        "remote.copy.lag.bytes",
        Number(-1),
        "-1",
        &["log.remote.copy.lag.bytes"],
        DISABLED,
    ),
    config(
        "remote.copy.lag.ms",
        Number(-1),
        "0",
        &["log.remote.copy.lag.ms"],
        DISABLED,
    ),
    config("remote.log.copy.disable", Bool, "false", &[], DISABLED),
    config("remote.log.delete.on.disable", Bool, "false", &[], DISABLED),
    config("remote.storage.enable", Off, "false", &[], DISABLED),
    config(
        "retention.bytes",
        Number(i64::MIN),
        "-1",
        &["log.retention.bytes"],
        "Once a partition is larger, its oldest segments are deleted. Below 0: whatever its size.",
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
        "A segment is deleted once its latest record is older. -1: whatever its age.",
    ),
    config(
        "segment.bytes",
        Int(1 << 20, MAX_INT),
        "1073741824",
        &["log.segment.bytes"],
        "The size at which a new file is begun.",
    ),
    config(
        "segment.index.bytes",
        Int(4, MAX_INT),
        "10485760",
        &["log.index.size.max.bytes"],
        "Without effect: indexes are in memory.",
    ),
    config(
        "segment.jitter.ms",
        Number(0),
        "0",
        &["log.roll.jitter.ms", "log.roll.jitter.hours"],
        "Without effect: files are begun when it is time, each partition at its own.",
    ),
    config(
        "segment.ms",
        Number(1),
        "604800000",
        &["log.roll.ms", "log.roll.hours"],
        "The age at which a new file is begun, so that the old one can be deleted.",
    ),
    config(
        "unclean.leader.election.enable",
        Bool,
        "false",
        &["unclean.leader.election.enable"],
        "Without effect: who may lack acknowledged records leads only where an administrator asks for it, by an unclean election.",
    ),
];

const MAX_INT: i64 = i32::MAX as i64;
