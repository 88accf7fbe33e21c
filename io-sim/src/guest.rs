//! The real tokio inside a simulated process.
//!
//! A process gets a current-thread runtime without an I/O driver. madsim's tasks *turn* it: they run its tasks until none is ready, in
//! no virtual time. Its timers read the virtual clock, because madsim replaces `Instant::now`.
//!
//! tokio has no hook for a wake-up from outside. So [`watch`] and [`spawn_beside`] wrap the sources of those, and cause a turn at once.
//! tokio also hides its next deadline. A timer is set only during a turn that runs something, so idle turns follow that one at growing
//! intervals. They fire each timer late by at most 1 ms and a sixteenth of its duration, and catch any wake-up that is not wrapped.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use tokio::runtime::{Builder, Runtime, RuntimeMetrics};
use tokio::sync::Notify;

use crate::{clock, machine, task};

const MIN_INTERVAL: Duration = Duration::from_millis(1);
const MAX_INTERVAL: Duration = Duration::from_millis(50);

/// The interval between idle turns is the idle time divided by this.
const LATENESS_DIVISOR: u32 = 16;

/// A turn ends after this many polls, so that time also advances while a task yields in a loop.
const MAX_POLLS: u32 = 10_000;

/// Asks for a turn.
#[derive(Debug)]
pub(crate) struct Alarm {
    is_due: Notify,
    metrics: RuntimeMetrics,
}

impl Alarm {
    fn ring_if_woken(&self) {
        if self.metrics.global_queue_depth() > 0 {
            self.is_due.notify_one();
        }
    }
}

/// A task at the end of the run queue. If it is the next to run, the queue was empty.
#[derive(Default)]
struct Sentinel {
    wake: Notify,
    is_queued: AtomicBool,
}

struct Guest {
    runtime: Runtime,
    sentinel: Arc<Sentinel>,
    /// When the process last ran any code.
    active_at: Cell<Duration>,
}

impl Guest {
    fn new() -> Self {
        let mut builder = Builder::new_current_thread();
        // After each poll of a task, tokio then fires its timers and polls the future of `block_on`.
        builder
            .enable_time()
            .event_interval(1)
            .global_queue_interval(1);
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(
            &crate::entropy::bytes16(),
        ));
        let runtime = builder
            .build()
            .expect("without an I/O driver, nothing can fail");
        let sentinel = Arc::new(Sentinel::default());
        let shared = Arc::clone(&sentinel);
        runtime.spawn(tokio::task::unconstrained(async move {
            loop {
                shared.wake.notified().await;
                shared.is_queued.store(false, Ordering::Relaxed);
            }
        }));
        Self {
            runtime,
            sentinel,
            active_at: Cell::default(),
        }
    }

    /// Runs the process's code outside a task.
    fn enter<T>(&self, code: impl FnOnce() -> T) -> T {
        self.active_at.set(clock::mono());
        self.runtime.block_on(async {
            let result = code();
            // If `code` has yielded, tokio has deferred its wake-up, and would discard that when `block_on` returns.
            tokio::task::yield_now().await;
            result
        })
    }

    /// Fires the timers that are due, and runs tasks until none is ready.
    fn turn(&self) {
        let (mut polls, mut idle_rounds) = (0, 0);
        self.runtime.block_on(poll_fn(|context| {
            if self.sentinel.is_queued.swap(true, Ordering::Relaxed) {
                self.active_at.set(clock::mono());
                idle_rounds = 0;
            } else if idle_rounds == 2 {
                // Timers fire after the first round, so only the second shows that they have woken nothing.
                self.sentinel.is_queued.store(false, Ordering::Relaxed);
                return Poll::Ready(());
            } else {
                self.sentinel.wake.notify_one();
                idle_rounds += 1;
            }
            polls += 1;
            if polls >= MAX_POLLS {
                return Poll::Ready(());
            }
            // Otherwise the runtime would block the thread.
            context.waker().wake_by_ref();
            Poll::Pending
        }));
    }

    async fn serve(&self, alarm: &Alarm) {
        loop {
            self.turn();
            let idle = clock::mono().saturating_sub(self.active_at.get());
            tokio::select! {
                biased;
                () = alarm.is_due.notified() => {}
                () = clock::sleep((idle / LATENESS_DIVISOR).clamp(MIN_INTERVAL, MAX_INTERVAL)) => {}
            }
        }
    }
}

/// Runs a process's main future, as `#[tokio::main]` does. Its tasks are dropped when it ends. A machine can have one at a time.
pub async fn run<T>(main: impl Future<Output = T>) -> T {
    let guest = Rc::new(Guest::new());
    let alarm = Arc::new(Alarm {
        is_due: Notify::new(),
        metrics: guest.runtime.metrics(),
    });
    machine::here(|machine| machine.guest = Arc::downgrade(&alarm));
    let (served, rung) = (Rc::clone(&guest), Arc::clone(&alarm));
    let server = madsim::task::spawn_local(async move { served.serve(&rung).await });
    let mut main = pin!(main);
    // madsim polls it directly, so whatever wakes it needs no wrapper.
    let result = poll_fn(|context| {
        alarm.is_due.notify_one();
        guest.enter(|| main.as_mut().poll(context))
    });
    let result = result.await;
    server.abort();
    result
}

struct Watcher {
    task: Waker,
    alarm: Arc<Alarm>,
}

impl Wake for Watcher {
    fn wake(self: Arc<Self>) {
        self.task.wake_by_ref();
        self.alarm.ring_if_woken();
    }
}

fn current_alarm() -> Option<Arc<Alarm>> {
    machine::here(|machine| machine.guest.upgrade())
}

/// Awaits a future that madsim or another machine wakes. If a tokio task awaits it, that task continues without a delay.
pub async fn watch<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    poll_fn(
        |context| match tokio::task::try_id().and_then(|_| current_alarm()) {
            Some(alarm) => {
                let waker = Waker::from(Arc::new(Watcher {
                    task: context.waker().clone(),
                    alarm,
                }));
                future.as_mut().poll(&mut Context::from_waker(&waker))
            }
            None => future.as_mut().poll(context),
        },
    )
    .await
}

/// Starts a madsim task. The tokio tasks of this machine that it wakes continue without a delay.
#[track_caller]
pub fn spawn_beside(future: impl Future<Output = ()> + Send + 'static) -> task::Handle {
    let (mut future, alarm) = (Box::pin(future), current_alarm());
    task::spawn(poll_fn(move |context| {
        let poll = future.as_mut().poll(context);
        alarm.as_deref().inspect(|alarm| alarm.ring_if_woken());
        poll
    }))
}
