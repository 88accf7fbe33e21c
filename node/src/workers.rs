//! Pools of threads that take work off the core's thread.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::mpsc;

use crate::io::task;
use crate::settings::Settings;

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
        let start = |_| {
            let (queue, mut tasks) = mpsc::unbounded_channel::<Task>();
            task::spawn_pinned(name, || async move {
                while let Some(future) = tasks.recv().await {
                    task::spawn(future);
                }
            });
            queue
        };
        Self {
            queues: (0..threads).map(start).collect(),
            next: Arc::default(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    pub(crate) fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        if self.is_empty() {
            task::spawn(future);
            return;
        }
        let turn = self.next.fetch_add(1, Ordering::Relaxed);
        // A thread ends only with the node.
        let _ = self.queues[turn % self.queues.len()].send(Box::pin(future));
    }
}

/// The network threads. A connection stays on one, which reads, decrypts, decodes and checks its requests, and sends its responses.
#[derive(Clone, Debug, Default)]
pub(crate) struct Workers(Pool);

impl Workers {
    /// With `num.network.threads=1`, only a node with TLS has a thread: a plaintext request costs less than two thread switches.
    pub(crate) fn start(settings: &Settings) -> Self {
        let is_needed = settings.network_threads > 1 || settings.security.has_tls();
        let threads = if is_needed {
            settings.network_threads.max(1)
        } else {
            0
        };
        Self(Pool::start("network", threads))
    }

    /// Returns true if [`Self::spawn`] moves such a connection to another thread.
    pub(crate) fn moves(&self, has_tls: bool) -> bool {
        self.0.queues.len() > usize::from(!has_tls)
    }

    /// Runs a connection's task.
    pub(crate) fn spawn(&self, has_tls: bool, future: impl Future<Output = ()> + Send + 'static) {
        if self.moves(has_tls) {
            self.0.spawn(future);
        } else {
            task::spawn(future);
        }
    }
}
