//! The lane of the commits that fsync their own segments.
//!
//! A log's job is taken only once it can begin, so the writes that arrive during the wait share its fsync.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::LogId;

use super::job::{Queue, Status};
use super::progress::Watch;
use super::{Done, FlushDone, FsyncTime, Job, Results};
use crate::io::{buggify_delay, clock};
use crate::runtime::{Pool, Sender};
use crate::storage::Completion;
use crate::storage::sync_state::Fsync;
use crate::storage::table::LogTable;
use crate::telemetry::counts::Times;

/// The threads that block in fsyncs. More fsyncs at a time would only queue on a fast disk.
const THREADS: usize = 8;

/// A slow disk gets a slot for each such share of an fsync's time. So further fsyncs begin only while the lane has fewer than 1,000 a
/// second, and not on a fast disk whose queue is merely long.
const TIME_PER_SLOT: Duration = Duration::from_millis(1);

/// Enough for five requests of 1 MiB with batches of 128 KiB.
const MAX_SLOTS: usize = 40;

/// Beyond these limits the lane does not widen. A disk that is short of bandwidth would otherwise finish none of many fsyncs within
/// `log.flush.timeout.ms`.
const MAX_POOLED_TIME: Duration = Duration::from_millis(400);
const MAX_POOLED_BYTES: u64 = 6 << 20;

/// Where jobs run.
#[derive(Clone, Copy, Debug)]
enum Slot {
    /// On this thread, which gets no other jobs until these have ended.
    Thread(usize),
    /// On the blocking pool. It takes one job with large batches.
    Pooled,
}

/// The end of a slot's jobs.
#[derive(Debug)]
pub(super) struct Finished {
    slot: Slot,
    bytes: u64,
    pub(super) mean_time: Duration,
}

#[derive(Debug)]
pub(super) struct DirectLane {
    /// The jobs that the journal has handed back.
    rejected: VecDeque<Job>,
    /// The logs of [`Queue::Direct`] and [`Queue::Overlap`], each with the start of its wait.
    waiting: VecDeque<(LogId, Duration)>,
    overlapping: VecDeque<(LogId, Duration)>,
    threads: Vec<Pool>,
    /// The numbers of the threads without jobs.
    free: Vec<usize>,
    /// Runs the pooled jobs, whose other system calls may wait for the disk too.
    pool: Pool,
    pooled: usize,
    /// The bytes of all running jobs.
    bytes: u64,
    fsync_time: FsyncTime,
    times: Arc<Times>,
    completions: Sender<Completion>,
}

impl DirectLane {
    pub(super) fn start(times: Arc<Times>, completions: Sender<Completion>) -> Self {
        Self {
            rejected: VecDeque::new(),
            waiting: VecDeque::new(),
            overlapping: VecDeque::new(),
            threads: (0..THREADS).map(|_| Pool::for_disk("fsync", 1)).collect(),
            free: (0..THREADS).collect(),
            pool: Pool::for_disk("fsync", 1),
            pooled: 0,
            bytes: 0,
            fsync_time: FsyncTime::default(),
            times,
            completions,
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.rejected.is_empty() && self.free.len() == THREADS && self.pooled == 0
    }

    /// Returns true if it would save time to fsync a log beside its commit in flight.
    pub(super) fn wants_overlap(&self) -> bool {
        self.has_spare_slot() && self.waiting.len() + self.overlapping.len() < MAX_SLOTS
    }

    pub(super) fn enqueue(&mut self, id: LogId, queue: Queue) {
        self.queue(queue).push_back((id, clock::mono()));
    }

    fn queue(&mut self, queue: Queue) -> &mut VecDeque<(LogId, Duration)> {
        match queue {
            Queue::Overlap => &mut self.overlapping,
            _ => &mut self.waiting,
        }
    }

    pub(super) fn add_rejected(&mut self, jobs: Vec<Job>) {
        self.rejected.extend(jobs.into_iter().map(Job::into_direct));
    }

    pub(super) fn on_finished(&mut self, finished: &Finished) {
        match finished.slot {
            Slot::Thread(thread) => self.free.push(thread),
            Slot::Pooled => self.pooled -= 1,
        }
        self.bytes -= finished.bytes;
        self.fsync_time.note(finished.mean_time);
    }

    /// Returns how many fsyncs are worth running at a time, which may be fewer than the threads.
    fn slots(&self) -> usize {
        match self.fsync_time.get() {
            time if time >= MAX_POOLED_TIME => THREADS,
            time => MAX_SLOTS.min((time.as_micros() / TIME_PER_SLOT.as_micros()) as usize),
        }
    }

    fn has_spare_slot(&self) -> bool {
        THREADS - self.free.len() + self.pooled < self.slots() && self.bytes < MAX_POOLED_BYTES
    }

    fn free_slot(&self) -> Option<Slot> {
        let thread = self.free.last().copied().map(Slot::Thread);
        thread.or_else(|| self.has_spare_slot().then_some(Slot::Pooled))
    }

    /// Gives each free slot its jobs. Returns true if one of them creates an id file for the journal.
    pub(super) fn dispatch(&mut self, logs: &mut LogTable, watch: &mut Watch) -> bool {
        let waiting = self.rejected.len() + self.waiting.len();
        // With a share, a thread need not wait for the main thread after each of very many jobs.
        let share = (waiting / self.slots().max(THREADS)).max(1);
        let mut needs_journal = false;
        while let Some(slot) = self.free_slot() {
            let mut jobs = Vec::new();
            match slot {
                Slot::Thread(_) => jobs.extend(
                    std::iter::from_fn(|| {
                        let rejected = self.rejected.pop_front();
                        rejected.or_else(|| self.take(Queue::Direct, slot, logs))
                    })
                    .take(share),
                ),
                Slot::Pooled => jobs.extend(self.take(Queue::Direct, slot, logs)),
            }
            if jobs.is_empty() {
                let Some(job) = self.take(Queue::Overlap, slot, logs) else {
                    break;
                };
                jobs.push(job);
            }
            needs_journal |= jobs.iter().any(|job| job.needs_id_file);
            self.run(slot, jobs, watch);
        }
        needs_journal
    }

    /// Takes the job of a queue's first log, if `slot` can run it.
    fn take(&mut self, queue: Queue, slot: Slot, logs: &mut LogTable) -> Option<Job> {
        loop {
            let &(id, since) = self.queue(queue).front()?;
            let log = logs.get_mut(id);
            let log = log.filter(|log| log.uncommitted.status == Status::Waiting(queue));
            let is_small = log.as_ref().is_some_and(|it| !it.uncommitted.is_large);
            if is_small && matches!(slot, Slot::Pooled) {
                return None;
            }
            self.queue(queue).pop_front();
            if let Some(job) = log.and_then(|log| Job::take(log, queue, since)) {
                return Some(job.into_direct());
            }
        }
    }

    fn run(&mut self, slot: Slot, jobs: Vec<Job>, watch: &mut Watch) {
        let bytes = jobs.iter().map(|job| job.bytes).sum();
        self.bytes += bytes;
        let (thread, how) = match slot {
            Slot::Thread(thread) => {
                self.free.pop();
                (&self.threads[thread], Fsync::Blocking)
            }
            Slot::Pooled => {
                self.pooled += 1;
                (&self.pool, Fsync::Pooled)
            }
        };
        let (completions, times) = (self.completions.clone(), Arc::clone(&self.times));
        let mut progress = watch.begin(&completions, jobs[0].scheduled_at);
        thread.spawn(async move {
            let (mut results, mut total) = (Results::with_capacity(jobs.len()), Duration::ZERO);
            for job in &jobs {
                let (id, began) = (job.files().log, clock::mono());
                let result = job.sync(how, &mut || progress.on_step(id)).await;
                progress.on_step(id);
                let took = clock::mono() - began;
                times.note(took);
                total += took;
                results.push((id, result.map(|()| job.end)));
            }
            drop(progress);
            buggify_delay("late-fsync-completion").await;
            let finished = Finished {
                slot,
                bytes,
                mean_time: total / jobs.len() as u32,
            };
            let done = FlushDone(Done::Direct(finished, results));
            let _ = completions.send(Completion::FlushDone(done));
            drop(jobs);
        });
    }
}
