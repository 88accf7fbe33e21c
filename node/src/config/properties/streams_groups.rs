//! The settings of Streams groups (KIP-1071).
//!
//! A value that only contradicts another causes a warning and does not prevent the start.

use highwater_core::coordinator::StreamsGroupSettings;

use super::Pairs;
use super::values::{NATURAL, POSITIVE, number};
use crate::config::settings::SettingsError;

pub(super) fn settings(
    pairs: &Pairs,
    to: &mut StreamsGroupSettings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    let read = |name: &str, range, into: &mut u32| {
        number(pairs, &format!("group.streams.{name}"), range, into)
    };
    for (name, into) in [
        ("session.timeout.ms", &mut to.session_timeout_ms),
        ("min.session.timeout.ms", &mut to.min_session_timeout_ms),
        ("max.session.timeout.ms", &mut to.max_session_timeout_ms),
        ("heartbeat.interval.ms", &mut to.heartbeat_interval_ms),
        (
            "min.heartbeat.interval.ms",
            &mut to.min_heartbeat_interval_ms,
        ),
        (
            "max.heartbeat.interval.ms",
            &mut to.max_heartbeat_interval_ms,
        ),
        ("max.size", &mut to.max_size),
        ("task.offset.interval.ms", &mut to.task_offset_interval_ms),
        (
            "min.task.offset.interval.ms",
            &mut to.min_task_offset_interval_ms,
        ),
    ] {
        read(name, POSITIVE, into)?;
    }
    for (name, into) in [
        ("num.standby.replicas", &mut to.num_standby_replicas),
        ("max.standby.replicas", &mut to.max_standby_replicas),
        (
            "initial.rebalance.delay.ms",
            &mut to.initial_rebalance_delay_ms,
        ),
    ] {
        read(name, NATURAL, into)?;
    }
    if to.session_timeout_ms <= to.heartbeat_interval_ms {
        warnings.push(format!(
            "group.streams.session.timeout.ms={} is not greater than group.streams.heartbeat.interval.ms={}, so members expire between heartbeats",
            to.session_timeout_ms, to.heartbeat_interval_ms
        ));
    }
    if let Some(list) = pairs.get("group.coordinator.rebalance.protocols") {
        let mut names = list.split(',');
        to.is_enabled = names.any(|name| name.trim().eq_ignore_ascii_case("streams"));
    }
    Ok(())
}
