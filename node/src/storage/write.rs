//! Writes queued appends. A log has at most one write in flight.
//!
//! While the journal is in use, small appends only go to the log's tail in memory. Other appends go to their segment, on an I/O thread.
//! With `flush=os` the caller's thread does a few small writes to open files by itself, which is cheaper than a thread switch.

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::mutant;
use highwater_core::records::PREFIX_LEN;
use highwater_core::{Append, FlushPolicy, LogEvent, LogId};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::commit::Written;
use super::files::LazyFile;
use super::journal::LARGE_BATCH_BYTES;
use super::log_files::LogFiles;
use super::parallel::in_parallel;
use super::reservation::Reservation;
use super::sync_state::{DescriptorBudget, MAX_DEFERRED_BYTES, OwnDescriptor};
use super::table::{OpenLog, Phase};
use super::write_behind::{Allocation, WriteBehind};
use super::{Completion, InUse, Storage, rolling};
use crate::io::disk::{File, Open};
use crate::io::{buggify, clock, task};
use crate::runtime::{Pool, Sender};

/// The caller waits for a write that has been offloaded for this long. The core times only fsyncs, so a hung write must stop the
/// heartbeats. The controller then moves the leaderships away.
const OVERDUE: Duration = Duration::from_secs(1);

/// This many writes are worth a thread switch, however small they are.
const MIN_OFFLOADED_WRITES: usize = 8;

/// A task takes further writes until it has this many bytes, because each task may cost a wake-up of a thread.
const TASK_BYTES: u64 = 256 << 10;

/// The most small writes to closed segments that end together. Each has a descriptor until its commit ends.
const MAX_REOPENED_WRITES: usize = 128;

/// Bounds the emptied queues that are kept for other logs, and the appends that each has space for.
const MAX_SPARE_QUEUES: usize = 128;
const MAX_SPARE_CAPACITY: usize = 32;

/// The result of an offloaded write.
pub(super) type Offloaded = oneshot::Receiver<io::Result<Written>>;

#[derive(Debug)]
pub(super) struct Writer {
    /// The logs that may have appends to write.
    queued: Vec<LogId>,
    /// The logs that have an offloaded write, with the time at which it began.
    offloaded_at: BTreeMap<LogId, Duration>,
    behind: WriteBehind,
    /// They save an allocation for each small append. A log keeps none of its own, because a node may have very many.
    spare_queues: Vec<Vec<QueuedAppend>>,
    /// The permits of the requests that the core has handled since the last append.
    new_permits: Vec<OwnedSemaphorePermit>,
    /// Those that the appends up to the next [`Storage::write`] keep.
    permits: Permits,
    pub(super) descriptors: DescriptorBudget,
    threads: Pool,
}

impl Writer {
    pub(super) fn new(threads: Pool, open_files: usize, completions: &Sender<Completion>) -> Self {
        Self {
            queued: Vec::new(),
            offloaded_at: BTreeMap::new(),
            behind: WriteBehind::new(threads.clone(), completions.clone()),
            spare_queues: Vec::new(),
            new_permits: Vec::new(),
            permits: None,
            descriptors: DescriptorBudget::new(open_files),
            threads,
        }
    }

    fn recycle(&mut self, Run(mut queue): Run) {
        if self.spare_queues.len() < MAX_SPARE_QUEUES && queue.capacity() <= MAX_SPARE_CAPACITY {
            queue.clear();
            self.spare_queues.push(queue);
        }
    }
}

type Permits = Option<Arc<[OwnedSemaphorePermit]>>;

/// An append that is neither in its segment nor in its log's tail yet.
#[derive(Debug)]
pub(super) struct QueuedAppend {
    append: Append,
    _permits: Permits,
}

impl std::ops::Deref for QueuedAppend {
    type Target = Append;

    fn deref(&self) -> &Append {
        &self.append
    }
}

/// Consecutive appends to one segment. There is at least one.
struct Run(Vec<QueuedAppend>);

impl Run {
    fn bytes(&self) -> u64 {
        self.0.iter().map(|one| u64::from(one.batch.len())).sum()
    }

    /// Returns the batches as the segment stores them. The copy lets the request's buffer and its memory budget go.
    fn copy(&self) -> Bytes {
        let mut bytes = Vec::with_capacity(self.bytes() as usize);
        for one in &self.0 {
            bytes.extend_from_slice(&prefix(one));
            bytes.extend_from_slice(one.batch.body());
        }
        bytes.into()
    }

    fn has_large_batch(&self, is_disk_behind: bool) -> bool {
        let is_large = |one: &QueuedAppend| is_disk_behind && one.batch.len() >= LARGE_BATCH_BYTES;
        self.0.iter().any(is_large) || buggify("batch-counts-as-large")
    }

    async fn write(&self, file: &File) -> io::Result<()> {
        let prefixes = Vec::from_iter(self.0.iter().map(|one| prefix(one)));
        let parts = self.0.iter().zip(&prefixes);
        let parts = parts.flat_map(|(one, prefix)| [prefix, one.batch.body()].map(IoSlice::new));
        file.write_at(self.0[0].position, &Vec::from_iter(parts))
            .await
    }

    fn written(&self, file: File, copy: Option<Bytes>) -> Written {
        let (first, last) = (&self.0[0], &self.0[self.0.len() - 1]);
        Written {
            segment: first.segment,
            file,
            position: first.position,
            bytes: self.bytes(),
            end: (last.end(), last.generation),
            copy,
            is_large: false,
            descriptor: None,
        }
    }
}

fn prefix(append: &Append) -> [u8; PREFIX_LEN] {
    append.batch.prefix(append.base_offset, append.leader_epoch)
}

/// A write to a segment file.
pub(super) struct Write {
    run: Run,
    file: Arc<LazyFile>,
    in_use: InUse,
    /// The journal can commit it.
    is_small: bool,
    is_large: bool,
    /// Its fsync may run beside an earlier one of the log.
    may_overlap: bool,
    /// Its acknowledgement waits for an fsync, so a power loss before it can leave a gap, but lose nothing.
    awaits_fsync: bool,
    descriptors: DescriptorBudget,
    allocation: Option<Allocation>,
    _space: Reservation,
}

impl Write {
    pub(super) async fn perform(self) -> io::Result<Written> {
        let (files, first) = (&self.in_use.files, &self.run.0[0]);
        let may_use_journal = self.may_use_journal();
        files.write_tail().await?;
        let file = if first.position == 0 && self.file.get().is_none() {
            let _naming = files.naming().await;
            Box::pin(release_allocation(files)).await;
            if self.awaits_fsync {
                Box::pin(rolling::mark(&files.directory, first.segment.base)).await?;
            }
            Box::pin(self.file.create()).await?.file()
        } else {
            self.file.open().await?.file()
        };
        let descriptor = match self.may_overlap {
            true => OwnDescriptor::open(file, &self.descriptors).await,
            false => None,
        };
        self.run.write(file).await?;
        if let Some(allocation) = self.allocation {
            allocation.perform(files, first.segment, file).await;
        }
        let copy = self.is_small.then(|| self.run.copy());
        if let Some(bytes) = copy.as_ref().filter(|_| may_use_journal)
            && !files
                .unsynced
                .try_add(first.segment, file, &self.descriptors)
        {
            files
                .unsynced
                .add_closed(first.segment, first.position, bytes);
        }
        Ok(Written {
            is_large: self.is_large,
            descriptor,
            ..self.run.written(file.clone(), copy)
        })
    }

    /// Returns false if the write is sure to be fsynced directly, through the descriptor that its commit keeps.
    fn may_use_journal(&self) -> bool {
        self.is_small && self.run.0[0].position > 0
    }

    fn log(&self) -> LogId {
        self.in_use.files.log
    }
}

/// Frees the blocks that the log's previous segment has beyond its end. A failure only wastes them.
async fn release_allocation(files: &LogFiles) {
    if let Some(segment) = files.tail.take_allocation()
        && let path = files.directory.join(segment.to_string())
        && let Ok(file) = File::open(&path, Open::Write).await
        && let Ok(len) = file.len()
    {
        let _ = file.set_len(len).await;
    }
}

/// Returns true if a segment is due for an fsync, although the journal commits its writes.
fn ends_deferred_bytes(written: &Written) -> bool {
    let step = match written.copy {
        None => return false,
        Some(_) if buggify("small-limits") => 1 << 10,
        Some(_) => MAX_DEFERRED_BYTES,
    };
    written.position / step != (written.position + written.bytes) / step
}

/// The next step for a log's queue.
pub(super) enum Step {
    /// The queue is empty, or waits for a write in flight.
    Wait,
    /// The appends went to the tail, or were rejected.
    Done(Option<LogEvent>),
    Write(Write),
}

impl Storage {
    /// Keeps a request's permit until the appends of this turn are written, or in their tails.
    pub(crate) fn hold_until_written(&mut self, permit: Option<OwnedSemaphorePermit>) {
        self.writer.new_permits.extend(permit);
    }

    /// Queues an append. The next call of [`Self::write`] begins to write it.
    pub(crate) fn append(&mut self, append: Append) {
        if !self.writer.new_permits.is_empty() {
            self.writer.permits = Some(self.writer.new_permits.drain(..).collect());
        }
        // The core has been told if the log takes no appends.
        if let Some(log) = self.logs.get_mut(append.log)
            && matches!(log.phase, Phase::Accepting)
        {
            if log.queue.is_empty() {
                log.queue = self.writer.spare_queues.pop().unwrap_or_default();
                self.writer.queued.push(append.log);
                log.recent.on_append(clock::mono(), append.base_offset);
            }
            let _permits = self.writer.permits.clone();
            log.queue.push(QueuedAppend { append, _permits });
        }
    }

    /// Writes everything that is queued, or begins to. Returns the events for the core.
    pub(crate) async fn write(&mut self) -> Vec<(LogId, LogEvent)> {
        let mut events = Vec::new();
        self.writer.new_permits.clear();
        self.writer.permits = None;
        let is_overdue = |_: &LogId, began: &mut Duration| clock::mono() - *began >= OVERDUE;
        for (id, _) in Vec::from_iter(self.writer.offloaded_at.extract_if(.., is_overdue)) {
            events.extend(self.wait_for_write(id).await.map(|event| (id, event)));
        }
        while !self.writer.queued.is_empty() {
            let mut writes = Vec::new();
            let mut queued = std::mem::take(&mut self.writer.queued);
            // A log must not get two writes at a time.
            queued.sort_unstable();
            queued.dedup();
            for id in queued {
                match self.next_step(id).await {
                    Step::Wait => {}
                    Step::Done(event) => events.extend(event.map(|event| (id, event))),
                    Step::Write(write) => writes.push(write),
                }
            }
            let is_offloaded = self.is_worth_offloading(&writes);
            // Opening a file can wait for the disk, so the caller never does it.
            let (unopened, writes) = writes.into_iter().partition(|it| it.file.get().is_none());
            self.offload_unopened(unopened);
            if is_offloaded {
                self.offload(writes);
                continue;
            }
            for write in writes {
                let (id, written) = (write.log(), write.perform().await);
                events.extend(self.on_written(id, written).map(|event| (id, event)));
            }
        }
        self.writer.behind.dispatch();
        events
    }

    /// Waits for a log's offloaded write, if it has one.
    pub(super) async fn wait_for_write(&mut self, id: LogId) -> Option<LogEvent> {
        let offloaded = self.logs.get_mut(id)?.offloaded.take()?;
        self.on_written(id, offloaded.await.ok()?)
    }

    /// Handles the end of an offloaded write, unless [`Self::wait_for_write`] has already.
    pub(super) fn write_done(&mut self, id: LogId) -> Option<LogEvent> {
        let log = self.logs.get_mut(id)?;
        let written = log.offloaded.as_mut()?.try_recv().ok()?;
        log.offloaded = None;
        self.on_written(id, written)
    }

    /// Delays later work on the directory of a closed log until its write has ended, because that may create a file by its path.
    pub(super) fn abandon_write(&mut self, id: LogId, log: OpenLog) {
        self.writer.offloaded_at.remove(&id);
        if let Some(offloaded) = log.offloaded {
            mutant!(RemovalOvertakesCreate => return);
            let mut turn = self.opener.turn(&log.files.directory);
            task::spawn(async move {
                turn.come().await;
                let _ = offloaded.await;
            });
        }
    }

    /// Takes the first segment's appends from a log's queue.
    pub(super) async fn next_step(&mut self, id: LogId) -> Step {
        let log = self.logs.get_mut(id);
        let Some(log) = log.filter(|log| log.offloaded.is_none() && !log.queue.is_empty()) else {
            return Step::Wait;
        };
        let (segment, position) = (log.queue[0].segment, log.queue[0].position);
        let len = log.queue.partition_point(|one| one.segment == segment);
        let rest = log.queue.split_off(len);
        let run = Run(std::mem::replace(&mut log.queue, rest));
        let free_space = &mut self.directory.free_space;
        let batches = run.0.iter().map(|one| u64::from(one.batch.len()));
        let space = match free_space
            .take(batches, run.0.iter().all(|one| one.urgent))
            .await
        {
            Ok(space) => space,
            Err((lack, error)) => {
                let event = self.suspend(id, lack, error);
                return Step::Done(event.and_then(|event| self.after_write(id, event)));
            }
        };
        let (bytes, behind) = (run.bytes(), &mut self.writer.behind);
        let commits = &mut self.directory.commits;
        let was_idle = commits.is_idle() && self.writer.offloaded_at.is_empty();
        commits.backlog.on_write(bytes, was_idle);
        let is_large = run.has_large_batch(commits.backlog.is_behind());
        let is_small = !is_large && self.directory.commits.is_small(log, bytes);
        let open_file = || Some(self.files.get((id, segment), log).get()?.file().clone());
        let descriptors = if is_small && buggify("descriptor-budget-spent") {
            &DescriptorBudget::new(0)
        } else {
            &self.writer.descriptors
        };
        if is_small
            && behind.accepts(&log.files, segment, position + bytes)
            && let Some(file) = log.files.tail.file(segment).or_else(open_file)
            // A tail keeps its descriptor open.
            && log.files.unsynced.try_add(segment, &file, descriptors)
        {
            let copy = run.copy();
            behind.push(
                &log.files,
                (segment, &file),
                position,
                copy.clone(),
                free_space,
            );
            let written = run.written(file, Some(copy));
            self.writer.recycle(run);
            return Step::Done(self.on_written(id, Ok(written)));
        }
        let awaits_fsync = self.options.flush == FlushPolicy::Sync;
        // A tail needs its blocks, and an fsync is cheaper if it allocates none.
        let needs_blocks = is_small || awaits_fsync && bytes >= LARGE_BATCH_BYTES.into();
        let allocate =
            || Allocation::plan(&log.files, (segment, position + bytes), bytes, free_space);
        Step::Write(Write {
            allocation: needs_blocks.then(allocate).flatten(),
            run,
            file: self.files.get((id, segment), log),
            in_use: log.files.hold(),
            is_small,
            is_large,
            may_overlap: !is_small && self.directory.commits.may_overlap(log),
            awaits_fsync,
            descriptors: descriptors.clone(),
            _space: space,
        })
    }

    fn is_worth_offloading(&self, writes: &[Write]) -> bool {
        let bytes = || writes.iter().map(|write| write.run.bytes()).sum::<u64>();
        !self.writer.threads.is_empty()
            && (self.options.flush == FlushPolicy::Sync
                || writes.len() >= MIN_OFFLOADED_WRITES
                || bytes() >= self.options.io_thread_min_bytes)
    }

    /// Runs writes in parallel that must open their files. Those for the journal end in groups, or each would get a commit to itself.
    fn offload_unopened(&mut self, writes: Vec<Write>) {
        let (grouped, single): (Vec<_>, Vec<_>) =
            writes.into_iter().partition(Write::may_use_journal);
        single
            .into_iter()
            .for_each(|write| self.offload(vec![write]));
        let mut writes = grouped.into_iter();
        while writes.len() > 0 {
            let (mut logs, mut group) = (Vec::new(), Vec::new());
            for write in writes.by_ref().take(MAX_REOPENED_WRITES) {
                if let Some(result) = self.set_offloaded(write.log()) {
                    logs.push(write.log());
                    group.push(async move {
                        let _ = result.send(write.perform().await);
                        Ok(())
                    });
                }
            }
            let completions = self.completions.clone();
            self.writer.threads.spawn(async move {
                let _ = in_parallel(group).await;
                let _ = completions.send(Completion::WritesDone(logs));
            });
        }
    }

    /// Makes a log wait for a write on another thread. Returns the sender for its result.
    fn set_offloaded(&mut self, id: LogId) -> Option<oneshot::Sender<io::Result<Written>>> {
        let (result, offloaded) = oneshot::channel();
        self.logs.get_mut(id)?.offloaded = Some(offloaded);
        self.writer.offloaded_at.insert(id, clock::mono());
        Some(result)
    }

    fn offload(&mut self, writes: Vec<Write>) {
        let mut writes = writes.into_iter();
        while writes.len() > 0 {
            let (mut share, mut bytes) = (Vec::new(), 0);
            while bytes < TASK_BYTES
                && let Some(write) = writes.next()
                && let Some(result) = self.set_offloaded(write.log())
            {
                bytes += write.run.bytes();
                share.push((write, result));
            }
            let completions = self.completions.clone();
            self.writer.threads.spawn(async move {
                let logs = share.iter().map(|(write, _)| write.log()).collect();
                for (write, result) in share {
                    let _ = result.send(write.perform().await);
                }
                let _ = completions.send(Completion::WritesDone(logs));
            });
        }
    }

    pub(super) fn on_written(
        &mut self,
        id: LogId,
        written: io::Result<Written>,
    ) -> Option<LogEvent> {
        self.writer.offloaded_at.remove(&id);
        // The core was told that nothing more is written to a suspended log before it is truncated.
        let log = self.logs.get_mut(id);
        let log = log.filter(|log| !matches!(log.phase, Phase::Suspended))?;
        let event = match written {
            Ok(written) => {
                let (upto, generation) = written.end;
                match log.phase {
                    Phase::Accepting => {
                        if ends_deferred_bytes(&written) {
                            let writer = &self.writer;
                            (log.files).release(
                                &writer.threads,
                                &writer.descriptors,
                                &self.completions,
                            );
                        }
                        self.directory.commits.on_written(log, written);
                    }
                    // A truncation fsyncs all that it keeps.
                    _ => log.uncommitted.files.add(written.segment, &written.file),
                }
                if log.queue.is_empty() {
                    log.is_hurried = false;
                } else {
                    self.writer.queued.push(id);
                }
                LogEvent::Written { upto, generation }
            }
            Err(error) => self.on_write_error(id, error)?,
        };
        self.after_write(id, event)
    }
}
