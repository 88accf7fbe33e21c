//! Compares a restored cut with what the application wrote. It reads as a `read_committed` consumer does.
//!
//! | Property | What must hold |
//! | --- | --- |
//! | `backup-bounds` | The log starts, the log ends and the group's offset are those of `backup describe`. No log start is beyond a requested one. |
//! | `backup-equal` | Each record is the one that was written at its offset, and is not aborted. |
//! | `backup-lost` | Each record from the log start on is there, if it was committed before the run began, or is below the cut's `stable` offset. |
//! | `backup-table` | In a compacted topic, each key has the value of the last such record, or of a later one. |
//! | `backup-cut` | The group's offset is no older than the run, and all input below it has its output once. |
//!
//! A cut that warns of a flaw is excused for that flaw only.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use highwater_client::backup::{CutName, Log, Manifest};
use highwater_client::mirror::{Error, Result};
use highwater_client::{Client, Config, Record, When};
use highwater_core::Offset;

use super::SOURCE;
use crate::workload::mirror::application::History;
use crate::workload::mirror::{GROUP, INPUT, OUTPUT, STATE, TOPICS, persist};
use crate::world::World;

/// What the application had been told when a run began.
#[derive(Clone)]
pub(super) struct Promise {
    confirmed: BTreeSet<Bytes>,
    group_offset: Offset,
    pub(super) transfers: BTreeSet<usize>,
}

impl Promise {
    pub(super) fn new(history: &History, transfers: BTreeSet<usize>) -> Self {
        let history = history.get();
        Self {
            confirmed: history.confirmed.clone(),
            group_offset: history.group_offset,
            transfers,
        }
    }
}

#[derive(PartialEq)]
pub(super) struct Restored {
    start: Offset,
    end: Offset,
    pub(super) records: Vec<Record>,
}

pub(super) struct Checker<'a> {
    world: &'a World,
    client: Client,
    history: &'a History,
    cut: &'a CutName,
    manifest: &'a Manifest,
    /// Precedes the application's names in the restore.
    side: String,
}

fn attempt(record: &Record) -> Bytes {
    let header = record.headers.first();
    header.map_or_else(Bytes::new, |header| header.name.clone())
}

impl<'a> Checker<'a> {
    pub(super) fn new(
        world: &'a World,
        config: &Config,
        history: &'a History,
        (cut, manifest): (&'a CutName, &'a Manifest),
        prefix: &str,
    ) -> Self {
        Self {
            world,
            client: config.client().expect("the nodes' addresses are valid"),
            history,
            cut,
            manifest,
            side: format!("{prefix}{SOURCE}"),
        }
    }

    pub(super) fn require(
        &self,
        holds: bool,
        property: &'static str,
        what: impl FnOnce() -> String,
    ) {
        if !holds {
            let what = format!(
                "cut {}, restored as {}*: {}",
                self.cut.text,
                self.side,
                what()
            );
            self.world.violate(property, what);
        }
    }

    fn log(&self, topic: &str) -> Option<&'a Log> {
        self.manifest
            .topics
            .get(&format!("{SOURCE}{topic}"))?
            .partitions
            .first()
    }

    fn warns_of(&self, flaw: &str) -> bool {
        self.manifest
            .warnings
            .iter()
            .any(|text| text.contains(flaw))
    }

    pub(super) async fn check(&mut self, promise: &Promise, is_compacted: bool) {
        let mut outputs = Vec::new();
        for topic in TOPICS {
            let Some(log) = self.log(topic) else {
                let required = self.required(topic, &Log::default(), promise);
                self.require(required.is_empty(), "backup-lost", || {
                    format!("{topic} is left out")
                });
                continue;
            };
            let is_table = is_compacted && topic == STATE;
            let mut restored = persist!(self.read(topic, 0).await?);
            // A read that compaction interrupts can see a value and miss its tombstone, so two must agree.
            let mut is_settled = !is_table;
            while !is_settled {
                let again = persist!(self.read(topic, 0).await?);
                is_settled = std::mem::replace(&mut restored, again) == restored;
            }
            self.check_written(topic, log, &restored);
            let required = self.required(topic, log, promise);
            if is_table {
                self.check_table(&restored, &required);
            } else {
                let lost = required
                    .iter()
                    .find(|record| !restored.records.contains(record));
                self.require(lost.is_none(), "backup-lost", || {
                    format!("{topic} lacks {lost:?}")
                });
            }
            if topic == OUTPUT {
                outputs = restored.records;
            }
        }
        self.check_group(promise, &outputs).await;
    }

    async fn offset(&mut self, name: &str, partition: i32, when: When) -> Result<Offset> {
        Ok(self.client.offsets(name, &[partition], when).await?[&partition])
    }

    /// Returns a restored group's offset in a topic's first partition.
    pub(super) async fn group_offset(&mut self, group: &str, topic: &str) -> Option<Offset> {
        let [group, topic] = [group, topic].map(|name| format!("{}{name}", self.side));
        let committed = persist!(self.client.committed(&group).await?);
        committed.get(&topic)?.get(&0).copied()
    }

    /// Fails until the leader has aborted the transactions that are open in the cut.
    pub(super) async fn read(&mut self, topic: &str, partition: i32) -> Result<Restored> {
        let name = format!("{}{topic}", self.side);
        let (start, end) = (
            self.offset(&name, partition, When::Start).await?,
            self.offset(&name, partition, When::End).await?,
        );
        let (mut next, mut records) = (start, Vec::new());
        while next < end {
            let fetched = self
                .client
                .fetch(&name, &[(partition, next)].into(), Duration::ZERO)
                .await?;
            let fetched = fetched.first().ok_or_else(|| {
                Error::retriable(format!("{name} is not stable at offset {next} yet"))
            })?;
            let visit = |record| {
                records.push(record);
                Ok(true)
            };
            next = fetched.for_each_record(next..end, visit, Error::fatal)?;
        }
        Ok(Restored {
            start,
            end,
            records,
        })
    }

    /// Checks the bounds, and that nothing is there that should not be.
    fn check_written(&self, topic: &'static str, log: &Log, restored: &Restored) {
        let (
            history,
            Restored {
                start,
                end,
                records,
            },
        ) = (self.history.get(), restored);
        let requested = history.starts.get(topic).copied().unwrap_or(0);
        // Each open transaction gets an abort marker.
        let ends = log.end..=log.end + log.open.len() as Offset;
        self.require(
            *start == log.start && *start <= requested && ends.contains(end),
            "backup-bounds",
            || {
                format!(
                    "{topic} has {start}..{end} instead of {}..{}, and was trimmed to {requested}",
                    log.start, log.end
                )
            },
        );
        for record in records {
            let written = history.records.get(&(topic, record.offset));
            let is_right = written.is_none_or(|written| written == record)
                && history.committed.contains(&attempt(record));
            self.require(is_right, "backup-equal", || {
                format!("{topic} shows {record:?}, where {written:?} was written")
            });
        }
    }

    /// Returns the records that the restore must show, unless a later one with the same key replaces them.
    fn required(&self, topic: &'static str, log: &Log, promise: &Promise) -> Vec<Record> {
        let (history, stable) = (self.history.get(), log.stable());
        let written = history
            .records
            .range((topic, log.start)..(topic, Offset::MAX));
        let required = written.map(|(_, record)| record).filter(|record| {
            let confirmed = if record.offset < stable {
                &history.confirmed
            } else {
                &promise.confirmed
            };
            confirmed.contains(&attempt(record))
        });
        required.cloned().collect()
    }

    fn check_table(&self, restored: &Restored, required: &[Record]) {
        if self.warns_of("may bring deleted keys back")
            || self.warns_of("may lack some of its keys")
        {
            return;
        }
        let history = self.history.get();
        let table =
            BTreeMap::from_iter(restored.records.iter().map(|record| (&record.key, record)));
        for (key, last) in BTreeMap::from_iter(required.iter().map(|record| (&record.key, record)))
        {
            let mut later = history
                .records
                .range((STATE, last.offset)..(STATE, restored.end.max(last.offset)));
            let found = table.get(key);
            let is_right = match found {
                Some(record) => record.offset >= last.offset,
                // Compaction has removed a tombstone.
                None => later.any(|(_, record)| {
                    record.key == *key
                        && record.value.is_none()
                        && history.committed.contains(&attempt(record))
                }),
            };
            self.require(is_right, "backup-table", || {
                format!("{STATE} has {found:?} instead of {last:?}")
            });
        }
    }

    async fn check_group(&mut self, promise: &Promise, outputs: &[Record]) {
        let offset = self.group_offset(GROUP, INPUT).await;
        let stored = self
            .log(INPUT)
            .and_then(|log| log.groups.get(&format!("{SOURCE}{GROUP}")))
            .map(|(offset, _)| *offset);
        self.require(offset == stored, "backup-bounds", || {
            format!("the group is at {offset:?} instead of {stored:?}")
        });
        let offset = offset.unwrap_or(0);
        let is_recent = offset >= promise.group_offset
            || self.warns_of(&format!("output of group {SOURCE}{GROUP},"));
        self.require(is_recent, "backup-cut", || {
            format!(
                "the group is at {offset}, but was at {} before the run",
                promise.group_offset
            )
        });
        // The key of an output is the offset of its input. A group that is moved to the log start has lost nothing by that.
        let keys = outputs.iter().map(|record| record.key.clone());
        let is_exact = keys.eq((0..outputs.len()).map(|input| Some(input.to_string().into())));
        let has_output = offset <= self.history.get().skipped.max(outputs.len() as Offset)
            || self.warns_of("may lack the output");
        self.require(is_exact && has_output, "backup-cut", || {
            format!("the group is at {offset}, and the outputs are {outputs:?}")
        });
    }
}
