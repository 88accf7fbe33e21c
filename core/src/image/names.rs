//! What a topic may be called.

use alloc::format;
use alloc::string::{String, ToString};

use crate::mutant;

/// True for the name of the metadata log, which is no topic: nobody creates it, or deletes what has its name (KAFKA-14358).
pub(crate) fn is_reserved(name: &str) -> bool {
    let is_reserved = name == "__cluster_metadata";
    mutant!(MetadataLogIsTopic => is_reserved = false);
    is_reserved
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
