//! The configs of a tiered topic.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use crate::config::Config;
use crate::image::Image;
use crate::time::Wall;
use crate::wire::Str;

type Configs = BTreeMap<Str, Str>;

/// The value of `local.retention.*` that stands for that of `retention.*`.
const AS_RETENTION: i64 = -2;

/// An age and a size that a segment may reach. `None` is no limit.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Limits {
    pub(super) ms: Option<i64>,
    pub(super) bytes: Option<u64>,
}

impl Limits {
    pub(super) fn is_too_old(self, max_timestamp: i64, now: Wall) -> bool {
        self.ms
            .is_some_and(|ms| max_timestamp < now.0.saturating_sub(ms))
    }

    /// Returns true if a segment is too old, or if the `later_bytes` that follow it reach the size.
    pub(super) fn are_exceeded(self, max_timestamp: i64, later_bytes: u64, now: Wall) -> bool {
        self.is_too_old(max_timestamp, now) || self.bytes.is_some_and(|bytes| later_bytes >= bytes)
    }
}

/// When the segments of a tiered topic are uploaded, and when they are deleted from the disk.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct TieringRules {
    /// `local.retention.*`.
    pub(super) local: Limits,
    /// `remote.copy.lag.*` (KIP-1241).
    pub(super) copy_lag: Limits,
    /// `remote.log.copy.disable`.
    pub(super) is_copy_disabled: bool,
}

impl TieringRules {
    pub(crate) fn of(configs: &Configs, image: &Image, config: &Config) -> Self {
        let number = |name, default| number(configs, image, config, name, default);
        let local = |name, configured, (total, default)| match number(name, configured) {
            AS_RETENTION => number(total, default),
            limit => limit,
        };
        let local_ms = local(
            "local.retention.ms",
            config.local_retention_ms,
            ("retention.ms", config.retention_ms),
        );
        let local_bytes = local(
            "local.retention.bytes",
            config.local_retention_bytes,
            ("retention.bytes", config.retention_bytes),
        );
        // Objects are not compacted, so a compacted topic's segments stay local for as long as they may.
        let is_compacted = is_compacted(configs, image, config);
        let lag = |name, default, local| {
            Some(number(name, default))
                .filter(|lag| *lag >= 0 && !is_compacted)
                .unwrap_or(local)
        };
        let limits = |ms: i64, bytes: i64| Limits {
            ms: (ms >= 0).then_some(ms),
            bytes: bytes.try_into().ok(),
        };
        let (lag_ms, lag_bytes) = (
            lag("remote.copy.lag.ms", config.copy_lag_ms, local_ms),
            lag("remote.copy.lag.bytes", config.copy_lag_bytes, local_bytes),
        );
        Self {
            local: limits(local_ms, local_bytes),
            // Without a lag, a timestamp in the future must not delay the upload.
            copy_lag: limits(lag_ms, if lag_ms == 0 { 0 } else { lag_bytes }),
            is_copy_disabled: is_set(configs, "remote.log.copy.disable"),
        }
    }

    /// Checks the local retention against the total retention, as Kafka does.
    pub(crate) fn check(configs: &Configs, image: &Image, config: &Config) -> Result<(), String> {
        for (local_name, configured, name, default) in [
            (
                "local.retention.ms",
                config.local_retention_ms,
                "retention.ms",
                config.retention_ms,
            ),
            (
                "local.retention.bytes",
                config.local_retention_bytes,
                "retention.bytes",
                config.retention_bytes,
            ),
        ] {
            let (local, total) = (
                number(configs, image, config, local_name, configured),
                number(configs, image, config, name, default),
            );
            if local == AS_RETENTION || local == total {
                continue;
            }
            if total >= 0 && !(0..total).contains(&local) {
                return Err(format!("{local_name}={local} exceeds {name}={total}"));
            }
            if is_set(configs, "remote.log.copy.disable") {
                return Err(format!(
                    "{local_name}={local} cannot be met with remote.log.copy.disable=true: set it to -2, and allow for the disk space"
                ));
            }
        }
        Ok(())
    }
}

/// Returns a topic's value of a config, or else `default`.
fn number(configs: &Configs, image: &Image, config: &Config, name: &str, default: i64) -> i64 {
    image
        .dynamic(config.broker, configs, name)
        .and_then(|text| text.parse().ok())
        .unwrap_or(default)
}

/// Returns true if a topic sets this boolean config.
pub(crate) fn is_set(configs: &Configs, name: &str) -> bool {
    configs
        .get(name)
        .is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// Returns true if a topic with these configs is compacted.
pub(crate) fn is_compacted(configs: &Configs, image: &Image, config: &Config) -> bool {
    let policies = image
        .dynamic(config.broker, configs, "cleanup.policy")
        .unwrap_or(&config.cleanup_policy);
    policies.split(',').any(|policy| policy.trim() == "compact")
}
