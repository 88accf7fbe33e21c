//! The lane of the commits that fsync their own segments.

use std::collections::VecDeque;
use std::sync::Arc;

use super::progress::Watch;
use super::{Done, FlushDone, Job};
use crate::io::{buggify_delay, clock};
use crate::runtime::{Pool, Sender};
use crate::storage::Completion;
use crate::telemetry::counts::Times;

/// The number of logs that are fsynced in parallel.
const THREADS: usize = 8;

/// Each thread blocks in the fsyncs of its jobs, so it gets no others until they have ended.
#[derive(Debug)]
pub(super) struct DirectLane {
    jobs: VecDeque<Job>,
    threads: Vec<Pool>,
    /// The numbers of the threads without jobs.
    free: Vec<usize>,
}

impl DirectLane {
    pub(super) fn start() -> Self {
        Self {
            jobs: VecDeque::new(),
            threads: (0..THREADS).map(|_| Pool::for_disk("fsync", 1)).collect(),
            free: (0..THREADS).collect(),
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.jobs.is_empty() && self.free.len() == self.threads.len()
    }

    pub(super) fn extend(&mut self, jobs: Vec<Job>) {
        self.jobs.extend(jobs.into_iter().map(Job::into_direct));
    }

    pub(super) fn on_finished(&mut self, thread: usize) {
        self.free.push(thread);
    }

    /// Gives each free thread its share of the waiting jobs.
    pub(super) fn dispatch(
        &mut self,
        watch: &mut Watch,
        times: &Arc<Times>,
        completions: &Sender<Completion>,
    ) {
        let share = self.jobs.len().div_ceil(THREADS);
        while !self.jobs.is_empty()
            && let Some(thread) = self.free.pop()
        {
            let jobs = Vec::from_iter(self.jobs.drain(..share.min(self.jobs.len())));
            let (completions, times) = (completions.clone(), Arc::clone(times));
            let mut progress = watch.begin(&completions, jobs[0].scheduled_at);
            self.threads[thread].spawn(async move {
                let mut results = Vec::with_capacity(jobs.len());
                for job in &jobs {
                    let (id, began) = (job.files().log, clock::mono());
                    let result = job.sync(&mut || progress.on_step(id)).await;
                    progress.on_step(id);
                    times.note(clock::mono() - began);
                    results.push((id, result.map(|()| job.end)));
                }
                drop(progress);
                buggify_delay("late-fsync-completion").await;
                let done = FlushDone(Done::Direct(thread, results));
                let _ = completions.send(Completion::FlushDone(done));
                drop(jobs);
            });
        }
    }
}
