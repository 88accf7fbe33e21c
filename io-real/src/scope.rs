//! The threads and tasks of a node that shares its process with other code, so that they can be stopped together.

use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;

use futures_util::future::AbortHandle;

thread_local! {
    static CURRENT: RefCell<Option<Arc<Scope>>> = const { RefCell::new(None) };
}

/// Everything that one call of [`crate::process::run_scoped`] has started.
#[derive(Debug, Default)]
pub(crate) struct Scope {
    is_stopped: AtomicBool,
    threads: Mutex<Vec<(AbortHandle, JoinHandle<()>)>>,
}

impl Scope {
    /// Returns the scope of this thread. A node that has its own process has none.
    pub(crate) fn current() -> Option<Arc<Self>> {
        CURRENT.with_borrow(Clone::clone)
    }

    pub(crate) fn set_current(scope: Option<Arc<Self>>) {
        CURRENT.set(scope);
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::Acquire)
    }

    pub(crate) fn add_thread(&self, abort: AbortHandle, thread: JoinHandle<()>) {
        let mut threads = self.threads.lock().unwrap_or_else(PoisonError::into_inner);
        threads.push((abort, thread));
    }

    /// Suspends all tasks for good, and waits until all threads have ended.
    pub(crate) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Release);
        // A thread may add another one until it has been joined.
        while let Some((abort, thread)) = self.pop_thread() {
            abort.abort();
            // A panic in the thread has already aborted the process.
            let _ = thread.join();
        }
    }

    fn pop_thread(&self) -> Option<(AbortHandle, JoinHandle<()>)> {
        let mut threads = self.threads.lock().unwrap_or_else(PoisonError::into_inner);
        threads.pop()
    }
}
