//! The groups that have lately skipped deleted records. A group commits a later offset within seconds, and then nothing else shows it.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use crate::finding::{Finding, Kind};
use crate::time::Time;

const REPORTED_FOR_MICROS: u64 = 3_600_000_000;

/// Further ones are only logged.
const MAX_SKIPS: usize = 1_000;

/// When each `GROUP:TOPIC-PARTITION` last skipped records.
#[derive(Clone, Debug, Default)]
pub(crate) struct Skips(BTreeMap<String, Time>);

impl Skips {
    /// Returns false if it is already reported.
    pub(crate) fn add(&mut self, group: &str, partition: &str, now: Time) -> bool {
        let subject = format!("{group}:{partition}");
        let is_new = !self.0.contains_key(&subject);
        if !is_new || self.0.len() < MAX_SKIPS {
            self.0.insert(subject, now);
        }
        is_new
    }

    pub(crate) fn expire(&mut self, now: Time) {
        (self.0).retain(|_, at| now.as_micros() < at.as_micros() + REPORTED_FOR_MICROS);
    }

    pub(crate) fn findings(&self) -> impl Iterator<Item = Finding> + '_ {
        (self.0.keys()).map(|subject| Finding::new(Kind::SkippedRecords, subject.clone()))
    }
}
