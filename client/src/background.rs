//! State that a handle shares with its background task.
//!
//! The task owns the connections and their deadlines. A public call only changes the state and waits for it, so cancelling the call
//! cannot interrupt a request.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::sync::futures::Notified;

use crate::error::Error;
use crate::io::{clock, task};

/// The longest single sleep. A timer cannot represent `Duration::MAX`, which callers pass for "no timeout".
const MAX_SLEEP: Duration = Duration::from_secs(3600);

/// A task that is aborted when this is dropped.
#[derive(Debug)]
pub(crate) struct Task(task::Handle);

impl Task {
    pub(crate) fn spawn(future: impl Future<Output = ()> + Send + 'static) -> Self {
        Self(task::spawn(future))
    }

    /// Spawns a task that runs the application's code, which may use tokio in a simulation too.
    pub(crate) fn spawn_callback(future: impl Future<Output = ()> + Send + 'static) -> Self {
        Self(crate::io::spawn_callback(future))
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// A mutex whose users can wait for a condition.
pub(crate) struct Monitor<T> {
    state: Mutex<T>,
    changed: Notify,
}

impl<T> fmt::Debug for Monitor<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Monitor").finish_non_exhaustive()
    }
}

impl<T> Monitor<T> {
    /// Locks the state. Changes through the guard wake no waiter.
    pub(crate) fn lock(&self) -> MutexGuard<'_, T> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the state, and makes all waiters check their conditions.
    pub(crate) fn update<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        let result = change(&mut self.lock());
        self.changed.notify_waiters();
        result
    }

    /// Calls `check` after each update until it returns a value, which counts as an update too.
    ///
    /// There is no await between the last `check` and the return, so a cancelled wait cannot lose the value.
    pub(crate) async fn wait<R>(
        &self,
        mut check: impl FnMut(&mut T, &mut Waiter) -> Option<R>,
    ) -> R {
        loop {
            let changed = self.changed.notified();
            let mut waiter = Waiter {
                now: clock::mono(),
                wake_at: None,
                has_changed_state: false,
            };
            let found = check(&mut self.lock(), &mut waiter);
            if found.is_some() || waiter.has_changed_state {
                self.changed.notify_waiters();
            }
            match found {
                Some(found) => return found,
                None => waiter.sleep(changed).await,
            }
        }
    }
}

/// The context of one check in [`Monitor::wait`].
pub(crate) struct Waiter {
    pub(crate) now: Duration,
    wake_at: Option<Duration>,
    has_changed_state: bool,
}

impl Waiter {
    /// Returns true if `time` has come. Otherwise the check runs again at that time.
    pub(crate) fn is_due(&mut self, time: Duration) -> bool {
        if time > self.now {
            self.wake_at = Some(self.wake_at.map_or(time, |earlier| earlier.min(time)));
        }
        time <= self.now
    }

    /// Reports that the check has changed the state. All checks run again, including this one.
    pub(crate) fn notify(&mut self) {
        self.has_changed_state = true;
    }

    async fn sleep(self, changed: Notified<'_>) {
        let Some(wake_at) = self.wake_at else {
            return changed.await;
        };
        tokio::select! {
            biased;
            () = changed => {}
            () = clock::sleep((wake_at - self.now).min(MAX_SLEEP)) => {}
        }
    }
}

/// State that a background task serves.
pub(crate) trait Service: Send + Sized + 'static {
    /// The task.
    fn run(shared: Arc<Monitor<Self>>) -> impl Future<Output = ()> + Send + 'static;

    /// Fails the calls that wait for the task, which is ending. May be called twice. Must not read the clock, because the runtime
    /// may be gone.
    fn on_stop(&mut self);
}

/// Owns a service's task. Dropping it stops the task.
pub(crate) struct Background<T: Service> {
    pub(crate) shared: Arc<Monitor<T>>,
    is_running: Arc<AtomicBool>,
    task: Mutex<Option<Task>>,
}

impl<T: Service> fmt::Debug for Background<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Background")
            .field("is_running", &self.is_running)
            .finish_non_exhaustive()
    }
}

impl<T: Service> Background<T> {
    /// Starts nothing, so it needs no runtime.
    pub(crate) fn new(state: T) -> Self {
        Self {
            shared: Arc::new(Monitor {
                state: Mutex::new(state),
                changed: Notify::new(),
            }),
            is_running: Arc::default(),
            task: Mutex::default(),
        }
    }

    /// Starts the task on the current runtime, unless it is running. A handle can outlive a runtime, so this may happen again.
    pub(crate) fn start(&self) {
        if self.is_running.swap(true, Ordering::SeqCst) {
            return;
        }
        let running = Running(Arc::clone(&self.shared), Arc::clone(&self.is_running));
        let task = Task::spawn(async move {
            T::run(Arc::clone(&running.0)).await;
            drop(running);
        });
        *self.task.lock().unwrap_or_else(PoisonError::into_inner) = Some(task);
    }
}

impl<T: Service> Drop for Background<T> {
    fn drop(&mut self) {
        // An abort takes effect later, and until then the task's own tasks could start more work.
        self.shared.update(T::on_stop);
    }
}

/// Reports the end of a task, even of one that was never polled.
struct Running<T: Service>(Arc<Monitor<T>>, Arc<AtomicBool>);

impl<T: Service> Drop for Running<T> {
    fn drop(&mut self) {
        self.0.update(|state| {
            state.on_stop();
            self.1.store(false, Ordering::SeqCst);
        });
    }
}

/// Returns the error for a call whose task has ended.
pub(crate) fn stopped() -> Error {
    Error::Missing(
        "the client was dropped, or its runtime shut down, before the operation completed: it may be done even so"
            .to_owned(),
    )
}
