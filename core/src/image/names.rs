//! What a topic may be called.

use alloc::format;
use alloc::string::{String, ToString};

use super::Image;
use crate::wire::Str;

/// True for the name of the metadata log, which is no topic: nobody creates it, or deletes what has its name (KAFKA-14358).
pub(crate) fn is_reserved(name: &str) -> bool {
    name == "__cluster_metadata"
}

/// Why `name` cannot be a topic's, if it cannot: Kafka's rules.
pub(crate) fn illegal_name(name: &str) -> Option<String> {
    let legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    if name.is_empty() {
        return Some("a topic name cannot be empty".to_string());
    }
    if name == "." || name == ".." {
        return Some(format!("a topic name cannot be {name:?}"));
    }
    if name.len() > 249 {
        return Some("a topic name cannot be longer than 249 characters".to_string());
    }
    if !name.bytes().all(legal) {
        return Some(format!(
            "topic name {name:?} has characters other than letters, digits, '.', '_' and '-'"
        ));
    }
    None
}

impl Image {
    /// The topic whose name differs in dots and underscores only: metrics would not tell the two apart, so Kafka has but one.
    pub(crate) fn colliding_topic(&self, name: &str) -> Option<&Str> {
        let like = |byte: u8| if byte == b'.' { b'_' } else { byte };
        if !name.contains(['.', '_']) {
            return None;
        }
        let alike = |other: &&Str| other.bytes().map(like).eq(name.bytes().map(like));
        self.topics.keys().find(alike)
    }
}
