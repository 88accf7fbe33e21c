//! The dead letter topic of a group that has configured none, which the broker creates at the first dead letter.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::admit::hash_key;
use crate::config::ShareGroupSettings;
use crate::image::{Image, Topic, illegal_name};
use crate::wire::Str;
use crate::wire::generated::CreateTopicsRequest;
use crate::wire::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};

const ENABLE: &str = "errors.deadletterqueue.group.enable";

/// A dead letter waits for its redrive however long that takes, so only the size limits the topic: about four million of them.
const CONFIGS: [(&str, &str); 5] = [
    (ENABLE, "true"),
    ("cleanup.policy", "delete"),
    ("retention.ms", "-1"),
    ("retention.bytes", "1073741824"),
    ("segment.bytes", "134217728"),
];

/// Leaves space for the prefix and the hash in a topic name.
const MAX_STEM_LEN: usize = 150;

/// The broker writes without an ACL check, so the topic's owner must have agreed.
pub(super) fn accepts_dead_letters(topic: &Topic) -> bool {
    (topic.configs.get(ENABLE)).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

impl ShareGroupSettings {
    /// Returns the topic's name, or `None` if the brokers drop such records. The topic need not exist.
    ///
    /// It is the prefix and the group id. If that is no legal name, or an application has such a topic of its own, it ends in a hash.
    pub(crate) fn default_dead_letter_topic(&self, image: &Image, group: &str) -> Option<Str> {
        if !self.keeps_dead_letters {
            return None;
        }
        let prefix = &self.dead_letter_prefix;
        let legal = |it: char| if it.is_ascii_alphanumeric() { it } else { '-' };
        let stem = String::from_iter(group.chars().map(legal).take(MAX_STEM_LEN));
        let hashed = format!("{prefix}{stem}-{:016x}", hash_key(group.as_bytes()));
        let (plain, hashed) = (Str::from(format!("{prefix}{group}")), Str::from(hashed));
        let is_usable = match image.topics.get(&plain) {
            Some(topic) => accepts_dead_letters(topic),
            None => illegal_name(&plain).is_none() && image.colliding_topic(&plain).is_none(),
        };
        let is_plain = is_usable && !image.topics.contains_key(&hashed);
        Some(if is_plain { plain } else { hashed })
    }
}

pub(super) fn creation(name: Str, timeout_ms: i32) -> CreateTopicsRequest {
    let configs = CONFIGS.map(|(name, value)| CreatableTopicConfig {
        name: Str::from_static(name),
        value: Some(Str::from_static(value)),
        ..CreatableTopicConfig::default()
    });
    CreateTopicsRequest {
        topics: Vec::from([CreatableTopic {
            name,
            num_partitions: 1,
            replication_factor: -1,
            configs: configs.into(),
            ..CreatableTopic::default()
        }]),
        timeout_ms,
        ..CreateTopicsRequest::default()
    }
}
