//! What holds for a topic on this broker: its own configs, or the broker's.

use alloc::vec::Vec;
use core::str::FromStr;

use super::tiering::{TieringRules, is_compacted};
use crate::config::{ANY_RECORD, Config, FlushPolicy};
use crate::error::ErrorCode;
use crate::image::{Image, Topic};
use crate::log::{Roll, Rules};
use crate::mirror;
use crate::mutant;
use crate::records::demands::Demands;
use crate::records::{Batch, Compression, NO_TIMESTAMP, record_infos};
use crate::time::Wall;

/// Records that are named when their batch is refused, at most: a small packed batch may have very many.
const NAMED: usize = 100;

/// Settings of a topic.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Settings {
    /// `segment.bytes`.
    pub segment_bytes: u32,
    /// `segment.ms`.
    pub segment_ms: i64,
    /// `retention.ms`; `None` if records are kept whatever their age.
    pub retention_ms: Option<i64>,
    /// `retention.bytes`; `None` if they are kept whatever the partition's size.
    pub retention_bytes: Option<u64>,
    /// `max.message.bytes`.
    pub max_message_bytes: u32,
    /// `min.insync.replicas`, at most the number of replicas.
    pub min_insync_replicas: usize,
    /// When a record counts as stored.
    pub flush: FlushPolicy,
    /// `message.timestamp.type` is `LogAppendTime`: records have the time at which they were appended, whatever their
    /// producers say.
    pub log_append_time: bool,
    /// `message.timestamp.before.max.ms`: how far in the past a client's timestamps may lie, in milliseconds.
    pub timestamp_before_ms: i64,
    /// `message.timestamp.after.max.ms`: how far in the future.
    pub timestamp_after_ms: i64,
    /// `cleanup.policy` has `delete`: old records may go.
    pub deletes: bool,
    /// `cleanup.policy` has `compact`: each record must have a key, and the latest of each is kept.
    pub compaction: Option<Rules>,
    /// `compression.type`: the codec of what clients send; `None` if that is the producer's affair.
    pub compression: Option<Compression>,
    /// The `compression.*.level` of that codec, if one is set.
    pub compression_level: Option<i32>,
    /// `max.decompressed.message.bytes`, if it is below Kafka's default.
    pub max_decompressed_bytes: Option<u32>,
    /// The topic's [`Topic::next_producer_id`].
    pub next_producer_id: i64,
    /// What applies if the topic is tiered.
    pub tiering: TieringRules,
}

/// The value of `message.timestamp.type` that is not the default.
pub const LOG_APPEND_TIME: &str = "LogAppendTime";

/// Returns a partition's `min.insync.replicas`, limited by its replication factor.
pub(super) fn min_insync_replicas(
    topic: &Topic,
    number: i32,
    image: &Image,
    config: &Config,
) -> usize {
    image
        .min_insync_replicas(topic, number, config)
        .min(image.replication_factor(topic, number))
}

impl Settings {
    /// Returns true if records are deleted by their age or by the size of the log.
    pub(crate) fn has_retention(&self) -> bool {
        self.retention_ms.is_some() || self.retention_bytes.is_some()
    }

    /// What holds for `topic` on the broker with this configuration.
    pub(crate) fn of(topic: &Topic, image: &Image, config: &Config) -> Self {
        let text = |name: &str| image.dynamic(config.broker, &topic.configs, name);
        let policies = text("cleanup.policy").unwrap_or(&config.cleanup_policy);
        let deletes = policies.split(',').any(|policy| policy.trim() == "delete");
        // A mirror follows its source's log start, and the way back needs every offset.
        let is_held = [mirror::SOURCE, mirror::WAY_BACK]
            .iter()
            .any(|name| topic.configs.contains_key(*name));
        let limit = |name: &str, default: i64| {
            let limit = or(text(name), default);
            mutant!(CompactedExpires => deletes = true);
            (deletes && !is_held && limit >= 0).then_some(limit)
        };
        let retention_bytes = limit("retention.bytes", config.retention_bytes);
        let compression = text("compression.type").unwrap_or(&config.compression_type);
        let compression = Compression::named(compression);
        let level = |name, configured| Some(or(text(name), configured));
        let compression_level = match compression {
            Some(Compression::Gzip) => level("compression.gzip.level", config.gzip_level),
            Some(Compression::Lz4) => level("compression.lz4.level", config.lz4_level),
            Some(Compression::Zstd) => level("compression.zstd.level", config.zstd_level),
            Some(Compression::None | Compression::Snappy) | None => None,
        };
        Self {
            max_decompressed_bytes: Some(or(
                text("max.decompressed.message.bytes"),
                config.max_decompressed_bytes,
            ))
            .filter(|&bytes| bytes < ANY_RECORD),
            segment_bytes: or(text("segment.bytes"), config.segment_bytes),
            segment_ms: or(text("segment.ms"), config.segment_ms),
            retention_ms: limit("retention.ms", config.retention_ms),
            retention_bytes: retention_bytes.map(i64::unsigned_abs),
            max_message_bytes: or(text("max.message.bytes"), config.max_message_bytes),
            min_insync_replicas: min_insync_replicas(topic, 0, image, config),
            flush: config.flush,
            log_append_time: text("message.timestamp.type")
                .map_or(config.log_append_time, |kind| kind == LOG_APPEND_TIME),
            timestamp_before_ms: or(
                text("message.timestamp.before.max.ms"),
                config.timestamp_before_ms,
            ),
            timestamp_after_ms: or(
                text("message.timestamp.after.max.ms"),
                config.timestamp_after_ms,
            ),
            deletes,
            compaction: is_compacted(&topic.configs, image, config).then(|| Rules {
                dirty_millionths: millionths(
                    text("min.cleanable.dirty.ratio").unwrap_or(&config.min_cleanable_ratio),
                ),
                min_lag_ms: or(text("min.compaction.lag.ms"), config.min_compaction_lag_ms),
                max_lag_ms: or(text("max.compaction.lag.ms"), config.max_compaction_lag_ms),
                delete_retention_ms: or(text("delete.retention.ms"), config.delete_retention_ms),
                segment_bytes: or(text("segment.bytes"), config.segment_bytes),
            }),
            compression,
            compression_level,
            next_producer_id: topic.next_producer_id,
            tiering: TieringRules::of(&topic.configs, image, config),
        }
    }

    /// What the topic demands that a batch's header does not tell, if it does.
    pub fn demands(&self) -> Option<Demands> {
        let demands = Demands {
            compression: self.compression,
            keys: self.compaction.is_some(),
            max_bytes: self.max_message_bytes,
        };
        (demands.keys || demands.compression.is_some() || self.max_decompressed_bytes.is_some())
            .then_some(demands)
    }

    /// When a new segment is begun.
    pub fn roll(&self) -> Roll {
        // What is in the active segment is not compacted.
        let lag_ms = self.compaction.map_or(i64::MAX, |rules| rules.max_lag_ms);
        Roll {
            bytes: self.segment_bytes,
            age_ms: self.segment_ms.min(lag_ms),
        }
    }

    /// Why the topic does not take what these records say of themselves, if it does not. `wall` is the time now.
    pub fn refusal(&self, batch: &Batch, wall: Wall) -> Option<ErrorCode> {
        let (min, max) = (batch.min_timestamp(), batch.header().max_timestamp);
        self.fault(min, max, batch.lacks_key(), wall)
    }

    /// The first records for which a batch is refused, by their places in it, as far as they can be read.
    pub fn at_fault(&self, batch: &Batch, wall: Wall) -> Vec<i32> {
        let at_fault = (0..).zip(record_infos(batch)).filter(|(_, record)| {
            let time = record.timestamp;
            let fault = self.fault(time, time, record.lacks_key, wall);
            fault.is_some()
        });
        at_fault.map(|(place, _)| place).take(NAMED).collect()
    }

    /// What is wrong with records of these times, one of which may lack a key.
    fn fault(&self, min: i64, max: i64, lacks_key: bool, wall: Wall) -> Option<ErrorCode> {
        // Who says no time is none the worse.
        let told = !self.log_append_time;
        let early = min != NO_TIMESTAMP && min < wall.0.saturating_sub(self.timestamp_before_ms);
        let late = max > wall.0.saturating_add(self.timestamp_after_ms);
        if told && (early || late) {
            return Some(ErrorCode::InvalidTimestamp);
        }
        (self.compaction.is_some() && lacks_key).then_some(ErrorCode::InvalidRecord)
    }
}

/// A part of one, written as a decimal fraction, in millionths.
fn millionths(text: &str) -> u64 {
    let ratio: f64 = or(Some(text), 0.5);
    (ratio * 1e6) as u64
}

/// What was set was checked when it was; whatever cannot be read all the same counts for nothing.
fn or<T: FromStr>(text: Option<&str>, default: T) -> T {
    text.and_then(|text| text.parse().ok()).unwrap_or(default)
}
