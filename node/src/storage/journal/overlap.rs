//! Overlaps the fsyncs of the journal's commits on a slow disk, so that a request waits for its own and not for the one in flight too.
//!
//! The fsyncs may end in any order. The commits end in the order of their frames, because a replay stops at the first bad one.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use highwater_core::mutant;
use tokio::sync::oneshot;

use crate::io::disk::File;
use crate::io::{clock, task};
use crate::storage::commit::{FsyncTime, INTERVAL, Job, Progress};
use crate::storage::sync_state::{Fsync, sync_file};

/// This many commits may begin in the time of one fsync, so a request waits for at most 1.25 fsyncs. More would share fewer.
const COMMITS_PER_FSYNC: u32 = 4;

/// With fewer commits in flight, the next one does not wait for its share of that time. A transaction writes to two logs at nearly the same time.
const UNPACED: usize = 2;

/// Each has a thread and a file descriptor.
const MAX_IN_FLIGHT: usize = 6;

/// The jobs of one frame.
#[derive(Debug)]
pub(super) struct Commit {
    /// There is at least one.
    pub(super) jobs: Vec<Job>,
    pub(super) progress: Progress,
    pub(super) began: Duration,
}

/// The result of an fsync, and how long it took.
type Synced = (io::Result<()>, Duration);

#[derive(Debug, Default)]
pub(super) struct Overlap {
    in_flight: VecDeque<(Commit, oneshot::Receiver<Synced>)>,
    fsync_time: FsyncTime,
    /// The start of the last commit, until the pipeline is told that it may begin another.
    last_began: Option<Duration>,
}

impl Overlap {
    pub(super) fn is_empty(&self) -> bool {
        self.in_flight.is_empty()
    }

    /// Returns true if the next commit is to use [`Self::begin`].
    pub(super) fn is_wanted(&self) -> bool {
        self.fsync_time.is_slow() || !self.is_empty()
    }

    /// Fsyncs on the calling thread. No commit may be in flight.
    pub(super) async fn sync_alone(&mut self, file: &File) -> io::Result<()> {
        let synced = sync(file.clone(), Fsync::Blocking).await;
        self.note(synced)
    }

    /// Begins the fsync of a commit, through a descriptor that no other uses.
    pub(super) fn begin(&mut self, commit: Commit, file: File) {
        let (result, synced) = oneshot::channel();
        task::spawn(async move { _ = result.send(sync(file, Fsync::Pooled).await) });
        self.last_began = Some(commit.began);
        self.in_flight.push_back((commit, synced));
    }

    /// Waits for the fsync of the oldest commit, if there is one. It is cancel safe.
    pub(super) async fn next(&mut self) -> Option<(Commit, io::Result<()>)> {
        let synced = (&mut self.in_flight.front_mut()?.1).await;
        let synced = synced.unwrap_or_else(|gone| (Err(io::Error::other(gone)), Duration::ZERO));
        Some((self.in_flight.pop_front()?.0, self.note(synced)))
    }

    fn note(&mut self, (result, took): Synced) -> io::Result<()> {
        self.fsync_time.note(took);
        result
    }

    /// Returns the time at which [`Self::take_slot`] returns true, unless a commit must end first.
    pub(super) fn slot_at(&self) -> Option<Duration> {
        let pause = match self.in_flight.len() {
            0 => Duration::ZERO,
            1..UNPACED => INTERVAL,
            UNPACED..MAX_IN_FLIGHT => INTERVAL.max(self.fsync_time.get() / COMMITS_PER_FSYNC),
            _ => return None,
        };
        Some(self.last_began? + pause)
    }

    /// Returns true, once for each [`Self::begin`], when the next commit may begin.
    pub(super) fn take_slot(&mut self) -> bool {
        let is_free = self.slot_at().is_some_and(|at| at <= clock::mono());
        self.last_began.take_if(|_| is_free).is_some()
    }
}

async fn sync(file: File, how: Fsync) -> Synced {
    mutant!(JournalNotSynced => return (Ok(()), Duration::ZERO));
    let began = clock::mono();
    (sync_file(file, how).await, clock::mono() - began)
}
