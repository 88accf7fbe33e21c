//! Configs that are stored for compatibility and have no effect. Each broker warns about them when they are set, and
//! when it starts. The node warns about broker configs.

use alloc::vec::Vec;

use super::ResourceType;
use super::topics::TOPIC_CONFIGS;
use crate::config::{Config, FlushPolicy};
use crate::image::Image;
use crate::notice::Notice;
use crate::wire::Str;

/// Returns what holds although a topic sets this config, or `None` if the config has its effect.
pub(crate) fn consequence(key: &str, flush: FlushPolicy) -> Option<&'static str> {
    Some(match key {
        "flush.messages" | "flush.ms" if flush == FlushPolicy::Os => {
            "this broker runs with flush=os, so it acknowledges records before an fsync"
        }
        "file.delete.delay.ms" => "deleted segments are removed at once",
        "index.interval.bytes" | "segment.index.bytes" => {
            "the broker sizes its offset indexes itself"
        }
        "preallocate" => "segment files are not preallocated",
        "segment.jitter.ms" => "segments roll without jitter",
        _ => return None,
    })
}

impl Image {
    /// Returns the warning for a config that is set to a value without effect.
    pub(crate) fn ignored_config(
        &self,
        broker: &Config,
        kind: ResourceType,
        resource: &Str,
        key: &Str,
    ) -> Option<Notice> {
        let (set, consequence) = match kind {
            ResourceType::Topic => (
                &self.topics.get(resource)?.configs,
                consequence(key, broker.flush)?,
            ),
            ResourceType::Group if broker.streams_groups.group_config(key).is_some() => {
                return None;
            }
            ResourceType::Group if key.starts_with("streams.") => (
                self.set_for(kind, resource)?,
                "the sticky assignor runs at once, without warm-up tasks or tags",
            ),
            ResourceType::Group if broker.consumer_groups.group_config(key).is_some() => {
                return None;
            }
            ResourceType::Group
                if key.starts_with("errors.")
                    || key.starts_with("share.") && !key.starts_with("share.assign") =>
            {
                return None;
            }
            ResourceType::Group => (
                self.set_for(kind, resource)?,
                "the coordinator computes each assignment at once",
            ),
            ResourceType::ClientMetrics => (
                self.set_for(kind, resource)?,
                "client metrics are not collected",
            ),
            ResourceType::Broker => return None,
        };
        let value = set.get(key)?;
        let mut defaults = TOPIC_CONFIGS.iter();
        // Tools that copy a topic set every config, mostly to its default.
        let is_default =
            defaults.any(|config| config.name == &**key && config.default == value.trim());
        (!is_default).then(|| Notice::ConfigIgnored {
            resource: resource.clone(),
            key: key.clone(),
            value: value.clone(),
            consequence,
        })
    }

    /// Returns the warnings for all stored configs.
    pub(crate) fn ignored_configs(&self, broker: &Config) -> Vec<Notice> {
        let topics = self
            .topics
            .iter()
            .map(|(name, topic)| (ResourceType::Topic, name, &topic.configs));
        let others = self
            .configs
            .iter()
            .map(|((kind, name), set)| (*kind, name, set));
        let keys = topics
            .chain(others)
            .flat_map(|(kind, name, set)| set.keys().map(move |key| (kind, name, key)));
        keys.filter_map(|(kind, name, key)| self.ignored_config(broker, kind, name, key))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use super::*;
    use crate::ids::BrokerId;
    use crate::image::{PartitionImage, Topic};
    use crate::replica::Settings;
    use crate::wire::Uuid;

    fn settings(configs: &[(&'static str, &'static str)]) -> Settings {
        let partition = PartitionImage {
            replicas: [1, 2, 3].map(BrokerId).into(),
            isr: Vec::new(),
            leader: None,
            leader_epoch: 0,
            partition_epoch: 0,
            unclean_epoch: 0,
            last_in_sync: None,
        };
        let topic = Topic {
            id: Uuid::ZERO,
            next_producer_id: 0,
            partitions: Vec::from([partition]),
            configs: BTreeMap::from_iter(
                configs
                    .iter()
                    .map(|&(key, value)| (key.into(), value.into())),
            ),
        };
        Settings::of(
            &topic,
            &Image::default(),
            &Config::new(BrokerId(1), "host", 1),
        )
    }

    #[test]
    fn every_topic_config_is_either_read_or_warned_about() {
        for config in TOPIC_CONFIGS {
            let is_read = ["gzip", "lz4", "zstd"].into_iter().any(|codec| {
                let base = [
                    ("cleanup.policy", "compact,delete"),
                    ("compression.type", codec),
                ];
                let differs =
                    |value| settings(&[base[0], base[1], (config.name, value)]) != settings(&base);
                ["2", "0.25", "LogAppendTime", "true"]
                    .into_iter()
                    .any(differs)
            });
            // A compacted topic has no copy lag of its own.
            let lagged = settings(&[("remote.copy.lag.ms", "1")]);
            let is_read = is_read
                || config.name.starts_with("remote.copy.lag.")
                    && settings(&[("remote.copy.lag.ms", "1"), (config.name, "2")]) != lagged;
            // The throttle, the controller and share groups read these from the metadata, not from `Settings`.
            let is_read = is_read
                || [
                    "errors.deadletterqueue.group.enable",
                    "follower.replication.throttled.replicas",
                    "leader.replication.throttled.replicas",
                    "remote.log.delete.on.disable",
                    "remote.storage.enable",
                    "unclean.leader.election.enable",
                ]
                .contains(&config.name);
            let is_warned = consequence(config.name, FlushPolicy::Os).is_some();
            assert_ne!(is_read, is_warned, "{}", config.name);
        }
    }
}
