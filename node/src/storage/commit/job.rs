//! The writes of one log that wait for a commit, and the job that commits them.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::mutant;
use highwater_core::{Gen, Offset, SegmentId};

use crate::io::clock;
use crate::io::disk::{self, File};
use crate::storage::journal::{self, Journal, PendingEntry};
use crate::storage::log_files::LogFiles;
use crate::storage::payload::Payload;
use crate::storage::sync_state::{Fsync, WrittenFiles};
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
    pub(in crate::storage) payload: Option<Payload>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lane {
    Journal,
    Direct,
}

/// Where a log is in the pipeline.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Status {
    #[default]
    Idle,
    Waiting(Lane),
    InFlight {
        /// Another commit is due once this one has ended.
        has_next: bool,
    },
}

/// The writes of a log since its last commit began.
#[derive(Debug, Default)]
pub(in crate::storage) struct Uncommitted {
    pub(super) status: Status,
    pub(in crate::storage) files: WrittenFiles,
    pub(super) bytes: u64,
    /// A replay creates no file, so the name of a new segment needs an fsync of the directory.
    has_new_segment: bool,
    /// Set if the journal can take all these writes.
    entry: Option<PendingEntry>,
    /// The end of the log's last write.
    pub(super) end: Option<(Offset, Gen)>,
}

impl Uncommitted {
    pub(super) fn add(&mut self, written: Written, log: &LogFiles, journal: Option<&Journal>) {
        // The file may have been created earlier, but its name is fsynced with its first batch.
        self.has_new_segment |= written.position == 0;
        let earlier = self.entry.take();
        if let (Some(journal), Some(bytes), false) =
            (journal, written.payload, self.has_new_segment)
        {
            self.entry = match earlier {
                Some(entry) => journal.extend(entry, bytes),
                None if self.bytes > 0 => None,
                None => journal.entry(log, (written.segment, written.position), bytes),
            };
        }
        self.files.add(written.segment, &written.file);
        self.bytes += written.bytes;
        self.end = Some(written.end);
    }

    pub(in crate::storage) fn unshare(&mut self) {
        self.entry.iter_mut().for_each(PendingEntry::unshare);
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
    /// Takes a log's uncommitted writes, if the log waits in `lane`.
    pub(super) fn take(log: &mut OpenLog, lane: Lane, has_journal: bool) -> Option<Self> {
        let uncommitted = &mut log.uncommitted;
        if uncommitted.status != Status::Waiting(lane) {
            return None;
        }
        uncommitted.status = Status::Idle;
        let end = uncommitted.end?;
        let next = Uncommitted {
            status: Status::InFlight { has_next: false },
            end: Some(end),
            ..Uncommitted::default()
        };
        let taken = std::mem::replace(uncommitted, next);
        let is_small = has_journal && taken.bytes <= journal::MAX_LOG_BYTES;
        Some(Self {
            in_use: log.files.hold(),
            written: taken.files,
            has_new_segment: taken.has_new_segment,
            entry: taken.entry.map(PendingEntry::dispatched),
            needs_id_file: is_small && !log.files.id_file.is_durable(),
            end,
            scheduled_at: clock::mono(),
            directory_id: log.directory_id,
        })
    }

    /// Prepares the job for [`Self::sync`]. Drops the journal's copy, which no budget counts any more.
    pub(super) fn into_direct(self) -> Self {
        for (segment, file) in self.written.iter() {
            self.files().unsynced.add(*segment, file);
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
    pub(super) async fn sync(&self, progress: &mut impl FnMut()) -> io::Result<()> {
        let files = self.files();
        // Without the file the log only stays slower, so a failure is no error.
        let has_new_id = self.needs_id_file && files.id_file.create().await.is_ok();
        progress();
        files.sync(Fsync::Blocking, progress).await?;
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
        if disk::exists(&files.directory).await? {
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
