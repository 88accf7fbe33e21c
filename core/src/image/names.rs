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
    let why = if name.is_empty() {
        "the empty string is not allowed".to_string()
    } else if name == "." || name == ".." {
        format!("'{name}' is not allowed")
    } else if name.len() > 249 {
        // The response has a limited length, and a request can have a much longer name.
        format!("the length of '{name:.1000}' is longer than the max allowed length 249")
    } else if !name.bytes().all(legal) {
        format!(
            "'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
        )
    } else {
        return None;
    };
    Some(format!("Topic name is invalid: {why}"))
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
