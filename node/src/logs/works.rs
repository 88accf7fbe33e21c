//! A thread for work on folders. It opens, names and removes many files, each in a moment, unless the file system's journal is busy: on the thread
//! that serves everybody thousands of them would hold up heartbeats, and cost a controller its office.

use std::future::Future;
use std::pin::Pin;

use tokio::sync::mpsc;

use crate::io::task;

type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The way to the thread. It ends with the last of them.
#[derive(Clone, Debug)]
pub(crate) struct Works(mpsc::UnboundedSender<Work>);

impl Works {
    /// Starts the thread: later there may be no descriptors for it.
    pub(super) fn start() -> Self {
        Self::start_named("folders")
    }

    /// Starts such a thread for other work.
    pub(crate) fn start_named(name: &str) -> Self {
        let (given, mut works) = mpsc::unbounded_channel::<Work>();
        task::spawn_pinned(name, move || async move {
            while let Some(work) = works.recv().await {
                task::spawn(work);
            }
        });
        Self(given)
    }

    /// Does `work` there, beside all else that was given.
    pub(crate) fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        // The thread ends with this, or with the process.
        let _ = self.0.send(Box::pin(work));
    }
}
