//! Concurrent tasks of the current node.

use std::future::Future;
use std::pin::Pin;

use crate::shadow;

/// A running task. Dropping the handle lets the task run on.
#[derive(Debug)]
pub struct Handle(Option<madsim::task::AbortHandle>);

impl Handle {
    /// Stops the task at its next suspension point and drops its future. No effect on a task that has ended.
    pub fn abort(&self) {
        self.0.iter().for_each(madsim::task::AbortHandle::abort);
    }
}

/// Starts a task on the current node. A panic in it ends the simulation.
#[track_caller]
pub fn spawn<F: Future<Output = ()> + Send + 'static>(future: F) -> Handle {
    // With the type erased, madsim's task code is compiled once.
    let future: Pin<Box<dyn Future<Output = ()> + Send>> = Box::pin(future);
    if shadow::is_active() {
        shadow::run_now(future);
        return Handle(None);
    }
    Handle(Some(madsim::task::spawn(future).abort_handle()))
}

/// Starts a task for a future that cannot change threads, which `make` makes. Here all share one thread, so `name`
/// names none. A panic in it ends the simulation.
#[track_caller]
pub fn spawn_pinned<F: Future<Output = ()> + 'static>(
    _name: &str,
    make: impl FnOnce() -> F + Send + 'static,
) -> Handle {
    Handle(Some(
        madsim::task::spawn_local(async { make().await }).abort_handle(),
    ))
}

/// As [`spawn_pinned`], for tasks that use no socket.
#[track_caller]
pub fn spawn_for_disk<F: Future<Output = ()> + 'static>(
    name: &str,
    make: impl FnOnce() -> F + Send + 'static,
) -> Handle {
    spawn_pinned(name, make)
}

/// Does work that keeps a processor busy for a while. Here it takes no time, but other tasks come first.
pub async fn compute<R: Send + 'static>(work: impl FnOnce() -> R + Send + 'static) -> R {
    yield_now().await;
    work()
}

/// Lets the other ready tasks run, in seeded order.
pub async fn yield_now() {
    if !shadow::is_active() {
        madsim::task::yield_now().await;
    }
}
