//! tokio's blocking pool, on a machine that may refuse a thread (RLIMIT_NPROC, or a container's `pids.max`).
//!
//! The pool's idle threads end after ten seconds. If none is left and the machine refuses a new one, `spawn_blocking` panics.

use std::any::Any;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::oneshot;

/// Returns true for the payload of that panic. This crate catches it, so a panic hook need not report it.
pub fn is_refused_thread(panic: &(dyn Any + Send)) -> bool {
    let message = panic.downcast_ref::<String>();
    message.is_some_and(|message| message.starts_with("OS can't spawn worker thread"))
}

/// Runs `work` on the pool, or on this thread if the pool has none. The error is the panic of `work`.
pub(crate) async fn try_run<R: Send + 'static>(
    work: impl FnOnce() -> R + Send + 'static,
) -> std::thread::Result<R> {
    let (sender, result) = oneshot::channel();
    submit(Box::new(move || {
        _ = sender.send(catch_unwind(AssertUnwindSafe(work)));
    }));
    (result.await).unwrap_or_else(|_| Err(Box::new("the runtime has stopped")))
}

/// As [`try_run`], for a system call.
pub(crate) async fn run<R: Send + 'static>(
    work: impl FnOnce() -> io::Result<R> + Send + 'static,
) -> io::Result<R> {
    let result = try_run(work).await;
    result.unwrap_or_else(|_| Err(io::Error::other("the call was cancelled, or panicked")))
}

fn submit(job: Box<dyn FnOnce() + Send>) {
    // tokio queues the task before it panics, and a later thread runs it. The job must run only once.
    let job = Arc::new(Mutex::new(Some(job)));
    let run = move || {
        let job = job.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(job) = job {
            job();
        }
    };
    let queued = run.clone();
    match catch_unwind(AssertUnwindSafe(|| tokio::task::spawn_blocking(queued))) {
        Ok(_) => {}
        Err(panic) if is_refused_thread(&*panic) => run(),
        Err(panic) => resume_unwind(panic),
    }
}

/// Awaits a future of another crate that uses the pool. A refused thread is an error, and the future's work may still be done later.
#[cfg(feature = "directory-store")]
pub(crate) async fn or_error<T>(future: impl Future<Output = T>) -> io::Result<T> {
    match futures_util::FutureExt::catch_unwind(AssertUnwindSafe(future)).await {
        Ok(output) => Ok(output),
        Err(panic) if is_refused_thread(&*panic) => {
            Err(io::Error::other("the machine has refused a thread"))
        }
        Err(panic) => resume_unwind(panic),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// No machine has the memory for such a stack.
    fn without_threads<T>(future: impl Future<Output = T>) -> T {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime = builder.thread_stack_size(1 << 60).build().unwrap();
        runtime.block_on(future)
    }

    #[test]
    fn work_runs_on_the_callers_thread_if_the_pool_has_none() {
        let current = || Ok(std::thread::current().id());
        assert_eq!(without_threads(run(current)).ok(), current().ok());
        assert_ne!(crate::process::run(run(current)).ok(), current().ok());
    }

    #[cfg(feature = "directory-store")]
    #[test]
    fn a_store_without_threads_returns_errors() {
        let directory = tempfile::tempdir().unwrap();
        let location = crate::store::Location {
            url: format!("file://{}", directory.path().display()),
            ..Default::default()
        };
        let store = crate::store::Store::open(&location).unwrap();
        without_threads(async {
            assert!(store.upload("a").finish().await.is_err());
            assert!(store.download("a", 0..1).await.is_err());
            assert!(store.list("").await.is_err());
            assert!(store.delete(&["a".to_owned()]).await.is_err());
        });
    }
}
