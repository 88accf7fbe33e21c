//! Concurrent tasks of this process.

use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::task::Poll;

use futures_util::future::{AbortHandle, Abortable};
use tokio::runtime::Builder;

pub use crate::blocking::is_refused_thread;
use crate::scope::Scope;

/// A running task. Dropping the handle lets the task run on.
#[derive(Debug)]
pub struct Handle(Kind);

#[derive(Debug)]
enum Kind {
    Shared(tokio::task::AbortHandle),
    Pinned(AbortHandle),
}

impl Handle {
    /// Stops the task at its next suspension point and drops its future. No effect on a task that has ended.
    pub fn abort(&self) {
        match &self.0 {
            Kind::Shared(task) => task.abort(),
            Kind::Pinned(task) => task.abort(),
        }
    }
}

/// Starts a task on the current runtime.
///
/// A panic in a task is a bug in the node, and a node with a bug stops: the process aborts once the panic's message
/// is out, instead of living on without one of its tasks.
pub fn spawn<F: Future<Output = ()> + Send + 'static>(future: F) -> Handle {
    spawn_boxed(Box::pin(future))
}

/// With the type erased, tokio's task code is compiled once. Unboxed, the task would also hold the future twice: as the argument of
/// `supervise`, and pinned inside it.
fn spawn_boxed(future: Pin<Box<dyn Future<Output = ()> + Send>>) -> Handle {
    let task = tokio::spawn(supervise(future));
    Handle(Kind::Shared(task.abort_handle()))
}

/// Starts a task on a thread of its own, for a future that cannot change threads: `make` makes it there. `name` is
/// the thread's. A panic in it stops the process, as with [`spawn`].
///
/// # Panics
/// If the machine refuses a thread: a node that cannot run all its parts does not run.
pub fn spawn_pinned<F: Future<Output = ()> + 'static>(
    name: &str,
    make: impl FnOnce() -> F + Send + 'static,
) -> Handle {
    spawn_thread(Builder::new_current_thread().enable_all(), name, make)
}

/// As [`spawn_pinned`], for a thread whose tasks use no socket. It takes no file descriptors, and is cheaper to wake.
///
/// # Panics
/// As [`spawn_pinned`].
pub fn spawn_for_disk<F: Future<Output = ()> + 'static>(
    name: &str,
    make: impl FnOnce() -> F + Send + 'static,
) -> Handle {
    spawn_thread(Builder::new_current_thread().enable_time(), name, make)
}

fn spawn_thread<F: Future<Output = ()> + 'static>(
    runtime: &mut Builder,
    name: &str,
    make: impl FnOnce() -> F + Send + 'static,
) -> Handle {
    let (abort, registration) = AbortHandle::new_pair();
    let runtime = runtime.build().expect("the machine gives a runtime");
    let scope = Scope::current();
    let run = move || {
        Scope::set_current(scope);
        let task = Abortable::new(supervise(async { make().await }), registration);
        // Whether it ended or was stopped is nobody's business here.
        let _ = runtime.block_on(task);
    };
    let thread = std::thread::Builder::new()
        .name(name.to_owned())
        .spawn(run)
        .expect("the machine gives a thread");
    if let Some(scope) = Scope::current() {
        scope.add_thread(abort.clone(), thread);
    }
    Handle(Kind::Pinned(abort))
}

/// Runs a task until its scope is stopped, and aborts the process if it panics.
async fn supervise<F: Future<Output = ()>>(future: F) {
    struct Guard;
    impl Drop for Guard {
        fn drop(&mut self) {
            if std::thread::panicking() {
                std::process::abort();
            }
        }
    }
    let scope = Scope::current();
    let mut future = pin!(future);
    // The threads of a scope end one after another. A task that ran meanwhile could react to the end of
    // another thread, which it never sees when a process is killed.
    poll_fn(|cx| match &scope {
        Some(scope) if scope.is_stopped() => Poll::Pending,
        _ => {
            // Only while the task runs: a panic elsewhere, such as in a user's test, also drops it.
            let _guard = Guard;
            future.as_mut().poll(cx)
        }
    })
    .await;
}

/// Does work that keeps a processor busy for a while, on a thread of the blocking pool: other tasks go on. It is done even if nobody waits
/// for it any more.
///
/// # Panics
/// If the work does.
pub async fn compute<R: Send + 'static>(work: impl FnOnce() -> R + Send + 'static) -> R {
    let done = crate::blocking::try_run(work).await;
    done.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Lets the other ready tasks run first.
pub async fn yield_now() {
    tokio::task::yield_now().await;
}
