//! What a redrive has done.

use std::collections::BTreeMap;

use serde::Serialize;

pub(crate) struct Report {
    pub(crate) group: String,
    /// The dead-letter topic.
    pub(crate) topic: String,
    pub(crate) sent: usize,
    /// The number of records that each topic has got.
    pub(crate) destinations: BTreeMap<String, u64>,
    pub(crate) duplicates: u64,
    pub(crate) failed: Vec<Unsent>,
    pub(crate) is_dry_run: bool,
}

impl Report {
    pub(crate) fn summary(&self) -> String {
        let Self {
            group, topic, sent, ..
        } = self;
        format!(
            "dead letters of group {group} in {topic}: {sent} {}, {} duplicates left out, {} failed",
            if self.is_dry_run {
                "to send"
            } else {
                "sent back"
            },
            self.duplicates,
            self.failed.len()
        )
    }
}

/// A dead letter that could not be sent.
#[derive(Serialize)]
pub(crate) struct Unsent {
    pub(super) partition: i32,
    pub(super) offset: i64,
    pub(super) reason: String,
}
