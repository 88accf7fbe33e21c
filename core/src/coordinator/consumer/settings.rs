//! The broker's `group.consumer.*` settings, and the group configs that override them.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use crate::config::{Config, ConsumerGroupSettings};
use crate::image::{Image, ResourceType};
use crate::wire::Str;

const SESSION_TIMEOUT: &str = "consumer.session.timeout.ms";
const HEARTBEAT_INTERVAL: &str = "consumer.heartbeat.interval.ms";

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
    pub(crate) fn why_unavailable(&self) -> Option<&'static str> {
        (!self.is_enabled)
            .then_some("group.coordinator.rebalance.protocols does not contain consumer")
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

    /// Returns true if the group waits for the end of a [series](super::batching) of changes, which offsets the short default interval.
    pub(super) fn batches_changes(self, group: &Str) -> bool {
        !self.has_fixed_heartbeat_interval(group)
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
