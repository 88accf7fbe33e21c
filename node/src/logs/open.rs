//! Opening a log's folder: what is in it, and is all of it on stable storage. A log that is cut is opened anew.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use highwater_core::log::{Segment, Transactions};
use highwater_core::mutant::{self, Mutant};
use highwater_core::recovery::{Recovered, Recovery, SegmentFile, Step, beginning_at};
use highwater_core::wire::Uuid;
use highwater_core::{Cut, Fault, LogId, Offset, SegmentId, TXN_INDEX};
use tokio::sync::{OnceCell, Semaphore, mpsc};

use super::backlog::{Backlog, Opening};
use super::beside::beside;
use super::checkpoint::{Checkpoints, FILE as CHECKPOINT, read_mark, remove_mark};
use super::flush::Progress;
use super::folders::{
    Turn, Turns, claim, is_claimed, is_unused, remove_damaged, set_aside, set_stray_aside,
    take_away,
};
use super::journal::{JournalId, Unreplayed};
use super::lack::{PATIENCE, lack, with_descriptors};
use super::works::Works;
use super::{Uses, compact, replace, start_file};
use crate::io::disk::{self, File, Open};
use crate::io::{clock, entropy, task};
use crate::shell::Event;
use crate::workers::Pool;

/// Folders that are opened beside each other, and folders that are removed.
const PARALLEL: usize = 16;

/// A folder that is ready.
#[derive(Debug)]
pub(crate) struct OpenedFolder {
    pub(crate) folder: PathBuf,
    pub(crate) recovered: Recovered,
}

/// Opens and removes folders, beside everything else.
#[derive(Debug)]
pub(crate) struct Opener {
    data: PathBuf,
    pub(super) works: Works,
    /// Open the logs of a start that has many, because each read of an uncached directory blocks its thread.
    pub(super) startup_threads: Pool,
    turns: Turns,
    pub(super) backlog: Backlog,
    /// Set once the names of the directories that the start has found are durable.
    found_synced: Arc<OnceCell<()>>,
    openings: Arc<Semaphore>,
    removals: Arc<Semaphore>,
    pub(super) shell: mpsc::UnboundedSender<Event>,
    /// Reports each log that has opened, because others wait for their turn meanwhile.
    pub(super) progress: Progress,
    pub(super) unreplayed: Unreplayed,
    /// Bytes that recovery reads or writes at a time.
    piece: u32,
    /// Logs that are being opened. Dropping the guard ends the retries.
    wanted: BTreeMap<LogId, Arc<()>>,
    /// Logs to be compacted, each with its turn at its folder and the bytes that its keys may take.
    compactions: mpsc::UnboundedSender<(LogId, Turn, compact::Work, usize)>,
}

impl Opener {
    pub(super) fn new(
        data: &Path,
        piece: u32,
        works: Works,
        shell: mpsc::UnboundedSender<Event>,
    ) -> Self {
        let (compactions, mut asked) = mpsc::unbounded_channel::<(_, Turn, compact::Work, _)>();
        let told = shell.clone();
        // One thread for all, from the start: later there may be no descriptors for another.
        task::spawn_pinned("compaction", move || async move {
            while let Some((id, mut turn, mut work, key_bytes)) = asked.recv().await {
                turn.come().await;
                work.run(id, key_bytes, &told).await;
            }
        });
        Self {
            compactions,
            data: data.to_path_buf(),
            works,
            startup_threads: Pool::default(),
            turns: Turns::default(),
            backlog: Backlog::default(),
            found_synced: Arc::default(),
            openings: Arc::new(Semaphore::new(PARALLEL)),
            removals: Arc::new(Semaphore::new(PARALLEL)),
            progress: Progress::new(shell.clone()),
            shell,
            unreplayed: Unreplayed::default(),
            piece: piece.max(1),
            wanted: BTreeMap::new(),
        }
    }

    /// The next turn at a log's folder.
    pub(super) fn turn(&self, folder: &Path) -> Turn {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        self.turns.next(&name)
    }

    /// Where the folder of this name is.
    pub(super) fn path(&self, folder: &str) -> PathBuf {
        self.data.join(folder)
    }

    pub(crate) fn is_wanted(&self, id: LogId) -> bool {
        self.wanted.contains_key(&id)
    }

    fn want(&mut self, id: LogId) -> Weak<()> {
        Arc::downgrade(self.wanted.entry(id).insert_entry(Arc::default()).get())
    }

    pub(super) fn on_opened(&mut self, id: LogId) {
        self.wanted.remove(&id);
    }

    /// Opens a log once it has a slot.
    pub(super) fn open(&mut self, id: LogId, opening: Opening) {
        self.backlog.push(id, opening);
        self.fill_slots();
    }

    /// Takes a log out of the backlog, so that another one can be opened.
    pub(super) fn free_slot(&mut self, id: LogId) {
        self.backlog.remove(id);
        self.fill_slots();
    }

    fn fill_slots(&mut self) {
        while let Some((id, opening)) = self.backlog.pop() {
            self.open_now(id, opening);
        }
    }

    fn open_now(&mut self, id: LogId, opening: Opening) {
        let Opening {
            directory,
            topic_id,
            mut was_found,
        } = opening;
        let still_wanted = self.want(id);
        let (data, openings) = (self.data.clone(), self.openings.clone());
        let (shell, mut turn) = (self.shell.clone(), self.turns.next(&directory));
        let (piece, unreplayed) = (self.piece, self.unreplayed.clone());
        let found_synced = Arc::clone(&self.found_synced);
        let threads = self.startup_threads.clone();
        let open = async move {
            // A retry may outlast the start, and the threads end with their last handle.
            let _threads = threads;
            turn.come().await;
            let attempt = async |was_found: bool| {
                let path = data.join(&directory);
                unreplayed.retry(&path).await?;
                if was_found && is_claimed(&data, &directory, topic_id).await? {
                    // One fsync serves all these logs.
                    found_synced
                        .get_or_try_init(|| disk::sync_dir(&data))
                        .await?;
                    if is_unused(&path).await? {
                        let (folder, recovered) = (path, Recovered::empty());
                        return Ok(Ok(OpenedFolder { folder, recovered }));
                    }
                    return recover(path, None, piece, || ()).await;
                }
                open(&data, &directory, topic_id, piece).await
            };
            // A failed attempt may have replaced the directory that was found.
            let work = || attempt(std::mem::take(&mut was_found));
            let opened = patiently(&openings, &still_wanted, id, &shell, work).await;
            let _ = shell.send(Event::Opened(id, or_fault(opened, &directory)));
        };
        if self.startup_threads.is_empty() {
            self.works.spawn(open);
        } else {
            self.startup_threads.spawn(open);
        }
    }

    /// Sets a folder aside that is damaged, or overruled, and opens an empty one in its place, once nobody uses the former log: what is
    /// told of that must not be taken for the next one's.
    pub(super) fn refill(
        &mut self,
        id: LogId,
        folder: String,
        (topic_id, overruled): (Uuid, bool),
        (uses, checkpoints): (Uses, Checkpoints),
    ) {
        let still_wanted = self.want(id);
        let (data, openings) = (self.data.clone(), self.openings.clone());
        let (shell, mut turn) = (self.shell.clone(), self.turns.next(&folder));
        let piece = self.piece;
        self.works.spawn(async move {
            turn.come().await;
            uses.ended().await;
            // The journal is not replayed into a quarantined directory. After a failure there is nothing more to save.
            let _ = uses.segments.sync(|| ()).await;
            checkpoints.written(&data.join(&folder)).await;
            let work = || set_aside(&data, &folder, topic_id, overruled);
            let opened = match patiently(&openings, &still_wanted, id, &shell, work).await {
                Ok(()) => {
                    let work = || open(&data, &folder, topic_id, piece);
                    patiently(&openings, &still_wanted, id, &shell, work).await
                }
                Err(error) => Err(error),
            };
            let _ = shell.send(Event::Opened(id, or_fault(opened, &folder)));
        });
    }

    /// Cuts a log, and opens it again. A log that is emptied starts with `checkpoint`, if there is one.
    pub(super) fn cut(
        &mut self,
        id: LogId,
        folder: PathBuf,
        uses: Uses,
        to: Cut,
        checkpoint: Option<Bytes>,
    ) {
        let (openings, shell) = (self.openings.clone(), self.shell.clone());
        let wanted = self.want(id);
        let mut turn = self.turn(&folder);
        let piece = self.piece;
        self.works.spawn(async move {
            turn.come().await;
            uses.ended().await;
            let shown = folder.display().to_string();
            let work = || async {
                let mut steps = Progress::new(shell.clone());
                let mut on_fsync = || steps.on_step(id);
                // Recovery invalidates the log's journal entries, and relies on the segments up to the checkpoint.
                if !mutant::is(Mutant::TruncationSkipsSegmentSync) {
                    uses.segments.sync(&mut on_fsync).await?;
                }
                match to {
                    Cut::To(to) => recover(folder.clone(), Some(to), piece, on_fsync).await,
                    Cut::Anew(start) => {
                        begin_anew(
                            folder.clone(),
                            checkpoint.clone().unwrap_or_else(|| beginning_at(start)),
                        )
                        .await
                    }
                }
            };
            let opened = patiently(&openings, &wanted, id, &shell, work).await;
            let _ = shell.send(Event::Opened(id, or_fault(opened, &shown)));
        });
    }

    /// Compacts a log. Whatever else is to be done to its folder waits, and has it given up.
    pub(super) fn compact(&self, id: LogId, work: compact::Work, key_bytes: usize) {
        let turn = self.turn(&work.folder);
        let _ = self.compactions.send((id, turn, work, key_bytes));
    }

    /// Bytes at a time of work that nobody waits for. The allocator keeps what a thread has once let go of, so that larger ones would stay for good.
    pub(super) fn slow_piece(&self) -> usize {
        self.piece.min(128 << 10) as usize
    }

    /// Sets logs aside that no topic has, of the folders of these names.
    pub(super) fn set_strays_aside(&self, folders: BTreeSet<String>) {
        let data = self.data.clone();
        let turn = |folder: String| (self.turns.next(&folder), folder);
        let strays: Vec<(Turn, String)> = folders.into_iter().map(turn).collect();
        self.works.spawn(async move {
            for (mut turn, folder) in strays {
                turn.come().await;
                if let Err(error) = set_stray_aside(&data, &folder).await {
                    tracing::warn!(event = "stray_quarantine_failed", folder, %error, "failed to quarantine the directory of a deleted topic");
                }
            }
        });
    }

    /// Takes a log out of use for good, and removes its folder. A checkpoint that is being written ends first: it is
    /// written by path, and would land in a successor's folder.
    pub(super) fn remove(
        &mut self,
        id: LogId,
        folder: String,
        topic_id: Uuid,
        checkpoints: Checkpoints,
    ) {
        self.wanted.remove(&id);
        self.free_slot(id);
        let (data, removals) = (self.data.clone(), self.removals.clone());
        let mut turn = self.turns.next(&folder);
        self.works.spawn(async move {
            turn.come().await;
            let _removal = removals.acquire().await;
            checkpoints.written(&data.join(&folder)).await;
            let gone = with_descriptors(|| take_away(&data, &folder, topic_id)).await;
            let damaged = with_descriptors(|| remove_damaged(&data, &folder, topic_id)).await;
            drop(turn);
            let removed = match gone {
                Ok(Some(gone)) => with_descriptors(|| disk::remove_dir_all(&gone)).await,
                Ok(None) => Ok(()),
                Err(error) => Err(error),
            };
            if let Err(error) = removed.and(damaged) {
                tracing::warn!(event = "directory_removal_failed", folder, %error, "failed to remove the directory of a deleted topic");
            }
        });
    }
}

/// Damage of which nobody can say where it is.
const DAMAGED: Fault = Fault::Damaged {
    segment: 0,
    position: 0,
};

type Opened = Result<OpenedFolder, Fault>;

/// Opens a log's folder, or makes way for it, again and again while that lacks something that may come back, and the log is wanted. Others may
/// open theirs meanwhile.
async fn patiently<T, W>(
    openings: &Semaphore,
    wanted: &Weak<()>,
    id: LogId,
    shell: &mpsc::UnboundedSender<Event>,
    mut work: impl FnMut() -> W,
) -> io::Result<T>
where
    W: Future<Output = io::Result<T>>,
{
    loop {
        let opening = openings.acquire().await;
        // Boxed, so that the logs that wait for their turn take little memory.
        let opened = Box::pin(work()).await;
        drop(opening);
        match opened {
            Err(error) if lack(&error).is_some() && wanted.strong_count() > 0 => {
                let _ = shell.send(Event::NotOpened(id, error));
            }
            opened => return opened,
        }
        clock::sleep(PATIENCE).await;
    }
}

fn or_fault(opened: io::Result<Opened>, folder: &str) -> Opened {
    opened.unwrap_or_else(|error| {
        tracing::error!(event = "log_open_failed", folder, %error, "failed to open a log; replica is offline; see docs/operations.md#failed-log");
        Err(Fault::Io)
    })
}

async fn open(data: &Path, name: &str, topic_id: Uuid, piece: u32) -> io::Result<Opened> {
    if !claim(data, name, topic_id).await? {
        return Ok(Err(DAMAGED));
    }
    recover(data.join(name), None, piece, || ()).await
}

/// Brings a log's files to the state that can be relied on, or to the last batch boundary at or below `cut`. Calls `on_fsync` between
/// the steps that wait for the disk.
async fn recover(
    folder: PathBuf,
    cut: Option<Offset>,
    piece: u32,
    mut on_fsync: impl FnMut(),
) -> io::Result<Opened> {
    let entries = disk::list(&folder).await?;
    let (files, starts) = (segments_among(&entries), start_file::offsets(&entries));
    let checkpoint = match disk::read_file(&folder.join(CHECKPOINT)).await {
        Ok(bytes) => Some(bytes),
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        Err(error) => return Err(error),
    };
    let start = starts.last().copied().filter(|_| checkpoint.is_none());
    let mark = read_mark(&folder).await?;
    let recovery = match cut {
        Some(cut) => Recovery::cut(files.clone(), checkpoint, cut),
        None => Recovery::new(files.clone(), checkpoint),
    };
    let mut recovery = recovery.noted(mark.max(start)).in_pieces(piece);
    let from = recovery.vouched_to();
    let mut recovered = loop {
        match recovery.step() {
            Step::Read {
                segment,
                position,
                len,
            } => {
                let file = File::open(&folder.join(segment.to_string()), Open::Read).await?;
                recovery.feed(&file.read_at(position, len).await?);
                // Files are read on the calling thread, which others need as well.
                task::yield_now().await;
            }
            Step::Refused(fault) => return Ok(Err(fault)),
            Step::Done(recovered) => break recovered,
        }
    };
    // Before the files: a crash in between must leave a checkpoint that is true of them.
    if let Some(checkpoint) = recovery.replaced_checkpoint() {
        replace(&folder.join(CHECKPOINT), &checkpoint).await?;
        on_fsync();
    }
    if let Some(start) = start {
        recovered.advance_start(start);
    }
    // A truncation may have lowered the offset.
    start_file::retain(&folder, &starts, start.map(|_| recovered.start)).await?;
    let end = match cut {
        Some(cut) if mutant::is(Mutant::MarkOutlivesItsBatch) => cut,
        _ => recovered.segments.end(),
    };
    if mark.is_some_and(|mark| mark > end) {
        remove_mark(&folder).await?;
    }
    if cut.is_some() {
        // Also if there was nothing to replace or remove: an attempt before may have done that, and got no further.
        disk::sync_dir(&folder).await?;
        on_fsync();
    }
    let files = match cut {
        Some(_) => files,
        None => keep_segments_behind_gap(&folder, files, &recovered).await?,
    };
    settle(&folder, &files, &recovered, from, piece).await?;
    Ok(Ok(OpenedFolder { folder, recovered }))
}

/// Renames the segments that follow a gap between two segments, so that [`settle`] does not delete them. Returns the other files.
///
/// A power loss leaves such a gap if the end of one segment was lost and the next one reached the disk, so the log must open.
/// But segments that Kafka compacted look the same, and those may be a user's only copy.
async fn keep_segments_behind_gap(
    folder: &Path,
    files: Vec<SegmentFile>,
    recovered: &Recovered,
) -> io::Result<Vec<SegmentFile>> {
    let active = recovered.segments.active();
    let is_torn = files
        .iter()
        .any(|file| file.id == active.id() && file.len > active.size);
    let (behind_gap, others): (Vec<_>, Vec<_>) = files
        .into_iter()
        .partition(|file| !is_torn && file.len > 0 && file.id.base > active.end);
    for file in behind_gap {
        let kept = folder.join(format!("gap.{}.{}", Uuid(entropy::bytes16()), file.id));
        disk::rename(&folder.join(file.id.to_string()), &kept).await?;
        tracing::warn!(
            event = "segment_behind_gap",
            file = %kept.display(),
            end = active.end,
            "segment follows a gap in the offsets, and was renamed; if a power loss caused the gap, delete the file"
        );
    }
    Ok(others)
}

/// Empties a log. It begins where `checkpoint` does, where no record of it has been.
async fn begin_anew(folder: PathBuf, checkpoint: Bytes) -> io::Result<Opened> {
    let entries = disk::list(&folder).await?;
    // It counts on no file: from now on none of them is looked at.
    replace(&folder.join(CHECKPOINT), &checkpoint).await?;
    start_file::retain(&folder, &start_file::offsets(&entries), None).await?;
    for file in segments_among(&entries) {
        disk::remove_file(&folder.join(file.id.to_string())).await?;
    }
    remove_strays(&folder, &Transactions::default()).await?;
    disk::sync_dir(&folder).await?;
    let recovered = Recovered::from_checkpoint(checkpoint).expect("it describes an empty log");
    Ok(Ok(OpenedFolder { folder, recovered }))
}

pub(super) async fn segment_files(folder: &Path) -> io::Result<Vec<SegmentFile>> {
    Ok(segments_among(&disk::list(folder).await?))
}

fn segments_among(entries: &[disk::Entry]) -> Vec<SegmentFile> {
    let indexes = entries
        .iter()
        .filter(|entry| entry.name.ends_with(TXN_INDEX));
    let indexes: BTreeMap<&str, u64> = indexes.map(|entry| (&*entry.name, entry.len)).collect();
    let segment = |entry: &disk::Entry| {
        let id = SegmentId::from_file_name(&entry.name)?;
        let index = indexes.get(&*id.index_name());
        Some(SegmentFile {
            index_len: index.copied().unwrap_or(0),
            ..SegmentFile::new(id, entry.len)
        })
    };
    entries.iter().filter_map(segment).collect()
}

/// Removes what a crash has left of files that were being written, and transaction indexes that the log does not count on.
/// Also removes the journal id, so that no replay overwrites what is appended from now on.
async fn remove_strays(folder: &Path, transactions: &Transactions) -> io::Result<()> {
    let indexes = transactions.all_indexed();
    let indexes: BTreeSet<String> = indexes.map(|piece| piece.segment.index_name()).collect();
    for disk::Entry { name, dir, .. } in disk::list(folder).await? {
        let stale = name.ends_with(TXN_INDEX) && !indexes.contains(&name);
        // A checkpoint that is being written is nobody else's.
        let of_segment = name.starts_with(|first: char| first.is_ascii_digit());
        let unfinished = (name.ends_with(compact::UNFINISHED)
            && !mutant::is(Mutant::UnfinishedStays))
            || of_segment && name.ends_with(".new");
        let is_journal_id =
            JournalId::is_file_name(&name) && !mutant::is(Mutant::JournalIdOutlivesRecovery);
        if !dir && (stale || unfinished || is_journal_id) {
            disk::remove_file(&folder.join(name)).await?;
        }
    }
    Ok(())
}

/// Brings the files to the state that was recovered: what lies above is cut off, what follows removed, and the rest
/// on stable storage. What no checkpoint vouches for is written once more, because a sync does nothing for
/// pages that an earlier sync failed on.
async fn settle(
    folder: &Path,
    files: &[SegmentFile],
    recovered: &Recovered,
    from: (SegmentId, u64),
    piece: u32,
) -> io::Result<()> {
    let active = recovered.segments.active().id();
    let named: BTreeSet<SegmentId> = recovered.segments.iter().map(Segment::id).collect();
    // Records that were deleted or compacted: a crash may have come before their files went.
    let (later, gone): (Vec<&SegmentFile>, Vec<&SegmentFile>) = files
        .iter()
        .filter(|file| !named.contains(&file.id))
        .partition(|file| file.id > active);
    if !gone.is_empty() {
        // So may the process's end, before the checkpoint was durable that does without them.
        disk::sync_dir(folder).await?;
    }
    // Of what lies above the last one goes first, so that a crash in between leaves no gap.
    for file in gone.into_iter().chain(later.into_iter().rev()) {
        disk::remove_file(&folder.join(file.id.to_string())).await?;
    }
    remove_strays(folder, &recovered.transactions).await?;
    let mut works = Vec::new();
    for segment in recovered.segments.iter() {
        let file = files.iter().find(|file| file.id == segment.id());
        if let Some(file) = file.filter(|file| file.id >= from.0) {
            let start = if file.id == from.0 { from.1 } else { 0 };
            let path = folder.join(file.id.to_string());
            works.push(settle_file(path, file.len, start, segment.size, piece));
        }
    }
    beside(works).await?;
    disk::sync_dir(folder).await
}

async fn settle_file(path: PathBuf, len: u64, start: u64, end: u64, piece: u32) -> io::Result<()> {
    let file = File::open(&path, Open::Write).await?;
    if len > end {
        file.set_len(end).await?;
    }
    if !mutant::is(Mutant::TailNotRewritten) {
        rewrite(&file, start, end, piece).await?;
    }
    file.sync().await
}

async fn rewrite(file: &File, from: u64, end: u64, piece: u32) -> io::Result<()> {
    let mut position = from;
    while position < end {
        let len = (end - position).min(u64::from(piece)) as usize;
        let bytes = file.read_at(position, len).await?;
        if bytes.is_empty() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        file.write_at(position, &[IoSlice::new(&bytes)]).await?;
        position += bytes.len() as u64;
        task::yield_now().await;
    }
    Ok(())
}
