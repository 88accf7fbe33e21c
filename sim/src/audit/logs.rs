//! A log must recover with every record that its storage has reported as fsynced, and without those that it has reported as deleted.
//!
//! The check runs the node's own recovery on a copy of what a power loss would leave. It does so after such a report, and after each
//! file operation that could destroy something.

use std::collections::BTreeMap;
use std::path::Path;

use highwater_core::recovery::Recovered;
use highwater_core::wire::Uuid;
use highwater_core::{
    BrokerId, Cut, Effect, Event, Fault, LogEvent, LogId, Node, Offset, SegmentOp,
};
use highwater_io_sim::entropy::Stream;
use highwater_io_sim::shadow::{self, Survivors};
use highwater_io_sim::{disk, fault};

use super::{Checked, require};
use crate::exclusions::Exclusion;
use crate::library::cluster::DATA;
use crate::library::draw;

const JOURNAL: &str = "highwater.journal";

/// The index of the checks' stream among a seed's streams.
const STREAM: u64 = 1 << 60;

/// A busy seed is sampled, so that the checks take a fixed share of its time. They spend credit, which each step of a node earns. A unit
/// is about a microsecond.
const CREDIT_PER_STEP: i64 = 2;
const MAX_CREDIT: i64 = 50_000;

/// Ordinary fsyncs leave this much credit to the rarer events.
const RESERVE: i64 = MAX_CREDIT / 2;

/// The most logs that are checked after a change of the journal.
const MAX_LOGS: usize = 4;

#[derive(Clone, Copy, Debug)]
struct Promise {
    topic_id: Uuid,
    /// The log ends here or later.
    end: Offset,
    /// The start that is stored.
    min_start: Offset,
    /// The latest start that the core has decided on.
    max_start: Offset,
}

impl Promise {
    fn check(
        &self,
        directory: &str,
        recovered: Result<&Recovered, &Fault>,
        after: &str,
    ) -> Checked {
        let range = recovered.map(|log| log.start..log.segments.end());
        let is_kept = range.as_ref().is_ok_and(|range| {
            range.end >= self.end && (self.min_start..=self.max_start).contains(&range.start)
        });
        require(is_kept, "recoverable", || {
            format!("{directory} recovers as {range:?} after {after}, which breaks {self:?}")
        })
    }
}

pub(super) struct Logs {
    /// By the directory of each log. A promise outlives the process that has made it.
    promises: BTreeMap<(BrokerId, String), Promise>,
    /// The logs that an injected fault has corrupted, until they are replaced. Each has its topic, if it had made a promise.
    corrupt: BTreeMap<(BrokerId, String), Option<Uuid>>,
    credit: i64,
    stream: Stream,
}

impl Logs {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            promises: BTreeMap::new(),
            corrupt: BTreeMap::new(),
            credit: MAX_CREDIT,
            stream: Stream::new(seed, STREAM),
        }
    }

    pub(super) fn on_event(&mut self, me: BrokerId, node: &Node, event: &Event) -> Checked {
        self.credit = MAX_CREDIT.min(self.credit + CREDIT_PER_STEP);
        let (Event::Log(log, LogEvent::Opened(_) | LogEvent::Flushed { .. })
        | Event::TrimEnded(log, Some(_))) = event
        else {
            return Ok(());
        };
        let Some(partition) = node.partition(*log) else {
            return Ok(());
        };
        let (key, mut reserve) = ((me, partition.folder()), 0);
        match (event, self.promises.get_mut(&key)) {
            _ if self.corrupt.contains_key(&key) => return Ok(()),
            (Event::Log(_, LogEvent::Opened(recovered)), earlier) => {
                if let Some(earlier) = earlier.filter(|it| it.topic_id == partition.topic_id) {
                    earlier.check(&key.1, Ok(recovered), "a restart or a truncation")?;
                }
                let promise = Promise {
                    topic_id: partition.topic_id,
                    end: recovered.segments.end(),
                    min_start: recovered.start,
                    max_start: recovered.start,
                };
                self.promises.insert(key.clone(), promise);
            }
            (Event::Log(_, LogEvent::Flushed { upto, generation }), Some(promise))
                if *generation == partition.generation() && partition.log().is_some() =>
            {
                (promise.end, reserve) = (promise.end.max(*upto), RESERVE);
            }
            (Event::TrimEnded(_, Some(start)), Some(promise)) if partition.log().is_some() => {
                promise.min_start = promise.min_start.max(*start);
            }
            _ => return Ok(()),
        }
        match Exclusion::RecoverySampled.applies_if(self.credit <= reserve) {
            true => Ok(()),
            false => self.recover(me, vec![key.1], Survivors::None),
        }
    }

    pub(super) fn on_effect(&mut self, me: BrokerId, node: &Node, effect: &Effect) {
        let key = |log: &LogId| Some((me, node.partition(*log)?.folder()));
        match effect {
            Effect::Segment(_, SegmentOp::Remove { folder, topic_id }) => {
                self.on_removed(&(me, folder.clone()), *topic_id);
            }
            Effect::Segment(_, SegmentOp::Refill { folder, .. })
            | Effect::OpenAdded { folder, .. }
            | Effect::Quarantine { folder, .. } => {
                self.forget(&(me, folder.clone()));
            }
            Effect::Restart { log, .. }
            | Effect::QuarantineAndRestart { log, .. }
            | Effect::Truncate {
                log,
                to: Cut::Anew(_),
                ..
            } => {
                key(log).map(|key| self.promises.remove(&key));
            }
            Effect::Truncate {
                log,
                to: Cut::To(to),
                ..
            } => {
                if let Some(promise) = key(log).and_then(|key| self.promises.get_mut(&key)) {
                    promise.end = promise.end.min(*to);
                    promise.min_start = promise.min_start.min(*to);
                }
            }
            Effect::Segment(
                log,
                SegmentOp::Checkpoint(bytes)
                | SegmentOp::Trim {
                    checkpoint: bytes, ..
                },
            ) => {
                if let Some(promise) = key(log).and_then(|key| self.promises.get_mut(&key)) {
                    let start = highwater_core::recovery::log_start(bytes.clone());
                    promise.max_start = promise.max_start.max(start.unwrap_or(0));
                }
            }
            _ => {}
        }
    }

    /// A node that replays the metadata log also removes earlier topics of the same name, which leaves the directory as it is.
    fn on_removed(&mut self, key: &(BrokerId, String), topic_id: Uuid) {
        let promised = self.promises.get(key).map(|promise| promise.topic_id);
        let owner = promised.or_else(|| *self.corrupt.get(key)?);
        if owner.is_none_or(|owner| owner == topic_id) {
            self.forget(key);
        }
    }

    fn forget(&mut self, key: &(BrokerId, String)) {
        self.promises.remove(key);
        self.corrupt.remove(key);
    }

    fn directories(&self, broker: BrokerId) -> Vec<String> {
        let promises = self.promises.iter();
        let own = promises.filter(|((of, _), promise)| *of == broker && promise.end > 0);
        own.map(|((_, directory), _)| directory.clone()).collect()
    }

    pub(super) fn on_destroyed(&mut self, me: BrokerId, path: &Path) -> Checked {
        let Some(name) = entry_of(path) else {
            return Ok(());
        };
        if path.parent() == Some(Path::new(DATA)) {
            // A start quarantines the logs of deleted topics without a word to the core. Readers notice a log that should have stayed.
            self.forget(&(me, name.to_owned()));
            return Ok(());
        }
        if Exclusion::RecoverySampled.applies_if(self.credit <= 0) {
            return Ok(());
        }
        let mut directories = match name {
            JOURNAL => self.directories(me),
            name => vec![name.to_owned()],
        };
        while directories.len() > MAX_LOGS {
            directories.swap_remove(self.stream.next_u64() as usize % directories.len());
        }
        self.recover(me, directories, Survivors::Of(path))
    }

    pub(super) fn on_corrupted(&mut self, broker: BrokerId, path: &Path) {
        let directories = match entry_of(path) {
            // The disk is another now, and each log makes a new promise when it opens.
            None => return self.promises.retain(|(of, _), _| *of != broker),
            Some(JOURNAL) => self.directories(broker),
            Some(name) => vec![name.to_owned()],
        };
        for directory in directories {
            let promise = self.promises.remove(&(broker, directory.clone()));
            let topic_id = promise.map(|promise| promise.topic_id);
            self.corrupt.entry((broker, directory)).or_insert(topic_id);
        }
    }

    /// Recovers logs from a copy of the disk that has only `survivors` of its unsynced changes, or sometimes random ones.
    fn recover(
        &mut self,
        me: BrokerId,
        directories: Vec<String>,
        survivors: Survivors<'_>,
    ) -> Checked {
        let promised = Vec::from_iter(directories.iter().filter_map(|directory| {
            let promise = self.promises.get(&(me, directory.clone()))?;
            (promise.end > 0).then_some((directory.as_str(), promise))
        }));
        if promised.is_empty() {
            return Ok(());
        }
        // While a log is being recovered or truncated, its files are no standard for the copy.
        let is_open = matches!(survivors, Survivors::None);
        let entries = Vec::from_iter(promised.iter().map(|(name, _)| *name).chain([JOURNAL]));
        let (checked, size) = self.stream.scope(|| {
            let survivors = if draw::percent(25) {
                Survivors::Random
            } else {
                survivors
            };
            let work = async {
                let logs = Vec::from_iter(promised.iter().map(|(name, it)| (*name, it.topic_id)));
                let recovered = highwater::audit::recover_logs(Path::new(DATA), &logs).await;
                let after =
                    format!("a power loss that keeps {survivors:?} of the unsynced changes");
                let recovered = recovered.unwrap_or_else(|_| vec![Err(Fault::Io); logs.len()]);
                for ((directory, promise), log) in promised.iter().zip(&recovered) {
                    promise.check(directory, log.as_ref(), &after)?;
                    if let (Ok(log), true) = (log, is_open) {
                        compare_bytes(directory, log, &after).await?;
                    }
                }
                Ok(())
            };
            // The copy's log lines are not the node's.
            tracing::dispatcher::with_default(&tracing::Dispatch::none(), || {
                shadow::after_power_loss((Path::new(DATA), &entries), survivors, work)
            })
        });
        self.credit -= (100 + 10 * size.files + size.bytes / 500) as i64;
        checked
    }
}

/// Compares the recovered segments with the node's own, because recovery does not read what a checkpoint covers.
async fn compare_bytes(directory: &str, log: &Recovered, after: &str) -> Checked {
    for segment in log.segments.iter() {
        let path = Path::new(DATA)
            .join(directory)
            .join(segment.id().to_string());
        let own = fault::content(madsim::plugin::node(), &path).unwrap_or_default();
        let copy = disk::read_file(&path).await.unwrap_or_default();
        // The node may have the last bytes only in memory and in the journal.
        let len = own.len().min(segment.size as usize);
        require(copy.starts_with(&own[..len]), "recoverable", || {
            format!("{} has other bytes after {after}", path.display())
        })?;
    }
    Ok(())
}

/// Returns the entry of the data directory that a path is in.
pub(super) fn entry_of(path: &Path) -> Option<&str> {
    path.strip_prefix(DATA).ok()?.iter().next()?.to_str()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_removal_of_an_earlier_topic_ends_neither_a_promise_nor_a_corruption() {
        let (key, earlier, topic_id) = (
            (BrokerId(1), "t-0".to_owned()),
            Uuid([1; 16]),
            Uuid([2; 16]),
        );
        let mut logs = Logs::new(1);
        let promise = Promise {
            topic_id,
            end: 5,
            min_start: 0,
            max_start: 0,
        };
        logs.promises.insert(key.clone(), promise);
        logs.on_removed(&key, earlier);
        assert!(logs.promises.contains_key(&key));
        logs.on_corrupted(key.0, &Path::new(DATA).join("t-0/00000000000000000000.log"));
        logs.on_removed(&key, earlier);
        assert!(logs.corrupt.contains_key(&key));
        logs.on_removed(&key, topic_id);
        assert!(logs.corrupt.is_empty());
    }
}
