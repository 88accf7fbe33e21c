//! The broker's `group.consumer.*` settings, and the group configs that override them.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::config::Config;
use crate::coordinator::Assignor;
use crate::metadata::{CONSUMER_GROUPS_METADATA_VERSION, Image, ResourceType};
use crate::wire::Str;

const SESSION_TIMEOUT: &str = "consumer.session.timeout.ms";
const HEARTBEAT_INTERVAL: &str = "consumer.heartbeat.interval.ms";

/// `group.consumer.migration.policy`: how a group that has members may change its protocol. An empty group always may.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct MigrationPolicy {
    /// A classic group becomes a consumer group when a member joins with the consumer protocol.
    pub allows_upgrade: bool,
    /// A consumer group becomes a classic group when only classic members are left.
    pub allows_downgrade: bool,
}

/// The settings of consumer groups (KIP-848). Each field is the key `group.consumer.` followed by its name.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the names are Kafka's")]
pub struct ConsumerGroupSettings {
    /// `group.coordinator.rebalance.protocols` contains `consumer`.
    pub is_enabled: bool,
    pub session_timeout_ms: u32,
    pub min_session_timeout_ms: u32,
    pub max_session_timeout_ms: u32,
    pub heartbeat_interval_ms: u32,
    /// `group.consumer.heartbeat.interval.ms` is set, so it is the interval itself and not its upper bound.
    pub has_fixed_heartbeat_interval: bool,
    pub min_heartbeat_interval_ms: u32,
    pub max_heartbeat_interval_ms: u32,
    pub max_size: u32,
    pub regex_refresh_interval_ms: u32,
    /// The first is the default.
    pub assignors: Vec<Assignor>,
    pub migration_policy: MigrationPolicy,
}

impl Default for ConsumerGroupSettings {
    fn default() -> Self {
        Self {
            is_enabled: true,
            session_timeout_ms: 45_000,
            min_session_timeout_ms: 45_000,
            max_session_timeout_ms: 60_000,
            heartbeat_interval_ms: 5_000,
            has_fixed_heartbeat_interval: false,
            min_heartbeat_interval_ms: 5_000,
            max_heartbeat_interval_ms: 15_000,
            max_size: i32::MAX as u32,
            regex_refresh_interval_ms: 600_000,
            assignors: Vec::from([Assignor::Uniform, Assignor::Range]),
            migration_policy: MigrationPolicy {
                allows_upgrade: true,
                allows_downgrade: true,
            },
        }
    }
}

impl ConsumerGroupSettings {
    /// Returns the default, the minimum and the maximum of a group config, or `None` if the config has no effect.
    pub(crate) fn group_config(&self, key: &str) -> Option<(u32, u32, u32)> {
        match key {
            SESSION_TIMEOUT => Some((
                self.session_timeout_ms,
                self.min_session_timeout_ms,
                self.max_session_timeout_ms,
            )),
            HEARTBEAT_INTERVAL => Some((
                self.heartbeat_interval_ms,
                self.min_heartbeat_interval_ms,
                self.max_heartbeat_interval_ms,
            )),
            _ => None,
        }
    }

    /// Returns the value in force of a group config. A stored value is clamped, because the broker's bounds can have changed since.
    fn in_force(&self, key: &str, stored: Option<&Str>) -> u32 {
        let (default, min, max) = self.group_config(key).unwrap_or_default();
        let stored = stored.and_then(|value| value.trim().parse::<u32>().ok());
        stored.map_or(default, |value| value.min(max).max(min))
    }

    /// Checks a new value of the group config `key`. `configs` returns the group's configs, that value included.
    ///
    /// # Errors
    /// A message for the administrator.
    pub(crate) fn check_group_config<'a>(
        &self,
        key: &str,
        configs: impl Fn(&str) -> Option<&'a Str>,
    ) -> Result<(), String> {
        let (Some((_, min, max)), Some(value)) = (self.group_config(key), configs(key)) else {
            return Ok(());
        };
        let number = value.trim().parse::<u32>();
        if !number.is_ok_and(|number| (min..=max).contains(&number)) {
            let name = key.trim_start_matches("consumer.");
            return Err(format!(
                "{key}={value}: must be from {min} to {max} (group.consumer.min.{name} and group.consumer.max.{name})"
            ));
        }
        let [session, heartbeat] =
            [SESSION_TIMEOUT, HEARTBEAT_INTERVAL].map(|key| self.in_force(key, configs(key)));
        if session <= heartbeat {
            return Err(format!(
                "{SESSION_TIMEOUT}={session} must be greater than {HEARTBEAT_INTERVAL}={heartbeat}"
            ));
        }
        Ok(())
    }

    /// Returns why this broker does not serve the consumer protocol, or `None` if it does.
    pub(crate) fn why_unavailable(&self, image: &Image) -> Option<&'static str> {
        if !self.is_enabled {
            return Some("group.coordinator.rebalance.protocols does not contain consumer");
        }
        // An older release would skip the group's records if it became the coordinator.
        (image.metadata_version() < CONSUMER_GROUPS_METADATA_VERSION).then_some(
            "the consumer group protocol needs feature level 2: run `highwater cluster upgrade`",
        )
    }
}

/// What a decision about a consumer group reads besides the group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Context<'a> {
    pub(crate) config: &'a Config,
    pub(crate) image: &'a Image,
}

impl<'a> Context<'a> {
    pub(crate) fn of(turn: &crate::turn::Turn<'a>) -> Self {
        Self {
            config: turn.config,
            image: turn.image,
        }
    }

    pub(super) fn settings(self) -> &'a ConsumerGroupSettings {
        &self.config.consumer_groups
    }

    pub(super) fn session_timeout(self, group: &Str) -> Duration {
        Duration::from_millis(self.group_config(group, SESSION_TIMEOUT).into())
    }

    pub(super) fn heartbeat_interval_ms(self, group: &Str) -> u32 {
        self.group_config(group, HEARTBEAT_INTERVAL)
    }

    pub(super) fn has_fixed_heartbeat_interval(self, group: &Str) -> bool {
        let configs = self
            .image
            .configs
            .get(&(ResourceType::Group, group.clone()));
        self.settings().has_fixed_heartbeat_interval
            || configs.is_some_and(|configs| configs.contains_key(HEARTBEAT_INTERVAL))
    }

    fn group_config(self, group: &Str, key: &str) -> u32 {
        let configs = self
            .image
            .configs
            .get(&(ResourceType::Group, group.clone()));
        let stored = configs.and_then(|configs| configs.get(key));
        self.settings().in_force(key, stored)
    }
}
