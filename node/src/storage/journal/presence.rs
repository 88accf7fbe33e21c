//! Checks that a replay would find the files of a commit's logs, at a cost that does not grow with their number.
//!
//! A log's files are checked when its directory begins to be watched. That result holds until the kernel reports a change in the directory.
//! A log that cannot be watched is checked at every commit. If the whole data directory is replaced, so is the journal's own file.

use std::collections::BTreeMap;

use highwater_core::SegmentId;

use super::JournalId;
use crate::io::buggify;
use crate::io::disk::Watcher;
use crate::storage::commit::Job;

/// The default watches nothing.
#[derive(Debug, Default)]
pub(super) struct Presence {
    watcher: Option<Watcher>,
    logs: BTreeMap<JournalId, Checked>,
    by_directory: BTreeMap<u64, JournalId>,
}

#[derive(Debug)]
struct Checked {
    segment: SegmentId,
    /// The segment and the id file were in place, and a change would be reported.
    is_watched: bool,
}

impl Presence {
    pub(super) fn new() -> Self {
        Self {
            watcher: Watcher::open(),
            ..Self::default()
        }
    }

    /// Begins to watch the files of a job, unless that was already tried.
    pub(super) async fn watch(&mut self, job: &Job) {
        let (id, (segment, file)) = (job.files().id_file.id, job.journaled_file());
        if self.logs.get(&id).is_some_and(|it| it.segment == segment) {
            return;
        }
        let watcher = self.watcher.as_mut().filter(|_| !buggify("watch-refused"));
        let directory = watcher.and_then(|watcher| watcher.watch(file));
        // A truncated log keeps its directory, and gets a new id.
        if let Some(former) = directory.and_then(|it| self.by_directory.insert(it, id)) {
            self.logs.remove(&former);
        }
        let is_watched = directory.is_some() && job.is_replayable().await;
        self.logs.insert(
            id,
            Checked {
                segment,
                is_watched,
            },
        );
    }

    /// Forgets the checks of the directories that have changed.
    pub(super) fn refresh(&mut self) {
        let Some(changed) = self.watcher.as_mut().and_then(Watcher::changes) else {
            return self.logs.clear();
        };
        for id in changed.iter().filter_map(|it| self.by_directory.get(it)) {
            self.logs.remove(id);
        }
    }

    /// Returns true if a replay would find a job's files. [`Self::watch`] and then [`Self::refresh`] must have been called.
    pub(super) async fn is_replayable(&self, job: &Job) -> bool {
        let checked = self.logs.get(&job.files().id_file.id);
        checked.is_some_and(|it| it.is_watched) || job.is_replayable().await
    }
}
