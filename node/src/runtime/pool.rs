//! Pools of threads that take work off the core's thread.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::mpsc;

use crate::io::task;

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Threads that take tasks in turn. A pool without threads runs them on the caller's.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pool {
    queues: Arc<[mpsc::UnboundedSender<Task>]>,
    next: Arc<AtomicUsize>,
}

impl Pool {
    /// Starts all threads now, because later there may be no descriptors for them.
    pub(crate) fn start(name: &str, threads: usize) -> Self {
        Self::with(threads, |tasks| task::spawn_pinned(name, || run(tasks)))
    }

    /// Starts threads whose tasks use no socket. They take no descriptors, and are cheaper to wake.
    pub(crate) fn for_disk(name: &str, threads: usize) -> Self {
        Self::with(threads, |tasks| task::spawn_for_disk(name, || run(tasks)))
    }

    fn with(threads: usize, spawn: impl Fn(mpsc::UnboundedReceiver<Task>) -> task::Handle) -> Self {
        let start = |_| {
            let (queue, tasks) = mpsc::unbounded_channel();
            spawn(tasks);
            queue
        };
        Self {
            queues: (0..threads).map(start).collect(),
            next: Arc::default(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.queues.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    pub(crate) fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        self.spawn_on(self.next_thread(), future);
    }

    /// Returns the index of each thread in turn, or 0 if there is none.
    pub(crate) fn next_thread(&self) -> usize {
        self.next.fetch_add(1, Ordering::Relaxed) % self.len().max(1)
    }

    pub(crate) fn spawn_on(
        &self,
        thread: usize,
        future: impl Future<Output = ()> + Send + 'static,
    ) {
        if self.is_empty() {
            task::spawn(future);
            return;
        }
        // A thread ends only with the node.
        let _ = self.queues[thread].send(Box::pin(future));
    }
}

/// Runs until the last handle of the pool is dropped.
async fn run(mut tasks: mpsc::UnboundedReceiver<Task>) {
    while let Some(future) = tasks.recv().await {
        task::spawn(future);
    }
}
