//! Opens, truncates, quarantines and removes the directories of logs, in the background and in order for each directory.

mod reports;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_core::mutant;
use highwater_core::probe;
use highwater_core::recovery::{Recovered, beginning_at};
use highwater_core::wire::Uuid;
use highwater_core::{Cut, Fault, LogId};
use tokio::sync::{OnceCell, Semaphore, mpsc};

use super::assignment::Assignment;
use super::backlog::{Backlog, Opening};
use super::checkpoint::Checkpoints;
use super::commit::Progress;
use super::exhaustion::{RETRY_BACKOFF, lack, with_descriptors};
use super::folders::{
    Turn, Turns, claim, is_claimed, is_own_name, is_put_back, is_unused, mark_unrecovered,
    set_aside, set_stray_aside,
};
use super::history::History;
use super::journal::Unreplayed;
use super::log_files::LogFiles;
use super::recover::{Opened, OpenedFolder, begin_anew, recover};
use super::removal::Removal;
use super::sync_state::Fsync;
use super::table::{Ticket, Truncation};
use super::unrecovered::{self, Quarantine};
use super::{Completion, compact, findings};
use crate::io::{clock, disk, task};
use crate::runtime::{Pool, Sender};

/// A start opens logs on one more thread for this many directories, up to `MAX_STARTUP_THREADS`.
const LOGS_PER_STARTUP_THREAD: usize = 1_000;
const MAX_STARTUP_THREADS: usize = 8;

/// Folders that are opened beside each other, and folders that are removed.
const PARALLEL: usize = 16;

/// Opens and removes folders, beside everything else.
#[derive(Debug)]
pub(crate) struct Opener {
    data: PathBuf,
    pub(super) works: Pool,
    /// Open the logs of a start that has many, because each read of an uncached directory blocks its thread.
    startup_threads: Pool,
    pub(super) turns: Turns,
    pub(super) backlog: Backlog,
    pub(super) history: History,
    /// Set once the names of the directories that the start has found are durable.
    found_synced: Arc<OnceCell<()>>,
    openings: Arc<Semaphore>,
    removals: Arc<Semaphore>,
    pub(super) completions: Sender<Completion>,
    /// Reports each log that has opened, because others wait for their turn meanwhile.
    pub(super) progress: Progress,
    pub(super) unreplayed: Unreplayed,
    /// Bytes that recovery reads or writes at a time.
    piece: u32,
    /// The directories that existed at the start, and in which no log was opened.
    found: BTreeSet<String>,
    quarantines: mpsc::UnboundedSender<Quarantine>,
    /// For [`unrecovered::watch`], which begins when the start has ended.
    unwatched: Option<mpsc::UnboundedReceiver<Quarantine>>,
    /// Logs to be compacted, each with its turn at its folder and the bytes that its keys may take.
    compactions: mpsc::UnboundedSender<(LogId, Turn, compact::Work, usize)>,
}

impl Opener {
    pub(super) fn new(
        data: &Path,
        piece: u32,
        works: Pool,
        completions: Sender<Completion>,
    ) -> Self {
        let (compactions, mut asked) = mpsc::unbounded_channel::<(_, Turn, compact::Work, _)>();
        let told = completions.clone();
        // One thread for all, from the start: later there may be no descriptors for another.
        task::spawn_for_disk("compaction", move || async move {
            while let Some((id, mut turn, mut work, key_bytes)) = asked.recv().await {
                turn.come().await;
                work.run(id, key_bytes, &told).await;
            }
        });
        let (quarantines, unwatched) = mpsc::unbounded_channel();
        Self {
            compactions,
            data: data.to_path_buf(),
            works,
            startup_threads: Pool::default(),
            turns: Turns::default(),
            backlog: Backlog::default(),
            history: History::default(),
            found_synced: Arc::default(),
            openings: Arc::new(Semaphore::new(PARALLEL)),
            removals: Arc::new(Semaphore::new(PARALLEL)),
            progress: Progress::new(completions.clone()),
            completions,
            unreplayed: Unreplayed::default(),
            piece: piece.max(1),
            found: BTreeSet::new(),
            quarantines,
            unwatched: Some(unwatched),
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

    /// Records the directories that exist at the start, and starts threads to open them if they are many.
    pub(super) fn set_found(&mut self, found: BTreeSet<String>, open_files: usize) {
        // A thread opens a few files at a time, which stay below a tenth of the segments' share of descriptors.
        let limit = MAX_STARTUP_THREADS.min(open_files / 40);
        let threads = limit.min(found.len() / LOGS_PER_STARTUP_THREAD);
        self.startup_threads = Pool::for_disk("open", threads);
        self.found = found;
    }

    /// Opens a log once it has a slot.
    pub(super) fn open(
        &mut self,
        id: LogId,
        ticket: Ticket,
        directory: String,
        topic_id: Uuid,
        assignment: Option<Assignment>,
    ) {
        let was_found = self.found.remove(&directory);
        self.backlog.push(
            id,
            Opening {
                ticket,
                directory,
                topic_id,
                was_found,
                assignment,
            },
        );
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

    fn open_now(&self, id: LogId, opening: Opening) {
        let Opening {
            ticket,
            directory,
            topic_id,
            mut was_found,
            mut assignment,
        } = opening;
        let (data, openings) = (self.data.clone(), self.openings.clone());
        let (completions, mut turn) = (self.completions.clone(), self.turns.next(&directory));
        let (piece, unreplayed) = (self.piece, self.unreplayed.clone());
        let (found_synced, history) = (Arc::clone(&self.found_synced), self.history.clone());
        let (threads, watcher) = (self.startup_threads.clone(), self.quarantines.clone());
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
                        return Ok(Ok(OpenedFolder::new(path, Recovered::empty())));
                    }
                    return recover(path, None, piece, || ()).await;
                }
                open(&data, &directory, topic_id, piece).await
            };
            let path = data.join(&directory);
            if let Some(added) = assignment
                && added.has_created(&path).await
            {
                findings::remove_cause(&path).await;
                assignment = None;
            }
            let mut quarantined = Ok(());
            if let Some(Assignment { keeps_earlier, .. }) = assignment {
                let work = || set_aside(&data, &directory, topic_id, keeps_earlier);
                quarantined = patiently(&openings, &ticket, id, &completions, work).await;
                let _ = watcher.send(Quarantine::of_log(keeps_earlier));
                was_found = false;
            }
            let may_be_restored = was_found;
            // A failed attempt may have replaced the directory that was found.
            let work = || attempt(std::mem::take(&mut was_found));
            let opened = match quarantined {
                Ok(()) => patiently(&openings, &ticket, id, &completions, work).await,
                Err(error) => Err(error),
            };
            if let (Some(added), Ok(Ok(_))) = (assignment, &opened) {
                Box::pin(added.record(&path)).await;
            }
            if may_be_restored && let Ok(Ok(log)) = &opened {
                for name in &log.subdirectories {
                    let _ = watcher.send(Quarantine::Unknown(format!("{directory}/{name}")));
                }
                let end = log.recovered.segments.end();
                let checked = Box::pin(super::rollback::check(
                    &data,
                    &directory,
                    topic_id,
                    &log.recovered,
                ))
                .await;
                let compared = match end {
                    0 => Ok(()),
                    _ => Box::pin(history.check(&data, &directory)).await,
                };
                let gap = log.unstored_loss.as_deref().cloned();
                if let Some(loss) = checked.and(compared).err().or(gap) {
                    let _ = watcher.send(Quarantine::Unstored(loss));
                }
            }
            let _ = completions.send(Completion::Opened(id, ticket, or_fault(opened, &directory)));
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
        (id, ticket): (LogId, Ticket),
        folder: String,
        (topic_id, overruled): (Uuid, bool),
        (former, checkpoints): (Option<Arc<LogFiles>>, Checkpoints),
    ) {
        self.found.remove(&folder);
        let (data, openings) = (self.data.clone(), self.openings.clone());
        let (completions, mut turn) = (self.completions.clone(), self.turns.next(&folder));
        let (piece, watcher) = (self.piece, self.quarantines.clone());
        self.works.spawn(async move {
            turn.come().await;
            finish_writes(&data.join(&folder), former, &checkpoints).await;
            let work = || set_aside(&data, &folder, topic_id, overruled);
            let opened = match patiently(&openings, &ticket, id, &completions, work).await {
                Ok(()) => {
                    let _ = watcher.send(Quarantine::of_log(overruled));
                    let work = || open(&data, &folder, topic_id, piece);
                    patiently(&openings, &ticket, id, &completions, work).await
                }
                Err(error) => Err(error),
            };
            let _ = completions.send(Completion::Opened(id, ticket, or_fault(opened, &folder)));
        });
    }

    /// Renames a log's directory to a stray one. After failures that last, the next start or the next log with this name does that.
    pub(super) fn quarantine(
        &mut self,
        id: LogId,
        folder: String,
        (former, checkpoints): (Option<Arc<LogFiles>>, Checkpoints),
    ) {
        self.free_slot(id);
        let (data, mut turn) = (self.data.clone(), self.turns.next(&folder));
        let watcher = self.quarantines.clone();
        self.works.spawn(async move {
            turn.come().await;
            finish_writes(&data.join(&folder), former, &checkpoints).await;
            quarantine_stray(&data, &folder, turn, &watcher).await;
            let _ = watcher.send(Quarantine::Other);
        });
    }

    /// Returns true if no log directory is being opened, quarantined, removed or marked.
    pub(super) fn is_idle(&self) -> bool {
        self.turns.is_empty()
    }

    /// Truncates a log, and opens it again.
    pub(super) fn truncate(&self, ticket: Ticket, files: Arc<LogFiles>, truncation: Truncation) {
        let (
            id,
            folder,
            Truncation {
                to,
                checkpoint,
                quarantine,
            },
        ) = (files.log, files.directory.clone(), truncation);
        let (openings, completions) = (self.openings.clone(), self.completions.clone());
        let mut turn = self.turn(&folder);
        let (data, piece, watcher) = (self.data.clone(), self.piece, self.quarantines.clone());
        self.works.spawn(async move {
            turn.come().await;
            files.wait_until_unused().await;
            let shown = folder.display().to_string();
            let name = folder.file_name().unwrap_or_default().to_string_lossy();
            let is_quarantined = AtomicBool::new(false);
            let work = || async {
                let mut steps = Progress::new(completions.clone());
                let mut on_fsync = || steps.on_step(id);
                // Recovery invalidates the log's journal entries, and relies on the segments up to the checkpoint.
                let needs_fsync = !is_quarantined.load(Ordering::Relaxed);
                mutant!(TruncationSkipsSegmentSync => needs_fsync = false);
                if needs_fsync {
                    files.sync(Fsync::Pooled, &mut on_fsync).await?;
                }
                if let Some(topic_id) = quarantine {
                    // A retry must not quarantine the new directory too.
                    if !is_quarantined.load(Ordering::Relaxed) {
                        set_aside(&data, &name, topic_id, true).await?;
                        is_quarantined.store(true, Ordering::Relaxed);
                        let _ = watcher.send(Quarantine::Overruled);
                    }
                    if let Err(fault) = open(&data, &name, topic_id, piece).await? {
                        return Ok(Err(fault));
                    }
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
            let opened = patiently(&openings, &ticket, id, &completions, work).await;
            let _ = completions.send(Completion::Opened(id, ticket, or_fault(opened, &shown)));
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

    /// Quarantines the directories in which no log was opened, and drops their journal entries.
    pub(super) fn finish_startup(&mut self, former_bookmarks: Vec<String>) {
        self.startup_threads = Pool::default();
        self.works.spawn(self.unreplayed.clone().drop_unneeded());
        let folders = std::mem::take(&mut self.found);
        let (data, completions) = (self.data.clone(), self.completions.clone());
        let (unwatched, watcher) = (self.unwatched.take(), self.quarantines.clone());
        let turn = |folder: String| (self.turns.next(&folder), folder);
        let strays: Vec<(Turn, String)> = folders.into_iter().map(turn).collect();
        self.works.spawn(async move {
            for (mut turn, folder) in strays {
                turn.come().await;
                if !former_bookmarks.is_empty() {
                    // After a failure, adding the partition again reports its directory as missing.
                    let _ = mark_unrecovered(&data, &folder).await;
                }
                quarantine_stray(&data, &folder, turn, &watcher).await;
                if !is_own_name(&folder) {
                    let _ = watcher.send(Quarantine::Unknown(folder));
                }
            }
            if let Some(quarantines) = unwatched {
                task::spawn(unrecovered::watch(
                    data,
                    former_bookmarks,
                    quarantines,
                    completions,
                ));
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
        self.free_slot(id);
        let (data, permits) = (self.data.clone(), self.removals.clone());
        let was_found = self.found.contains(&folder);
        let mut turn = self.turns.next(&folder);
        self.works.spawn(async move {
            turn.come().await;
            checkpoints.written(&data.join(&folder)).await;
            // A start replays deletions that were carried out long ago. The directory is quarantined at its end.
            let is_put_back = || is_put_back(&data, &folder, topic_id);
            if was_found && matches!(with_descriptors(is_put_back).await, Ok(true)) {
                return;
            }
            let removal = Removal {
                data,
                directory: folder,
                topic_id,
                turn: Some(turn),
                permits,
            };
            removal.run().await;
        });
    }
}

/// Prepares a log's directory for its quarantine.
async fn finish_writes(directory: &Path, log: Option<Arc<LogFiles>>, checkpoints: &Checkpoints) {
    if let Some(log) = log {
        log.wait_until_unused().await;
        // The journal is not replayed into a quarantined directory. After a failure there is nothing more to save.
        let _ = with_descriptors(|| log.sync(Fsync::Pooled, || ())).await;
    }
    checkpoints.written(directory).await;
}

/// How often a failed quarantine is tried again. It must end, because no bookmark is written while it holds its turn.
const QUARANTINE_RETRIES: usize = 60;

/// After a failure it retries in the background, until other work needs the directory's name.
async fn quarantine_stray(
    data: &Path,
    folder: &str,
    turn: Turn,
    watcher: &mpsc::UnboundedSender<Quarantine>,
) {
    let Err(error) = set_stray_aside(data, folder).await else {
        return;
    };
    tracing::warn!(event = "stray_quarantine_failed", folder, %error, "failed to quarantine the directory of a deleted topic");
    let (data, folder, watcher) = (data.to_owned(), folder.to_owned(), watcher.clone());
    task::spawn(async move {
        for _ in 0..QUARANTINE_RETRIES {
            clock::sleep(RETRY_BACKOFF).await;
            if set_stray_aside(&data, &folder).await.is_ok() || turn.is_awaited() {
                break;
            }
        }
        let _ = watcher.send(Quarantine::Other);
    });
}

/// Damage of which nobody can say where it is.
const DAMAGED: Fault = Fault::Damaged {
    segment: 0,
    position: 0,
};

/// Opens a log's folder, or makes way for it, again and again while that lacks something that may come back, and the log is wanted. Others may
/// open theirs meanwhile.
async fn patiently<T, W>(
    openings: &Semaphore,
    ticket: &Ticket,
    id: LogId,
    completions: &Sender<Completion>,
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
            Err(error) if lack(&error).is_some() && ticket.is_current() => {
                probe!(LogOpenRetried);
                let _ = completions.send(Completion::NotOpened(id, error));
            }
            opened => return opened,
        }
        clock::sleep(RETRY_BACKOFF).await;
    }
}

fn or_fault(opened: io::Result<Opened>, folder: &str) -> Opened {
    opened.unwrap_or_else(|error| {
        tracing::error!(event = "log_open_failed", folder, %error, "failed to open a log; replica is offline; see docs/troubleshooting.md#failed-replicas");
        Err(Fault::Io)
    })
}

pub(super) async fn open(
    data: &Path,
    name: &str,
    topic_id: Uuid,
    piece: u32,
) -> io::Result<Opened> {
    if !claim(data, name, topic_id).await? {
        return Ok(Err(DAMAGED));
    }
    recover(data.join(name), None, piece, || ()).await
}
