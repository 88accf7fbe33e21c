//! What is kept of the logs, for how long, and in which pieces.

use highwater_core::Config;
use highwater_core::records::Compression;
use highwater_core::replica::LOG_APPEND_TIME;

use super::values::{NATURAL, POSITIVE, boolean, number};
use super::{Pairs, error};
use crate::config::settings::SettingsError;

/// Kafka's least size of a segment, in bytes.
const LEAST_SEGMENT: i64 = 1 << 20;

/// Kafka's default of `offsets.topic.segment.bytes` and `transaction.state.log.segment.bytes`: small, since a coordinator reads all of it when it
/// begins.
pub(crate) const COORDINATORS_SEGMENT: u32 = 100 << 20;

pub(super) const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;

pub(super) fn settings(
    pairs: &Pairs,
    to: &mut Config,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    number(pairs, "log.segment.bytes", POSITIVE, &mut to.segment_bytes)?;
    if i64::from(to.segment_bytes) < LEAST_SEGMENT {
        warnings.push(format!(
            "log.segment.bytes={} is below Kafka's minimum of {LEAST_SEGMENT}: logs will have many small files",
            to.segment_bytes
        ));
    }
    let mut of_offsets = COORDINATORS_SEGMENT;
    number(
        pairs,
        "offsets.topic.segment.bytes",
        LEAST_SEGMENT..=i64::from(i32::MAX),
        &mut of_offsets,
    )?;
    to.offsets_segment_bytes = Some(of_offsets);
    let mut of_transactions = COORDINATORS_SEGMENT;
    number(
        pairs,
        "transaction.state.log.segment.bytes",
        LEAST_SEGMENT..=i64::from(i32::MAX),
        &mut of_transactions,
    )?;
    to.transactions_segment_bytes = Some(of_transactions);
    // Kafka takes 0, and no record then.
    number(
        pairs,
        "message.max.bytes",
        POSITIVE,
        &mut to.max_message_bytes,
    )?;
    // As in Kafka, the finest unit that is there counts.
    let units = [
        ("log.retention.hours", HOUR_MS),
        ("log.retention.minutes", MINUTE_MS),
        ("log.retention.ms", 1),
    ];
    for (key, unit_ms) in units {
        span(pairs, key, i64::MIN, unit_ms, &mut to.retention_ms)?;
    }
    if to.retention_ms == 0
        && let Some((key, _)) = units.iter().rfind(|(key, _)| pairs.contains_key(*key))
    {
        // It looks like "no limit", and nothing would be left.
        to.retention_ms = -1;
        warnings.push(format!(
            "{key}=0 is treated as -1: records have no time limit"
        ));
    }
    for (key, unit_ms) in [("log.roll.hours", HOUR_MS), ("log.roll.ms", 1)] {
        span(pairs, key, 1, unit_ms, &mut to.segment_ms)?;
    }
    let any_size = i64::MIN..=i64::MAX;
    number(
        pairs,
        "log.retention.bytes",
        any_size,
        &mut to.retention_bytes,
    )?;
    number(
        pairs,
        "log.retention.check.interval.ms",
        POSITIVE,
        &mut to.retention_check_interval_ms,
    )?;
    for (key, into) in [
        (
            "log.message.timestamp.before.max.ms",
            &mut to.timestamp_before_ms,
        ),
        (
            "log.message.timestamp.after.max.ms",
            &mut to.timestamp_after_ms,
        ),
    ] {
        number(pairs, key, 0..=i64::MAX, into)?;
    }
    if let Some(kind) = pairs.get("log.message.timestamp.type") {
        to.log_append_time = kind == LOG_APPEND_TIME;
        if !to.log_append_time && kind != "CreateTime" {
            return error(format!(
                "log.message.timestamp.type={kind}: must be CreateTime or {LOG_APPEND_TIME}"
            ));
        }
    }
    if let Some(kind) = pairs.get("compression.type") {
        if kind != "producer" && Compression::named(kind).is_none() {
            return error(format!(
                "compression.type={kind}: must be producer, uncompressed, gzip, snappy, lz4 or zstd"
            ));
        }
        to.compression_type.clone_from(kind);
    }
    for (key, levels, into) in [
        ("compression.gzip.level", -1..=9, &mut to.gzip_level),
        ("compression.lz4.level", 1..=17, &mut to.lz4_level),
        ("compression.zstd.level", -131_072..=22, &mut to.zstd_level),
    ] {
        number(pairs, key, levels, into)?;
    }
    compaction(pairs, to)?;
    if let Some(policy) = pairs.get("log.cleanup.policy") {
        let known = |one: &str| matches!(one.trim(), "" | "delete" | "compact");
        if !policy.split(',').all(known) {
            return error(format!(
                "log.cleanup.policy={policy}: must be delete, compact or both"
            ));
        }
        to.cleanup_policy.clone_from(policy);
    }
    Ok(())
}

fn compaction(pairs: &Pairs, to: &mut Config) -> Result<(), SettingsError> {
    boolean(pairs, "log.cleaner.enable", &mut to.compaction)?;
    number(
        pairs,
        "log.cleaner.backoff.ms",
        NATURAL,
        &mut to.compaction_check_interval_ms,
    )?;
    // Kafka accepts 0, but a timer needs a delay.
    to.compaction_check_interval_ms = to.compaction_check_interval_ms.max(1);
    for (key, least, into) in [
        (
            "log.cleaner.min.compaction.lag.ms",
            0,
            &mut to.min_compaction_lag_ms,
        ),
        (
            "log.cleaner.max.compaction.lag.ms",
            1,
            &mut to.max_compaction_lag_ms,
        ),
        (
            "log.cleaner.delete.retention.ms",
            0,
            &mut to.delete_retention_ms,
        ),
    ] {
        number(pairs, key, least..=i64::MAX, into)?;
    }
    if let Some(ratio) = pairs.get("log.cleaner.min.cleanable.ratio") {
        if !ratio
            .parse()
            .is_ok_and(|ratio| (0.0..=1.0).contains(&ratio))
        {
            return error(format!(
                "log.cleaner.min.cleanable.ratio={ratio}: must be a number from 0 to 1"
            ));
        }
        to.min_cleanable_ratio.clone_from(ratio);
    }
    Ok(())
}

/// Reads a span of at least `least` units, in milliseconds. Less than none stands for no end.
fn span(
    pairs: &Pairs,
    key: &str,
    least: i64,
    unit_ms: i64,
    to: &mut i64,
) -> Result<(), SettingsError> {
    if pairs.contains_key(key) {
        let mut units: i64 = 0;
        number(pairs, key, least..=i64::MAX, &mut units)?;
        *to = units.saturating_mul(unit_ms).max(-1);
    }
    Ok(())
}
