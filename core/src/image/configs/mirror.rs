//! The topic configs of a mirror. Kafka has none of them, so DescribeConfigs lists only those that are set.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;

use super::topics::{TopicConfig, config};
use super::values::Kind::{Int, Text};
use super::{Image, ResourceType, check_config, trimmed};
use crate::config::FlushPolicy;
use crate::error::{ErrorCode, Reject};
use crate::mirror::{EPOCH, GAP, MAX_EPOCH, SOURCE, STOPPED, VERIFIED, WAY_BACK};
use crate::names::is_internal;
use crate::wire::Str;

pub(super) const MIRROR_CONFIGS: &[TopicConfig] = &[
    config(
        SOURCE,
        Text,
        "",
        &[],
        "The source of this read-only mirror topic. `highwater mirror promote` removes it.",
    ),
    config(
        EPOCH,
        Int(0, MAX_EPOCH as i64),
        "0",
        &[],
        "Rises with each attempt to promote this mirror.",
    ),
    config(
        STOPPED,
        Text,
        "",
        &[],
        "Why the copier has stopped copying this topic.",
    ),
    config(
        GAP,
        Text,
        "",
        &[],
        "Changes when the copier passes offsets that the source has compacted.",
    ),
    config(
        VERIFIED,
        Text,
        "",
        &[],
        "The last value of mirror.gap after which the mirror was compared with its source.",
    ),
    config(
        WAY_BACK,
        Text,
        "",
        &[],
        "The former source of this topic. Retention and compaction are suspended until `highwater mirror release`.",
    ),
];

/// Returns true if a topic can have this config with this value.
pub fn is_valid_topic_config(name: &str, value: &str) -> bool {
    check_config(ResourceType::Topic, name, value, FlushPolicy::Sync).is_ok()
}

/// Returns a topic config's value as this release describes it. Earlier ones kept what was typed, such as the now invalid `compact,`.
pub fn normalize_topic_config(name: &str, value: &str) -> String {
    let kind = super::kind_of(ResourceType::Topic, name);
    kind.map_or_else(|| value.into(), |kind| kind.value_type().normalize(value))
}

pub(crate) fn is_mirror_config(name: &str) -> bool {
    MIRROR_CONFIGS.iter().any(|config| config.name == name)
}

impl Image {
    /// Returns true if a topic is a mirror that has not been promoted.
    pub(crate) fn is_mirror(&self, topic: &Str) -> bool {
        self.topics
            .get(topic)
            .is_some_and(|topic| topic.configs.contains_key(SOURCE))
    }

    /// Checks the configs that a new or existing topic is to have. `named` has those that the request changes.
    pub(crate) fn check_mirror_configs(
        &self,
        topic: &Str,
        after: &BTreeMap<Str, Str>,
        named: &BTreeSet<Str>,
    ) -> Result<(), Reject> {
        // A tool that removes the configs which it does not know must not promote a mirror. It would not name those that are unset.
        if self.is_mirror(topic)
            && !after.contains_key(SOURCE)
            && ![EPOCH, STOPPED, GAP]
                .iter()
                .all(|name| named.contains(*name))
        {
            let why = format!("use `highwater mirror promote` to remove {SOURCE}");
            return Err(Reject::new(ErrorCode::InvalidConfig, why));
        }
        let Some(name) = after.keys().find(|name| is_mirror_config(name)) else {
            return Ok(());
        };
        let epoch = |configs| trimmed(configs, EPOCH).and_then(|epoch| epoch.parse::<i32>().ok());
        let why = match self.topics.get(topic).map(|topic| &topic.configs) {
            _ if is_internal(topic) => format!("an internal topic cannot have {name}"),
            _ if !after.contains_key(SOURCE) => return Ok(()),
            Some(before) if before.get(SOURCE) != after.get(SOURCE) => {
                format!("{SOURCE} can be set only when the topic is created")
            }
            Some(before) if named.contains(EPOCH) && epoch(after) <= epoch(before) => {
                format!("{EPOCH} can only rise")
            }
            _ => return Ok(()),
        };
        Err(Reject::new(ErrorCode::InvalidConfig, why))
    }
}
