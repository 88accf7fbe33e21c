//! The settings of share groups (KIP-932).
//!
//! A value that only contradicts another causes a warning and does not prevent the start.

use highwater_core::share::{MAX_DELIVERY_LIMIT, ShareGroupSettings};

use super::Pairs;
use super::values::{POSITIVE, boolean, number};
use crate::config::settings::SettingsError;

pub(super) fn settings(
    pairs: &Pairs,
    to: &mut ShareGroupSettings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    for (name, bounds) in [
        ("session.timeout.ms", &mut to.session_timeout_ms),
        ("heartbeat.interval.ms", &mut to.heartbeat_interval_ms),
        ("record.lock.duration.ms", &mut to.record_lock_duration_ms),
        ("delivery.count.limit", &mut to.delivery_count_limit),
        (
            "partition.max.record.locks",
            &mut to.partition_max_record_locks,
        ),
    ] {
        for (prefix, into) in [
            ("", &mut bounds.default),
            ("min.", &mut bounds.min),
            ("max.", &mut bounds.max),
        ] {
            number(
                pairs,
                &format!("group.share.{prefix}{name}"),
                POSITIVE,
                into,
            )?;
        }
    }
    number(pairs, "group.share.max.size", POSITIVE, &mut to.max_size)?;
    number(
        pairs,
        "group.share.max.share.sessions",
        POSITIVE,
        &mut to.max_share_sessions,
    )?;
    number(
        pairs,
        "group.share.max.state.bytes",
        1..=i64::MAX,
        &mut to.max_state_bytes,
    )?;
    boolean(
        pairs,
        "group.share.keep.dead.letters",
        &mut to.keeps_dead_letters,
    )?;
    boolean(
        pairs,
        "group.share.start.at.subscription",
        &mut to.starts_at_subscription,
    )?;
    if let Some(prefix) = pairs.get("errors.deadletterqueue.topic.name.prefix") {
        to.dead_letter_prefix = prefix.trim().into();
    }
    if to.session_timeout_ms.default <= to.heartbeat_interval_ms.default {
        warnings.push(format!(
            "group.share.session.timeout.ms={} is not greater than group.share.heartbeat.interval.ms={}, so members expire between heartbeats",
            to.session_timeout_ms.default, to.heartbeat_interval_ms.default
        ));
    }
    let limit = to.delivery_count_limit;
    for (name, value) in [
        ("delivery.count.limit", limit.default),
        ("max.delivery.count.limit", limit.max),
    ] {
        if value > MAX_DELIVERY_LIMIT {
            warnings.push(format!("group.share.{name}={value} is too high: a record is delivered at most {MAX_DELIVERY_LIMIT} times"));
        }
    }
    Ok(())
}
