//! What the logs of one data directory share: its free space, and the commit pipeline with its journal.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;

use highwater_core::LogId;

use super::commit::Commits;
use super::exhaustion::wait_until_writable;
use super::free_space::FreeSpace;
use super::{Completion, Options};
use crate::runtime::{Pool, Sender};

#[derive(Debug)]
pub(super) struct DataDirectory {
    path: PathBuf,
    pub(super) commits: Commits,
    pub(super) free_space: FreeSpace,
    /// The logs that wait for disk space or file descriptors.
    suspended: BTreeSet<LogId>,
    background: Pool,
    completions: Sender<Completion>,
}

impl DataDirectory {
    pub(super) fn new(
        options: &Options,
        background: &Pool,
        completions: &Sender<Completion>,
    ) -> Self {
        Self {
            path: options.data.clone(),
            commits: Commits::new(options.flush, completions.clone()),
            free_space: FreeSpace::new(&options.data),
            suspended: BTreeSet::new(),
            background: background.clone(),
            completions: completions.clone(),
        }
    }

    /// Starts a journal of up to `bytes`.
    pub(super) fn start_journal(&mut self, bytes: u64) {
        self.commits.start_journal(&self.path, bytes);
    }

    /// Records that a log lacks disk space or file descriptors. [`Completion::Writable`] follows once a test write succeeds.
    pub(super) fn suspend(&mut self, id: LogId, error: &io::Error) {
        // The logs share the cause, so only the first one logs it.
        if self.suspended.is_empty() {
            tracing::warn!(event = "write_resources_exhausted", %error, "out of disk space or file descriptors; rejecting writes; see docs/troubleshooting.md#disk-full");
            let (path, needed) = (self.path.clone(), self.free_space.needed_to_resume());
            let completions = self.completions.clone();
            self.background.spawn(async move {
                wait_until_writable(&path, needed).await;
                let _ = completions.send(Completion::Writable);
            });
        }
        self.suspended.insert(id);
    }

    pub(super) fn is_suspended(&self, id: LogId) -> bool {
        self.suspended.contains(&id)
    }

    /// Ends the suspension, and returns the logs that were suspended.
    pub(super) fn resume(&mut self) -> BTreeSet<LogId> {
        std::mem::take(&mut self.suspended)
    }
}
