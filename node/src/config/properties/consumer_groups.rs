//! The settings of consumer groups (KIP-848).
//!
//! A value that only contradicts another, or names a plugin of Kafka, causes a warning and does not prevent the start.

use highwater_core::coordinator::{Assignor, ConsumerGroupSettings, MigrationPolicy};

use super::values::{POSITIVE, number};
use super::{Pairs, error};
use crate::config::settings::SettingsError;

pub(super) fn settings(
    pairs: &Pairs,
    to: &mut ConsumerGroupSettings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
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
        (
            "regex.refresh.interval.ms",
            &mut to.regex_refresh_interval_ms,
        ),
    ] {
        number(pairs, &format!("group.consumer.{name}"), POSITIVE, into)?;
    }
    to.has_fixed_heartbeat_interval = pairs.get("group.consumer.heartbeat.interval.ms").is_some();
    if to.session_timeout_ms <= to.heartbeat_interval_ms {
        warnings.push(format!(
            "group.consumer.session.timeout.ms={} is not greater than group.consumer.heartbeat.interval.ms={}, so members expire between heartbeats",
            to.session_timeout_ms, to.heartbeat_interval_ms
        ));
    }
    if let Some(list) = pairs.get("group.coordinator.rebalance.protocols") {
        to.is_enabled = entries(list).any(|name| name.eq_ignore_ascii_case("consumer"));
    }
    if let Some(list) = pairs.get("group.consumer.assignors") {
        for name in entries(list).filter(|name| Assignor::named(name).is_none()) {
            warnings.push(format!(
                "group.consumer.assignors: {name} is ignored, because only uniform and range are supported"
            ));
        }
        let known = Vec::from_iter(entries(list).filter_map(Assignor::named));
        if !known.is_empty() {
            to.assignors = known;
        }
    }
    if let Some(policy) = pairs.get("group.consumer.migration.policy") {
        to.migration_policy = migration_policy(policy)?;
    }
    Ok(())
}

fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty())
}

fn migration_policy(value: &str) -> Result<MigrationPolicy, SettingsError> {
    let (allows_upgrade, allows_downgrade) = match value.to_ascii_lowercase().as_str() {
        "bidirectional" => (true, true),
        "upgrade" => (true, false),
        "downgrade" => (false, true),
        "disabled" => (false, false),
        _ => {
            return error(format!(
                "group.consumer.migration.policy={value}: must be bidirectional, upgrade, downgrade or disabled"
            ));
        }
    };
    Ok(MigrationPolicy {
        allows_upgrade,
        allows_downgrade,
    })
}
