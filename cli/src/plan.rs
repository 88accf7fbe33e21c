//! `highwater plan`: the arithmetic of sizing a cluster.

use clap::Args;
use serde_json::json;

use crate::out::{Failure, Format, Out, warn};
use crate::time::duration;
use crate::units::{bytes, count, size};

const SEGMENT_BYTES: u128 = 1 << 30;

/// What a broker keeps in memory of a sealed segment, and its cache of their index files.
const INDEX_BYTES_PER_SEGMENT: u128 = 1_000;
const INDEX_CACHE_BYTES: u128 = 32 << 20;

const DEFAULT_SCRUB_RATE: u128 = 4 << 20;
const MAX_REMOTE_SEGMENTS: u128 = 2_000_000;

#[derive(Args, Debug)]
pub(crate) struct Plan {
    /// Records produced per second at peak, such as 500000, 500k or 1e6.
    #[arg(long, value_name = "N", value_parser = rate)]
    rate: u64,
    /// Size of a stored record. 1KB is 1000 bytes, and 1KiB is 1024.
    #[arg(long, value_name = "SIZE", value_parser = size, default_value = "1KB")]
    record: u64,
    /// Replication factor.
    #[arg(long, visible_alias = "replication-factor", value_name = "N", value_parser = clap::value_parser!(u64).range(1..), default_value_t = 3)]
    replicas: u64,
    /// Retention time, such as 12h, 7d or 1w.
    #[arg(long, value_name = "DURATION", value_parser = seconds, default_value = "7d")]
    retention: u64,
    /// With tiered storage: how long records stay on the brokers, such as 6h.
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    local_retention: Option<u64>,
    /// Number of brokers.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), default_value_t = 3)]
    brokers: u64,
    /// Throughput of one consumer, such as 5MB/s or 100Mbit/s.
    #[arg(long, value_name = "SIZE", value_parser = size, default_value = "5MB")]
    consumer: u64,
    /// Number of consumer groups that read every record.
    #[arg(long, value_name = "N", default_value_t = 1)]
    groups: u64,
    /// Output format.
    #[arg(long, short, value_enum, default_value_t, value_name = "FORMAT")]
    output: Format,
}

fn rate(text: &str) -> Result<u64, String> {
    match count(text.strip_suffix("/s").unwrap_or(text))? {
        0 => Err("the rate must be at least 1".to_owned()),
        rate => Ok(rate),
    }
}

fn seconds(text: &str) -> Result<u64, String> {
    duration(text).map(|duration| duration.as_millis().div_ceil(1000) as u64)
}

/// What a load asks for: bytes, bytes a second, and numbers of partitions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Load {
    produced: u128,
    replicated: u128,
    written: u128,
    consumed: u128,
    logical: u128,
    raw: u128,
    partitions: u128,
    suggested: u128,
    /// The rate at which each broker's scrubber reads its logs once before they expire.
    scrub_rate: u128,
}

impl Load {
    fn of(plan: &Plan) -> Self {
        let produced = u128::from(plan.rate) * u128::from(plan.record);
        let replicas = u128::from(plan.replicas);
        let logical = produced.saturating_mul(plan.retention.into());
        // One consumer reads a partition, so there must be as many as it takes consumers to keep up.
        let partitions = produced.div_ceil(u128::from(plan.consumer));
        Self {
            produced,
            replicated: produced.saturating_mul(replicas - 1),
            written: produced.saturating_mul(replicas),
            consumed: produced.saturating_mul(plan.groups.into()),
            logical,
            raw: produced
                .saturating_mul(plan.local_retention.unwrap_or(plan.retention).into())
                .saturating_mul(replicas),
            partitions,
            scrub_rate: (produced.saturating_mul(replicas) / u128::from(plan.brokers))
                .max(DEFAULT_SCRUB_RATE),
            // Room to grow, and something to do for every broker.
            suggested: partitions.max(plan.brokers.into()).next_power_of_two(),
        }
    }
}

pub(crate) fn plan(plan: &Plan) -> Result<(), Failure> {
    if plan.replicas > plan.brokers {
        return Err(Failure::Said(format!(
            "{} brokers are too few for a replication factor of {}: raise --brokers or lower --replicas",
            plan.brokers, plan.replicas
        )));
    }
    if plan
        .local_retention
        .is_some_and(|local| local > plan.retention)
    {
        return Err(Failure::Said(
            "--local-retention must not exceed --retention".to_owned(),
        ));
    }
    let load = Load::of(plan);
    // Segments are uploaded as soon as they are sealed, so the bucket has the local ones too.
    let bucket = plan.local_retention.map(|_| load.logical);
    let each = |all: u128| all / u128::from(plan.brokers);
    let index = each(load.raw)
        .div_ceil(SEGMENT_BYTES)
        .saturating_mul(INDEX_BYTES_PER_SEGMENT)
        .saturating_add(INDEX_CACHE_BYTES);
    let objects = bucket.map(|bucket| bucket.div_ceil(SEGMENT_BYTES));
    if let Some(objects) = objects.filter(|objects| *objects > MAX_REMOTE_SEGMENTS) {
        warn(&format!(
            "segments of 1 GiB make {objects} objects, and uploads stop at {MAX_REMOTE_SEGMENTS}; shorten the retention, or use several clusters"
        ));
    }
    let mut out = Out::new(plan.output);
    if out.is_json() {
        let number = |number: u128| u64::try_from(number).unwrap_or(u64::MAX);
        let mut document = json!({
            "produced_bytes_per_second": number(load.produced),
            "replicated_bytes_per_second": number(load.replicated),
            "written_bytes_per_second": number(load.written),
            "written_bytes_per_second_with_small_batches": number(load.written.saturating_mul(2)),
            "index_memory_bytes_per_broker": number(index),
            "scrub_bytes_per_second": number(load.scrub_rate),
            "consumed_bytes_per_second": number(load.consumed),
            "logical_bytes": number(load.logical),
            "raw_bytes": number(load.raw),
            "raw_bytes_per_broker": number(each(load.raw)),
            "partitions_at_least": number(load.partitions),
            "partitions_suggested": number(load.suggested),
        });
        if let Some(bucket) = bucket {
            document["bucket_bytes"] = number(bucket).into();
            document["bucket_objects"] = objects.map(number).into();
        }
        out.json(&document)?;
        return out.flush();
    }
    let speed = |all: u128| format!("{}/s, {}/s per broker", bytes(all), bytes(each(all)));
    for (what, much) in [
        ("produced", speed(load.produced)),
        ("replicated", speed(load.replicated)),
        ("written to disks", speed(load.written)),
        (
            "with small batches",
            format!(
                "{}; the journal repeats batches below 64 KiB",
                speed(load.written.saturating_mul(2))
            ),
        ),
        ("consumed", speed(load.consumed)),
        ("retained", bytes(load.logical)),
        (
            if bucket.is_some() {
                "on disks"
            } else {
                "with all replicas"
            },
            format!("{}, {} per broker", bytes(load.raw), bytes(each(load.raw))),
        ),
        (
            "partitions",
            format!("at least {}; {} suggested", load.partitions, load.suggested),
        ),
        ("index memory", format!("{} per broker", bytes(index))),
        (
            "scrubber",
            format!(
                "log.scrub.bytes.per.second={} checks records once before they expire",
                load.scrub_rate
            ),
        ),
    ] {
        out.line(format!("{what:<18} {much}"))?;
    }
    if let Some(bucket) = bucket {
        out.line(format!("{:<18} {}", "in the bucket", bytes(bucket)))?;
    }
    out.line("")?;
    out.line("Add headroom: keep disks below 75% full, and allow for the extra load when a broker is down.")?;
    out.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn half_a_million_records_a_second_for_a_week() {
        let load = Load::of(&Plan {
            rate: 500_000,
            record: 1000,
            replicas: 3,
            retention: 7 * 86_400,
            local_retention: None,
            brokers: 12,
            consumer: 5_000_000,
            groups: 1,
            output: Format::Text,
        });
        assert_eq!(bytes(load.produced), "500 MB");
        assert_eq!(bytes(load.written), "1.50 GB");
        assert_eq!(bytes(load.replicated), "1.00 GB");
        assert_eq!(bytes(load.logical), "302 TB");
        assert_eq!(bytes(load.raw), "907 TB");
        assert_eq!(bytes(load.raw / 12), "75.6 TB");
        assert_eq!(bytes(load.scrub_rate), "125 MB");
        assert_eq!((load.partitions, load.suggested), (100, 128));
    }
}
