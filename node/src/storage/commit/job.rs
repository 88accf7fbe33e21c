//! The writes of one log that wait for a commit, and the job that commits them.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::mutant;
use highwater_core::probe;
use highwater_core::{Gen, Offset, SegmentId};

use crate::io::disk::{self, File};
use crate::storage::journal::{self, Journal, PendingEntry};
use crate::storage::log_files::LogFiles;
use crate::storage::sync_state::{Fsync, OwnDescriptor, WrittenFiles};
use crate::storage::table::OpenLog;
use crate::storage::{InUse, lack};

/// Appends that have reached a segment or the log's tail.
#[derive(Debug)]
pub(in crate::storage) struct Written {
    pub(in crate::storage) segment: SegmentId,
    pub(in crate::storage) file: File,
    pub(in crate::storage) position: u64,
    pub(in crate::storage) bytes: u64,
    pub(in crate::storage) end: (Offset, Gen),
    /// The bytes, if they are few enough for the journal.
    pub(in crate::storage) copy: Option<Bytes>,
    /// It has a batch that is never worth writing twice.
    pub(in crate::storage) is_large: bool,
    /// Set if its fsync may run beside the log's others.
    pub(in crate::storage) descriptor: Option<OwnDescriptor>,
}

/// Where a log waits for its next commit. An entry of a queue counts only while its log's [`Status`] agrees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Queue {
    Journal,
    Direct,
    /// For the direct lane, although a commit of the log is in flight there. The other logs go first.
    Overlap,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Status {
    /// No commit is due.
    #[default]
    Idle,
    Waiting(Queue),
    /// A commit is due, but must wait for those in the direct lane.
    Blocked,
}

/// The writes of a log since its last commit began.
#[derive(Debug, Default)]
pub(in crate::storage) struct Uncommitted {
    pub(super) status: Status,
    pub(in crate::storage) files: WrittenFiles,
    pub(super) bytes: u64,
    pub(super) is_large: bool,
    /// A replay creates no file, so the name of a new segment needs an fsync of the directory.
    has_new_segment: bool,
    /// The last write was small enough for the journal.
    suits_journal: bool,
    /// Set if the journal can take all these writes.
    pub(super) entry: Option<PendingEntry>,
    /// Set if it was opened before the first of these writes, and all are in its segment.
    pub(super) descriptor: Option<OwnDescriptor>,
    /// The end of the log's last write.
    pub(super) end: Option<(Offset, Gen)>,
}

impl Uncommitted {
    pub(super) fn add(&mut self, written: Written, log: &LogFiles, journal: Option<&Journal>) {
        // The file may have been created earlier, but its name is fsynced with its first batch.
        self.has_new_segment |= written.position == 0;
        if self.has_new_segment {
            self.descriptor = None;
        } else if self.bytes == 0 {
            self.descriptor = written.descriptor;
        }
        self.suits_journal = written.copy.is_some();
        let earlier = self.entry.take();
        if let (Some(journal), Some(bytes), false) = (journal, written.copy, self.has_new_segment) {
            self.entry = match earlier {
                Some(entry) => journal.extend(entry, bytes),
                None if self.bytes > 0 => None,
                None => journal.entry(log, (written.segment, written.position), bytes),
            };
        }
        self.files.add(written.segment, &written.file);
        self.bytes += written.bytes;
        self.is_large |= written.is_large || self.bytes > journal::MAX_LOG_BYTES;
        self.end = Some(written.end);
    }

    pub(super) fn can_use_journal(&self, log: &LogFiles) -> bool {
        self.entry.is_some() && log.id_file.is_durable()
    }
}

/// The writes of one log that one commit makes durable.
#[derive(Debug)]
pub(in crate::storage) struct Job {
    /// Held until the result is sent, so that it cannot arrive after a truncation.
    in_use: InUse,
    written: WrittenFiles,
    pub(super) bytes: u64,
    /// Set if the job runs beside an earlier one of its log.
    descriptor: Option<OwnDescriptor>,
    has_new_segment: bool,
    /// Set in the journal's lane.
    pub(in crate::storage) entry: Option<PendingEntry>,
    /// The log could have used the journal, if it had its id file.
    pub(super) needs_id_file: bool,
    pub(super) end: (Offset, Gen),
    pub(super) scheduled_at: Duration,
    directory_id: Option<(u64, u64)>,
}

impl Job {
    /// Takes a log's uncommitted writes, if the log waits in `queue`.
    pub(super) fn take(log: &mut OpenLog, queue: Queue, scheduled_at: Duration) -> Option<Self> {
        let uncommitted = &mut log.uncommitted;
        if uncommitted.status != Status::Waiting(queue) {
            return None;
        }
        uncommitted.status = Status::Idle;
        let end = uncommitted.end?;
        let next = Uncommitted {
            end: Some(end),
            ..Uncommitted::default()
        };
        let taken = std::mem::replace(uncommitted, next);
        log.in_flight.begin(end, queue != Queue::Journal);
        Some(Self {
            in_use: log.files.hold(),
            written: taken.files,
            bytes: taken.bytes,
            descriptor: taken.descriptor.filter(|_| queue == Queue::Overlap),
            has_new_segment: taken.has_new_segment,
            entry: taken.entry.map(PendingEntry::dispatched),
            needs_id_file: taken.suits_journal
                && !taken.is_large
                && !log.files.id_file.is_durable(),
            end,
            scheduled_at,
            directory_id: log.directory_id,
        })
    }

    /// Prepares the job for [`Self::sync`]. Drops the journal's copy, which no budget counts any more.
    pub(super) fn into_direct(self) -> Self {
        if self.descriptor.is_none() {
            for (segment, file) in self.written.iter() {
                self.files().unsynced.add(*segment, file);
            }
        }
        Self {
            entry: None,
            ..self
        }
    }

    pub(in crate::storage) fn files(&self) -> &Arc<LogFiles> {
        &self.in_use.files
    }

    /// Returns the only segment of a job in the journal's lane.
    pub(in crate::storage) fn journaled_file(&self) -> (SegmentId, &File) {
        let (segment, file) = self.written.iter().next().expect("an entry has a write");
        (*segment, file)
    }

    /// Fsyncs the segments, then the directory that names them. Calls `progress` between the steps.
    pub(super) async fn sync(&self, how: Fsync, progress: &mut impl FnMut()) -> io::Result<()> {
        let files = self.files();
        // Without the file the log only stays slower, so a failure is no error.
        let has_new_id = self.needs_id_file && files.id_file.create().await.is_ok();
        progress();
        if let Some(descriptor) = &self.descriptor {
            probe!(SegmentFsyncsOverlap);
            files.write_tail().await?;
            files.unsynced.sync_beside(descriptor, how).await?;
        } else {
            files.sync(how, progress).await?;
        }
        if self.has_displaced_file()? {
            return self.missing("a segment file was deleted, moved or replaced in");
        }
        for (segment, _) in self
            .written
            .iter()
            .filter(|it| self.has_new_segment && it.0.base > 0)
        {
            crate::storage::rolling::unmark(&files.directory, segment.base).await?;
        }
        let has_new_file = has_new_id || self.has_new_segment;
        mutant!(L06NoDirectorySync => has_new_file = has_new_id);
        if has_new_file {
            return match disk::sync_dir(&files.directory).await {
                Ok(()) if has_new_id => {
                    files.id_file.on_directory_synced();
                    Ok(())
                }
                Err(error) if !self.has_new_segment && lack(&error).is_some() => Ok(()),
                // EMFILE suspends the log. Its bytes are in place, and reopening it fsyncs both.
                synced => synced,
            };
        }
        // A segment that is in its place proves that the directory is.
        if self.written.iter().next().is_some() || disk::exists(&files.directory).await? {
            return Ok(());
        }
        // The files were moved to where no start finds them.
        self.missing("the log directory is missing:")
    }

    /// Returns true if a replay would find the files that this job's journal entry needs.
    pub(in crate::storage) async fn is_replayable(&self) -> bool {
        matches!(self.has_displaced_file(), Ok(false))
            && matches!(disk::exists(&self.files().id_file.path).await, Ok(true))
    }

    /// An operator may have deleted a segment or replaced it with a copy, and the next start would then lack its new records. Retention
    /// deletes only durable records.
    fn has_displaced_file(&self) -> io::Result<bool> {
        for (_, file) in self.written.iter() {
            let is_displaced = !file.is_at(file.path())?;
            mutant!(SyncOfWhatIsGone => is_displaced = false);
            if is_displaced {
                return Ok(true);
            }
        }
        let ids = (self.directory_id)
            .and_then(|id| Some((id, disk::directory_id(&self.files().directory)?)));
        Ok(ids.is_some_and(|(recovered, present)| recovered != present))
    }

    fn missing(&self, what: &str) -> io::Result<()> {
        let text = format!("{what} {}", self.files().directory.display());
        Err(io::Error::new(io::ErrorKind::NotFound, text))
    }
}
