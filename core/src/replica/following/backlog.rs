//! Measures how many fetched bytes may wait for the disk.
//!
//! A follower that fetched without a limit would make each fsync larger than the one before, until one exceeded `log.flush.timeout.ms`.
//! The limit is a window, as in TCP: the bytes that the disk has recently stored within a target time.

use alloc::collections::BTreeMap;

use crate::config::Config;
use crate::ids::{LogId, Offset};
use crate::log::Log;
use crate::mutant;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::Turn;

/// The window of [`Scope::Behind`] starts at one fetch of a partition, or at this size if that is larger, and never falls below.
const MIN_WINDOW: u64 = 1 << 20;

/// Bounds the memory, and the stall if a disk suddenly becomes slower.
const MAX_WINDOW: u64 = 32 << 20;

/// The window grows to at most this multiple of what was measured.
const GROWTH: u64 = 4;

/// The targets follow `log.flush.timeout.ms` only up to here, because producers wait behind the backlog.
const MAX_TIMEOUT_MS: u32 = 1_500;

/// Whose bytes a backlog counts.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Scope {
    /// All followers.
    All,
    /// Those that catch up. Their window is the smaller one, so they stop first.
    Behind,
}

/// The fetched bytes that are not stored yet.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Backlog {
    scope: Scope,
    /// Each log's bytes, and where they end. What it appends later may be outside the scope.
    by_log: BTreeMap<LogId, (u64, Offset)>,
    bytes: u64,
    /// The window, unless it is below the minimum.
    measured: u64,
    /// The shortest sample in microseconds, as an estimate of the disk's latency without a queue.
    fastest: Option<u64>,
    sample: Option<Sample>,
}

/// Times how long the disk takes for as many bytes as the backlog had at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Sample {
    began: u64,
    bytes: u64,
    stored: u64,
}

impl Backlog {
    pub(super) fn new(scope: Scope) -> Self {
        Self {
            scope,
            by_log: BTreeMap::new(),
            bytes: 0,
            measured: 0,
            fastest: None,
            sample: None,
        }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn window(&self, config: &Config) -> u64 {
        mutant!(FetchOutrunsDisk => return u64::MAX);
        let factor = match self.scope {
            Scope::All => 2,
            Scope::Behind => 1,
        };
        let min = u64::from(config.replica_fetch_max_bytes).clamp(1, MIN_WINDOW);
        self.measured.clamp(factor * min, factor * MAX_WINDOW)
    }

    /// Counts what a log has appended.
    pub(super) fn on_appended(&mut self, turn: &Turn<'_>, partition: &Partition) {
        self.recount(partition, partition.log().map_or(0, Log::end));
        // A smaller backlog could not raise the window, and is no risk.
        if self.sample.is_none() && self.bytes * GROWTH > self.window(turn.config) {
            self.sample = Some(Sample {
                began: turn.now.mono.as_micros(),
                bytes: self.bytes,
                stored: 0,
            });
        }
    }

    /// Counts what a log has stored.
    pub(super) fn on_stored(&mut self, turn: &Turn<'_>, partition: &Partition) {
        let Some(&(_, end)) = self.by_log.get(&partition.id) else {
            return;
        };
        let before = self.bytes;
        self.recount(partition, end);
        if let Some(sample) = &mut self.sample {
            sample.stored += before.saturating_sub(self.bytes);
        }
        let is_empty = self.bytes == 0;
        if let Some(sample) = self.sample.take_if(|it| it.stored >= it.bytes || is_empty) {
            let micros = turn.now.mono.as_micros().saturating_sub(sample.began);
            self.adjust(turn.config, sample.stored, micros.max(1));
        }
    }

    /// Sets the window after the disk has stored `bytes` in `micros`.
    fn adjust(&mut self, config: &Config, bytes: u64, micros: u64) {
        let fastest = self.fastest.map_or(micros, |fastest| fastest.min(micros));
        self.fastest = Some(fastest);
        let timeout = 1_000 * u64::from(config.log_flush_timeout_ms.min(MAX_TIMEOUT_MS));
        let queue = match self.scope {
            Scope::All => timeout / 3,
            Scope::Behind => (2 * fastest).clamp(timeout / 8, timeout / 4),
        };
        // A byte waits for the fsync in flight, and then for its own.
        let target = (2 * fastest + queue).min(2 * timeout / 3);
        let capacity = bytes.saturating_mul(target) / micros;
        self.measured = match micros > target {
            true => self.measured.min(capacity),
            false => self.measured.max(capacity.min(GROWTH * bytes)),
        };
    }

    fn recount(&mut self, partition: &Partition, end: Offset) {
        let (id, bytes) = (partition.id, unstored_bytes(partition, end));
        let before = match bytes {
            0 => self.by_log.remove(&id),
            _ => self.by_log.insert(id, (bytes, end)),
        };
        self.bytes = self.bytes + bytes - before.map_or(0, |(bytes, _)| bytes);
    }

    pub(super) fn remove(&mut self, log: LogId) {
        if let Some((bytes, _)) = self.by_log.remove(&log) {
            self.bytes -= bytes;
            self.sample = None;
        }
    }

    /// Removes the logs that will not store their bytes, because they were suspended or closed.
    pub(super) fn remove_stalled(&mut self, table: &ReplicaTable) {
        let stalled = self.by_log.iter().filter(|(log, (_, end))| {
            table.get(**log).map_or(0, |it| unstored_bytes(it, *end)) == 0
        });
        for log in alloc::vec::Vec::from_iter(stalled.map(|(log, _)| *log)) {
            self.remove(log);
        }
    }
}

fn unstored_bytes(partition: &Partition, end: Offset) -> u64 {
    let following = partition.following().filter(|_| !partition.is_suspended());
    following.map_or(0, |(_, log)| {
        (log.segments).bytes_between(partition.stored(), end.min(log.end()), u64::MAX)
    })
}
