//! Checkpoints and marks are written one after the other, beside everything else; once the node is about to stop, those of
//! several logs beside each other. Of each only a log's latest counts: one that is overtaken while it waits is never written.
//!
//! A mark is a number: everything below was committed. It is written over the one before, once in a while, and not
//! synced: after the process has died it is there, after a power cut an older one is, or none.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io::{self, ErrorKind, IoSlice};
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::{Buf, Bytes};
use highwater_core::mutant;
use highwater_core::probe;
use highwater_core::recovery::{last_segment, log_start};
use highwater_core::{Lack, Offset, SegmentId, Time};
use tokio::sync::{Notify, oneshot};

use super::history::History;
use super::log_files::LogFiles;
use super::rollback::CommitPoint;
use super::{InUse, lack, replace, rollback, start_file, trimmed};
use crate::io::disk::{self, File, Open};
use crate::io::task;
use crate::runtime::Pool;
use crate::runtime::time::{mono, until};

/// The name of a log's checkpoint file.
pub(crate) const FILE: &str = "highwater.checkpoint";

/// The name of a log's mark.
pub(super) const MARK: &str = "highwater.committed";

/// How often the marks of logs are written (Kafka's `replica.high.watermark.checkpoint.interval.ms`, which is 5 s there).
const MARK_EVERY: Duration = Duration::from_secs(1);

/// Folders that are written to beside each other while somebody waits for the node to stop.
const PARALLEL: usize = 16;

/// The writer of checkpoints.
#[derive(Clone, Debug)]
pub(crate) struct Checkpoints {
    works: Pool,
    history: History,
    work: Arc<Mutex<Work>>,
    /// Told when there is something to write.
    wake: Arc<Notify>,
    /// Told when nothing is left.
    idle: Arc<Notify>,
    /// Told when one is written.
    written: Arc<Notify>,
}

/// A checkpoint that is to be written.
#[derive(Debug)]
pub(super) struct Waiting {
    pub(super) bytes: Bytes,
    /// Segments that do not occur in it any more: their files are removed once it is written.
    pub(super) gone: Vec<SegmentId>,
    /// The log's files must not be cut meanwhile.
    pub(super) in_use: InUse,
    /// Told once it is on stable storage, and dropped if it is not written.
    pub(super) waiters: Vec<oneshot::Sender<()>>,
}

impl Waiting {
    async fn write(&mut self, folder: &Path) -> io::Result<()> {
        trimmed::keep(&self.in_use.files).await;
        self.store(folder).await?;
        for waiter in self.waiters.drain(..) {
            _ = waiter.send(());
        }
        remove_segments(folder, &self.gone).await
    }

    async fn store(&self, folder: &Path) -> io::Result<()> {
        let file = folder.join(FILE);
        match replace(&file, &self.bytes).await {
            Err(error) if lack(&error) == Some(Lack::Room) && !self.gone.is_empty() => {
                // Room comes from the very files that are to go. A log without a checkpoint is read as a whole; one whose
                // checkpoint counts on files that are not there is refused.
                let start = log_start(self.bytes.clone()).ok_or(error)?;
                probe!(CheckpointOnFullDisk);
                start_file::replace_checkpoint(folder, start).await?;
                self.make_room(folder).await?;
                replace(&file, &self.bytes).await?;
                let starts = start_file::offsets(&disk::list(folder).await?);
                start_file::retain(folder, &starts, None).await
            }
            result => result,
        }
    }

    /// Removes the files of segments that are gone while no checkpoint says where the log goes on: if no file is left that does, the
    /// last of them is made to. What is in it is of other offsets, and recovery takes it for a torn tail.
    pub(super) async fn make_room(&self, folder: &Path) -> io::Result<()> {
        let next = last_segment(self.bytes.clone()).map(|next| folder.join(next.to_string()));
        if let Some(next) = next
            && let Some((last, older)) = self.gone.split_last()
        {
            remove_segments(folder, older).await?;
            // With that there may be room for records, whose file this is: it must be neither replaced nor emptied.
            let _naming = self.in_use.files.naming().await;
            if !disk::exists(&next).await? {
                // A later write of the tail would land in the next segment.
                match self.in_use.files.write_tail().await {
                    Err(error) if lack(&error).is_some() => {
                        self.in_use.files.tail.discard(*last).await
                    }
                    written => written?,
                }
                match reuse(&folder.join(last.to_string()), &next, folder).await {
                    // An earlier attempt came so far.
                    Err(error) if error.kind() == ErrorKind::NotFound => {}
                    done => done?,
                }
            }
        }
        remove_segments(folder, &self.gone).await
    }
}

/// Moves a file to a name that nothing has, and empties it.
async fn reuse(from: &Path, to: &Path, folder: &Path) -> io::Result<()> {
    let file = File::open(from, Open::Write).await?;
    disk::rename(from, to).await?;
    let emptied = match disk::sync_dir(folder).await {
        Ok(()) => file.set_len(0).await,
        failed => failed,
    };
    if emptied.is_err() {
        // Under its new name, the next attempt and the next append would take its bytes for records.
        disk::rename(to, from).await?;
    }
    emptied
}

/// The oldest first: what is left after a crash has no gap.
async fn remove_segments(folder: &Path, gone: &[SegmentId]) -> io::Result<()> {
    for segment in gone {
        for name in [
            segment.to_string(),
            segment.index_name(),
            super::offset_index::file_name(*segment),
        ] {
            match disk::remove_file(&folder.join(name)).await {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
    }
    Ok(())
}

#[derive(Debug, Default)]
struct Work {
    /// The latest checkpoint of each log's folder that is not on disk.
    waiting: BTreeMap<PathBuf, Waiting>,
    /// The directory whose checkpoint was taken last. The logs take turns, so that busy ones cannot starve the others.
    last: PathBuf,
    /// Segments that are gone from logs whose checkpoint failed, by folder: their files go with the next. Whose they are is noted, for
    /// a log that was cut, or that follows in the folder, may have others of these names.
    left: BTreeMap<PathBuf, (Arc<LogFiles>, Vec<SegmentId>)>,
    /// The logs that have an unwritten commit point, by their directories.
    marks: BTreeMap<OsString, InUse>,
    /// The directory that the present pass over `marks` has reached.
    last_marked: OsString,
    /// When marks may be written again.
    marks_due: Option<Time>,
    /// Marks wait for nothing any more.
    hurried: bool,
    /// The folders that are being written to.
    writing: BTreeSet<PathBuf>,
}

impl Work {
    /// Takes the next waiting checkpoint whose directory is not being written to.
    fn take_checkpoint(&mut self) -> Option<(PathBuf, Waiting)> {
        let later = self
            .waiting
            .range::<Path, _>((Bound::Excluded(&*self.last), Bound::Unbounded));
        let mut directories = later.chain(&self.waiting).map(|(directory, _)| directory);
        self.last = directories
            .find(|directory| !self.writing.contains(*directory))?
            .clone();
        self.waiting.remove_entry(&self.last)
    }

    /// Takes the next waiting commit point whose directory is not being written to. A pass takes each directory once, because commits can
    /// arrive faster than they are written.
    fn take_mark(&mut self, now: Time) -> Option<(PathBuf, (CommitPoint, InUse))> {
        let later = (self.marks)
            .range::<OsString, _>((Bound::Excluded(&self.last_marked), Bound::Unbounded));
        let mut directories = later.chain(&self.marks).map(|(directory, _)| directory);
        let directory = directories
            .find(|directory| !self.writing.contains(Path::new(directory)))?
            .clone();
        let in_use = self.marks.remove(&directory)?;
        let mark = (in_use.files.replace_commit_point(None)?, in_use);
        self.last_marked.clone_from(&directory);
        if self.marks.keys().next_back() < Some(&directory) {
            self.last_marked.clear();
            self.marks_due = Some(now.after(MARK_EVERY));
        }
        Some((directory.into(), mark))
    }

    /// A checkpoint failed: what is to go with it goes with the next, and first.
    fn leave(&mut self, folder: PathBuf, failed: Waiting) {
        if failed.gone.is_empty() {
            return;
        }
        let of = Arc::clone(&failed.in_use.files);
        match self.waiting.get_mut(&folder) {
            Some(next) if Arc::ptr_eq(&next.in_use.files, &of) => {
                next.gone.splice(0..0, failed.gone);
            }
            _ => {
                self.left.insert(folder, (of, failed.gone));
            }
        }
    }
}

/// What is to be written next.
enum Next {
    Checkpoint(PathBuf, Waiting),
    Mark(PathBuf, (CommitPoint, InUse)),
    /// Nothing before this instant.
    Nothing(Option<Time>),
}

impl Next {
    /// The folder that is written to.
    fn folder(&self) -> Option<&PathBuf> {
        match self {
            Self::Checkpoint(folder, _) | Self::Mark(folder, _) => Some(folder),
            Self::Nothing(_) => None,
        }
    }
}

impl Checkpoints {
    pub(super) fn start(works: Pool, history: History) -> Self {
        let this = Self {
            works,
            history,
            work: Arc::default(),
            wake: Arc::default(),
            idle: Arc::default(),
            written: Arc::default(),
        };
        this.works.spawn(this.clone().run());
        this
    }

    async fn run(self) {
        let mut done = None;
        loop {
            let next = self.next(done.take());
            done = next.folder().cloned();
            match next {
                // Without it a restart only reads more.
                Next::Checkpoint(folder, mut waiting) => {
                    if let Err(error) = waiting.write(&folder).await {
                        tracing::warn!(event = "checkpoint_failed", %error, "failed to write the log's checkpoint");
                        self.work().leave(folder, waiting);
                    }
                }
                // Without it a restart knows less of what may not be missing.
                Next::Mark(folder, (committed, in_use)) => {
                    if let Err(error) = write_checked(
                        &folder.join(MARK),
                        Open::Create,
                        &committed.offset.to_be_bytes(),
                    )
                    .await
                    {
                        tracing::warn!(event = "commit_point_write_failed", %error, "failed to write the high watermark to disk");
                    } else {
                        rollback::on_commit_point(&in_use.files, committed, &self.history).await;
                    }
                }
                Next::Nothing(due) => tokio::select! {
                    biased;
                    () = self.wake.notified() => {}
                    () = until(due) => {}
                },
            }
            // Writing a commit point never yields, and other work shares this thread.
            task::yield_now().await;
        }
    }

    /// What is to be written next, after what was done.
    fn next(&self, done: Option<PathBuf>) -> Next {
        let mut work = self.work();
        if let Some(done) = &done {
            work.writing.remove(done);
            self.written.notify_waiters();
        }
        let now = mono();
        let may_mark = work.hurried
            || work
                .marks_due
                .is_none_or(|due| due.as_micros() <= now.as_micros());
        let next = if let Some((folder, waiting)) = work.take_checkpoint() {
            Next::Checkpoint(folder, waiting)
        } else if may_mark && let Some((folder, mark)) = work.take_mark(now) {
            Next::Mark(folder, mark)
        } else {
            // A mark that is due waits for who writes to its folder, and is taken by them: no instant brings it.
            Next::Nothing(
                work.marks_due
                    .filter(|_| !may_mark && !work.marks.is_empty()),
            )
        };
        match next.folder() {
            Some(folder) => drop(work.writing.insert(folder.clone())),
            None if done.is_some() && work.writing.is_empty() => self.idle.notify_one(),
            None => {}
        }
        next
    }

    /// Writes a log's checkpoint, and then removes the files of segments that are gone from it.
    pub(super) fn write(&self, folder: &Path, mut waiting: Waiting) {
        let mut work = self.work();
        if let Some(overtaken) = work.waiting.remove(folder) {
            mutant!(OvertakenFilesStay => overtaken = Waiting { gone: Vec::new(), ..overtaken });
            waiting.waiters.extend(overtaken.waiters);
            waiting.gone.splice(0..0, overtaken.gone);
        }
        if let Some((of, left)) = work.left.remove(folder)
            && Arc::ptr_eq(&of, &waiting.in_use.files)
        {
            waiting.gone.splice(0..0, left);
        }
        work.waiting.insert(folder.to_path_buf(), waiting);
        self.wake.notify_one();
    }

    /// Writes the mark once in a while.
    pub(super) fn mark(&self, log: &Arc<LogFiles>, committed: CommitPoint) {
        if log.replace_commit_point(Some(committed)).is_some() {
            return;
        }
        let mut work = self.work();
        if work.marks.is_empty() {
            self.wake.notify_one();
        }
        work.marks.insert(log.directory.clone().into(), log.hold());
    }

    /// From now on marks are written at once: the node is about to stop.
    pub(crate) fn hurry(&self) {
        let mut work = self.work();
        if !work.hurried {
            work.hurried = true;
            self.wake.notify_one();
            for _ in 1..PARALLEL {
                self.works.spawn(self.clone().run());
            }
        }
    }

    /// Writes neither the checkpoint nor the mark of the log that is waiting. One that is being written is in use.
    pub(crate) fn forget(&self, folder: &Path) {
        let mut work = self.work();
        work.waiting.remove(folder);
        work.left.remove(folder);
        if let Some(in_use) = work.marks.remove(folder.as_os_str()) {
            in_use.files.replace_commit_point(None);
        }
    }

    /// Waits until none is being written to the folder.
    pub(super) async fn written(&self, folder: &Path) {
        loop {
            // Before the look, so that nothing is missed in between.
            let written = self.written.notified();
            let busy = self.work().writing.contains(folder);
            mutant!(LateCheckpoint => busy = false);
            if !busy {
                return;
            }
            written.await;
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        let work = self.work();
        work.writing.is_empty() && work.waiting.is_empty() && work.marks.is_empty()
    }

    /// Told when the last checkpoint is written.
    pub(crate) fn idle(&self) -> Arc<Notify> {
        self.idle.clone()
    }

    fn work(&self) -> MutexGuard<'_, Work> {
        self.work.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Overwrites a file with the CRC-32C of `bytes`, and those.
pub(super) async fn write_checked(path: &Path, how: Open, bytes: &[u8]) -> io::Result<File> {
    let crc = highwater_core::records::crc(bytes).to_be_bytes();
    let file = File::open(path, how).await?;
    let parts = [IoSlice::new(&crc), IoSlice::new(bytes)];
    file.write_at(0, &parts).await?;
    Ok(file)
}

/// The mark in a log's folder, if there is one. One that was torn is none.
pub(super) async fn read_mark(folder: &Path) -> io::Result<Option<Offset>> {
    Ok(read_checked(&folder.join(MARK))
        .await?
        .and_then(|mut bytes| bytes.try_get_i64().ok()))
}

/// Returns what [`write_checked`] has written, unless it is missing or corrupt.
pub(super) async fn read_checked(path: &Path) -> io::Result<Option<Bytes>> {
    let mut bytes = match disk::read_file(path).await {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let crc = bytes.try_get_u32().ok();
    Ok((crc == Some(highwater_core::records::crc(&bytes))).then_some(bytes))
}

/// Takes the mark back: what it vouches for is to be cut, once the folder is synced.
pub(super) async fn remove_mark(folder: &Path) -> io::Result<()> {
    disk::remove_file(&folder.join(MARK)).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pass_over_the_commit_points_ends_although_a_log_stays_busy() {
        crate::io::process::run(async {
            let (mut work, log) = (
                Work::default(),
                Arc::new(LogFiles::new(highwater_core::LogId(0), PathBuf::new())),
            );
            work.marks.insert("z-0".into(), log.hold());
            for (expected, has_ended) in [("a-0", false), ("z-0", true)] {
                work.marks.insert("a-0".into(), log.hold());
                log.replace_commit_point(Some(CommitPoint::default()));
                assert_eq!(work.take_mark(mono()).unwrap().0, Path::new(expected));
                assert_eq!(work.marks_due.is_some(), has_ended);
            }
        });
    }

    #[test]
    fn a_busy_log_does_not_starve_the_checkpoints_of_others() {
        crate::io::process::run(async {
            let mut work = Work::default();
            let queue = |work: &mut Work, name: &str| {
                let waiting = Waiting {
                    bytes: Bytes::new(),
                    gone: Vec::new(),
                    in_use: Arc::new(LogFiles::new(highwater_core::LogId(0), name.into())).hold(),
                    waiters: Vec::new(),
                };
                work.waiting.insert(name.into(), waiting);
            };
            queue(&mut work, "z-0");
            for expected in ["a-0", "z-0", "a-0", "a-0"] {
                queue(&mut work, "a-0");
                assert_eq!(work.take_checkpoint().unwrap().0, Path::new(expected));
            }
        });
    }
}
