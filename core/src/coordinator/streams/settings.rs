//! The broker's `group.streams.*` settings, and the group configs that override them.

use alloc::format;
use alloc::string::String;

use crate::config::StreamsGroupSettings;
use crate::image::{Image, ResourceType};
use crate::wire::Str;

const SESSION_TIMEOUT: &str = "streams.session.timeout.ms";
const HEARTBEAT_INTERVAL: &str = "streams.heartbeat.interval.ms";
const STANDBY_REPLICAS: &str = "streams.num.standby.replicas";
const INITIAL_DELAY: &str = "streams.initial.rebalance.delay.ms";
const TASK_OFFSET_INTERVAL: &str = "streams.task.offset.interval.ms";

const MAX: u32 = i32::MAX as u32;

/// The values in force for one group.
#[derive(Clone, Copy, Debug)]
pub(super) struct GroupSettings {
    pub(super) session_timeout_ms: u32,
    pub(super) heartbeat_interval_ms: u32,
    pub(super) standby_replicas: u32,
    pub(super) initial_delay_ms: u32,
    pub(super) task_offset_interval_ms: u32,
}

impl StreamsGroupSettings {
    /// Returns the default, the minimum and the maximum of a group config, or `None` if the config has no effect.
    pub(crate) fn group_config(&self, key: &str) -> Option<(u32, u32, u32)> {
        Some(match key {
            SESSION_TIMEOUT => (
                self.session_timeout_ms,
                self.min_session_timeout_ms,
                self.max_session_timeout_ms,
            ),
            HEARTBEAT_INTERVAL => (
                self.heartbeat_interval_ms,
                self.min_heartbeat_interval_ms,
                self.max_heartbeat_interval_ms,
            ),
            STANDBY_REPLICAS => (self.num_standby_replicas, 0, self.max_standby_replicas),
            INITIAL_DELAY => (self.initial_rebalance_delay_ms, 0, MAX),
            TASK_OFFSET_INTERVAL => (
                self.task_offset_interval_ms,
                self.min_task_offset_interval_ms,
                MAX,
            ),
            _ => return None,
        })
    }

    /// Returns the value in force of a group config. A stored value is clamped, because the broker's bounds can have changed since.
    fn in_force(&self, key: &str, stored: Option<&Str>) -> u32 {
        let (default, min, max) = self.group_config(key).unwrap_or_default();
        let stored = stored.and_then(|value| value.trim().parse::<u32>().ok());
        stored.map_or(default, |value| value.min(max).max(min))
    }

    pub(super) fn of_group(&self, image: &Image, group: &Str) -> GroupSettings {
        let configs = image.configs.get(&(ResourceType::Group, group.clone()));
        let value = |key| self.in_force(key, configs.and_then(|configs| configs.get(key)));
        GroupSettings {
            session_timeout_ms: value(SESSION_TIMEOUT),
            heartbeat_interval_ms: value(HEARTBEAT_INTERVAL),
            standby_replicas: value(STANDBY_REPLICAS),
            initial_delay_ms: value(INITIAL_DELAY),
            task_offset_interval_ms: value(TASK_OFFSET_INTERVAL),
        }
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
            return Err(format!(
                "{key}={value}: must be from {min} to {max} (group.streams.min.* and group.streams.max.*)"
            ));
        }
        let timeouts = [SESSION_TIMEOUT, HEARTBEAT_INTERVAL];
        let [session, heartbeat] = timeouts.map(|key| self.in_force(key, configs(key)));
        if timeouts.contains(&key) && session <= heartbeat {
            return Err(format!(
                "{SESSION_TIMEOUT}={session} must be greater than {HEARTBEAT_INTERVAL}={heartbeat}"
            ));
        }
        Ok(())
    }

    /// Returns why this broker does not serve the streams protocol, or `None` if it does.
    pub(crate) fn why_unavailable(&self) -> Option<&'static str> {
        (!self.is_enabled)
            .then_some("group.coordinator.rebalance.protocols does not contain streams")
    }
}
