//! The broker's `group.share.*` settings, and the group configs that override them.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use super::deliveries::Policy;
use super::routing::Routing;
use crate::config::{Bounded, ShareGroupSettings};
use crate::image::{DEAD_LETTER_TOPIC, Image, ResourceType};
use crate::wire::Str;

const SESSION_TIMEOUT: &str = "share.session.timeout.ms";
const HEARTBEAT_INTERVAL: &str = "share.heartbeat.interval.ms";
const LOCK_DURATION: &str = "share.record.lock.duration.ms";
const DELIVERY_LIMIT: &str = "share.delivery.count.limit";
const MAX_LOCKS: &str = "share.partition.max.record.locks";
const OFFSET_RESET: &str = "share.auto.offset.reset";
const ROUTING_PATTERNS: &str = "share.routing.patterns";

/// A delivery count is stored in one byte.
pub const MAX_DELIVERY_LIMIT: u32 = u8::MAX as u32;

impl ShareGroupSettings {
    /// Returns the default and the range of a group config that has a broker setting.
    pub(crate) fn bounds(&self, key: &str) -> Option<Bounded> {
        match key {
            SESSION_TIMEOUT => Some(self.session_timeout_ms),
            HEARTBEAT_INTERVAL => Some(self.heartbeat_interval_ms),
            LOCK_DURATION => Some(self.record_lock_duration_ms),
            DELIVERY_LIMIT => Some(self.delivery_count_limit),
            MAX_LOCKS => Some(self.partition_max_record_locks),
            _ => None,
        }
    }

    /// Returns the value in force of such a config. A stored value is clamped, because the broker's bounds can have changed since.
    fn in_force(&self, key: &str, configs: Option<&BTreeMap<Str, Str>>) -> u32 {
        let stored = configs.and_then(|configs| configs.get(key)?.trim().parse::<u32>().ok());
        self.bounds(key).map_or(0, |bounds| {
            stored.map_or(bounds.default, |value| {
                value.min(bounds.max).max(bounds.min)
            })
        })
    }

    /// Checks a new value of the group config `key`. `configs` are the group's configs, that value included.
    ///
    /// # Errors
    /// A message for the administrator.
    pub(crate) fn check_group_config(
        &self,
        key: &str,
        configs: &BTreeMap<Str, Str>,
    ) -> Result<(), String> {
        let Some(value) = configs.get(key).map(|value| value.trim()) else {
            return Ok(());
        };
        let invalid = |why: &str| Err(format!("{key}={value}: {why}"));
        if let Some(Bounded { min, max, .. }) = self.bounds(key)
            && !value
                .parse::<u32>()
                .is_ok_and(|number| (min..=max).contains(&number))
        {
            let name = key.trim_start_matches("share.");
            return invalid(&format!(
                "must be from {min} to {max} (group.share.min.{name} and group.share.max.{name})"
            ));
        }
        let in_force = |key| self.in_force(key, Some(configs));
        let prefix = &self.dead_letter_prefix;
        match key {
            SESSION_TIMEOUT | HEARTBEAT_INTERVAL
                if in_force(SESSION_TIMEOUT) <= in_force(HEARTBEAT_INTERVAL) =>
            {
                invalid(&format!(
                    "{SESSION_TIMEOUT} must be greater than {HEARTBEAT_INTERVAL}"
                ))
            }
            OFFSET_RESET if OffsetReset::parse(value).is_none() => invalid(
                "must be earliest, latest, or by_duration: followed by an ISO 8601 duration such as PT1H",
            ),
            ROUTING_PATTERNS => Routing::check(value).or_else(|why| invalid(&why)),
            DEAD_LETTER_TOPIC if value.starts_with("__") => {
                invalid("must not be an internal topic")
            }
            DEAD_LETTER_TOPIC if !value.is_empty() && !value.starts_with(prefix.as_str()) => {
                invalid(&format!(
                    "must start with {prefix} (errors.deadletterqueue.topic.name.prefix)"
                ))
            }
            _ => Ok(()),
        }
    }
}

/// `share.auto.offset.reset`: where a group starts in a partition that it has not read before.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum OffsetReset {
    Earliest,
    Latest,
    /// At the first record that is at most this many milliseconds old.
    ByDuration(i64),
}

impl OffsetReset {
    fn parse(value: &str) -> Option<Self> {
        match value {
            "earliest" => Some(Self::Earliest),
            "latest" => Some(Self::Latest),
            _ => iso_duration_ms(value.strip_prefix("by_duration:")?).map(Self::ByDuration),
        }
    }
}

/// Parses `PnDTnHnMn.nS`, in which each part is optional.
fn iso_duration_ms(text: &str) -> Option<i64> {
    let text = text.to_ascii_uppercase();
    let text = text.strip_prefix('P')?;
    let (date, time) = text.split_once('T').unwrap_or((text, ""));
    let mut total = None;
    let time_units = [('H', 3_600_000.0), ('M', 60_000.0), ('S', 1_000.0)];
    for (mut rest, units) in [(date, &[('D', 86_400_000.0)][..]), (time, &time_units[..])] {
        for &(letter, ms) in units {
            if let Some((number, after)) = rest.split_once(letter) {
                let is_plain = number
                    .bytes()
                    .all(|byte| byte.is_ascii_digit() || byte == b'.' && letter == 'S');
                *total.get_or_insert(0.0) += number.parse::<f64>().ok().filter(|_| is_plain)? * ms;
                rest = after;
            }
        }
        if !rest.is_empty() {
            return None;
        }
    }
    total.map(|ms| ms as i64)
}

/// The configs that are in force for one share group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct GroupConfig {
    pub(crate) session_timeout_ms: u32,
    pub(crate) heartbeat_interval_ms: u32,
    /// Every member is assigned every partition.
    pub(crate) assigns_all: bool,
    /// The most records that one fetch acquires.
    pub(super) prefetch: Option<u32>,
    pub(super) policy: Policy,
    pub(super) offset_reset: OffsetReset,
    pub(crate) is_read_committed: bool,
    pub(super) may_renew: bool,
    pub(super) delay_ms: i64,
    pub(super) time_header: Option<Str>,
    pub(super) is_ordered_by_key: bool,
    pub(super) routing: Option<Routing>,
    /// The configured one.
    pub(super) dead_letter_topic: Option<Str>,
    pub(super) copies_dead_letters: bool,
}

impl GroupConfig {
    pub(crate) fn of(settings: &ShareGroupSettings, image: &Image, group: &Str) -> Self {
        let configs = image.configs.get(&(ResourceType::Group, group.clone()));
        let text = |key: &str| Some(configs?.get(key)?.trim()).filter(|value| !value.is_empty());
        let is = |key, value: &str| text(key).is_some_and(|text| text.eq_ignore_ascii_case(value));
        let number = |key, default: i64| {
            text(key)
                .and_then(|text| text.parse().ok())
                .unwrap_or(default)
        };
        let dead_letter_topic = text(DEAD_LETTER_TOPIC).map(Str::from);
        // An empty name turns dead letters off.
        let is_unset = configs.is_none_or(|configs| !configs.contains_key(DEAD_LETTER_TOPIC));
        Self {
            session_timeout_ms: settings.in_force(SESSION_TIMEOUT, configs),
            heartbeat_interval_ms: settings.in_force(HEARTBEAT_INTERVAL, configs),
            assigns_all: is("share.queue.assign.all", "true"),
            prefetch: u32::try_from(number("share.queue.prefetch", 0))
                .ok()
                .filter(|records| *records > 0),
            policy: Policy {
                lock_ms: match number("share.queue.job.timeout.ms", 0) {
                    ..=0 => settings.in_force(LOCK_DURATION, configs).into(),
                    ms => ms.max(settings.record_lock_duration_ms.min.into()),
                },
                max_locks: settings.in_force(MAX_LOCKS, configs),
                delivery_limit: settings
                    .in_force(DELIVERY_LIMIT, configs)
                    .min(MAX_DELIVERY_LIMIT) as u8,
                backoff_ms: number("share.retry.backoff.ms", 0),
                max_backoff_ms: number("share.retry.backoff.max.ms", 900_000),
                has_dead_letters: dead_letter_topic.is_some()
                    || is_unset && settings.keeps_dead_letters,
            },
            offset_reset: text(OFFSET_RESET)
                .and_then(OffsetReset::parse)
                .unwrap_or(OffsetReset::Latest),
            is_read_committed: is("share.isolation.level", "read_committed"),
            may_renew: !is("share.renew.acknowledge.enable", "false"),
            delay_ms: number("share.delivery.delay.ms", 0),
            time_header: text("share.delivery.time.header").map(Str::from),
            is_ordered_by_key: is("share.ordering", "key"),
            routing: text(ROUTING_PATTERNS)
                .map(|patterns| Routing::new(patterns, text("share.routing.header"))),
            // Other users may be able to read the default topic, but not the source.
            copies_dead_letters: dead_letter_topic.is_some()
                && is("errors.deadletterqueue.copy.record.enable", "true"),
            dead_letter_topic,
        }
    }

    /// Returns true if the broker must decompress batches and read their records for this group.
    pub(super) fn inspects_records(&self) -> bool {
        self.time_header.is_some() || self.is_ordered_by_key || self.routing.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::iso_duration_ms;

    #[test]
    fn durations_are_those_that_java_accepts_without_a_sign() {
        assert_eq!(iso_duration_ms("P1DT2H3M4.5S"), Some(93_784_500));
        assert_eq!(iso_duration_ms("pt0s"), Some(0));
        for invalid in [
            "", "P", "PT", "1H", "P1H", "PT1D", "PT-1S", "PT1.5H", "PT1S1M", "PTS", "PTinfS",
        ] {
            assert_eq!(iso_duration_ms(invalid), None, "{invalid}");
        }
    }
}
