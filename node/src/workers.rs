//! The threads that run connections with TLS, so that handshakes and encryption do not delay the core.

use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use tokio::sync::mpsc;

use crate::io::task;

/// Kafka's default for `num.network.threads`.
const THREADS: usize = 3;

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A thread starts with its first task, so a node without TLS has none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Workers(Arc<Threads>);

#[derive(Debug, Default)]
struct Threads {
    queues: [OnceLock<mpsc::UnboundedSender<Task>>; THREADS],
    next: AtomicUsize,
}

impl Workers {
    /// Runs a connection's task: on the next thread if it has TLS, and otherwise on the caller's.
    pub(crate) fn spawn(&self, has_tls: bool, future: impl Future<Output = ()> + Send + 'static) {
        if !has_tls {
            task::spawn(future);
            return;
        }
        let queue = self.0.queues[self.0.next.fetch_add(1, Ordering::Relaxed) % THREADS]
            .get_or_init(|| {
                let (queue, mut tasks) = mpsc::unbounded_channel::<Task>();
                task::spawn_pinned("tls", || async move {
                    while let Some(future) = tasks.recv().await {
                        task::spawn(future);
                    }
                });
                queue
            });
        // The thread ends only with the node.
        let _ = queue.send(Box::pin(future));
    }
}
