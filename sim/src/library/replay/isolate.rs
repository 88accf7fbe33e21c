//! Runs one simulation on a thread of its own, so that its thread-local state and its panics affect no other.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::io::Write as _;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once, mpsc};
use std::task::Poll;
use std::time::Duration;

use highwater_io_sim::entropy::{self, Stream};
use highwater_io_sim::fault;
use madsim::runtime::Runtime;

use super::{Failure, Script};
use crate::library::timeline::{self, Timeline};
use crate::library::trace::Trace;

/// The property of a run that panicked.
pub(super) const PANIC: &str = "panic";

/// The property of a run whose virtual time stood still.
pub(super) const STUCK: &str = "stuck";

/// The real time for which virtual time may stand still, unless `HIGHWATER_TIMEOUT_SECONDS` is set.
const TIMEOUT_SECONDS: u64 = 300;

/// The index of madsim's own generator among a seed's streams. The machines' streams count from 0.
const SCHEDULER_STREAM: u64 = 1 << 63;

const NO_THREADS: &str = "a simulated process has no threads, so `spawn_blocking`, `tokio::fs` and DNS fail too: use `tokio::spawn`, and a \
                          highwater_sim::Store or Remote in place of I/O";

/// Parts of the panics that real I/O causes, and what to use instead.
const UNSIMULATED: [(&str, &str); 5] = [
    (
        "IO is disabled",
        "a simulated process has no real sockets: put this call behind a trait, and use a highwater_sim::Store or Remote in the test",
    ),
    (
        "no signal driver",
        "a simulated process has no real signals: pass it highwater_sim::terminated() in the test",
    ),
    ("std/src/sys/thread", NO_THREADS),
    ("can't spawn worker thread", NO_THREADS),
    (
        "only when running on the multi-threaded runtime",
        NO_THREADS,
    ),
];

const STACK_BYTES: usize = 16 << 20;

/// What to record of a run. Recording does not change the run.
#[derive(Clone, Default, Debug)]
pub(crate) struct Recording {
    pub(crate) timeline: bool,
    pub(crate) trace: Option<Trace>,
}

#[derive(Default)]
pub(crate) struct Outcome<T> {
    pub(crate) value: T,
    pub(crate) failure: Option<Failure>,
    pub(crate) timeline: Option<Timeline>,
}

type Reporter = Box<dyn FnOnce(Failure)>;

thread_local! {
    static IS_SIMULATION: Cell<bool> = const { Cell::new(false) };
    static FIRST_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
    /// Reports the first panic on this thread.
    static ON_PANIC: RefCell<Option<Reporter>> = const { RefCell::new(None) };
}

/// Runs `main` in a new madsim runtime. Any panic on the simulation's thread is the run's failure.
pub(crate) fn run<S, T, F>(
    script: &Script<S>,
    recording: Recording,
    main: impl FnOnce() -> F + Send + 'static,
) -> Outcome<T>
where
    T: Default + Send + 'static,
    F: Future<Output = (T, Option<Failure>)>,
{
    install_panic_hook();
    let timeout = Duration::from_secs(
        number_from_environment("HIGHWATER_TIMEOUT_SECONDS").unwrap_or(TIMEOUT_SECONDS),
    );
    let (seed, interleaving) = (script.seed, script.interleaving);
    // Made on this thread: a `HashMap` on the new one would seed that thread's hash order before madsim does.
    let dispatch = timeline::dispatch(&recording);
    let (sender, receiver) = mpsc::channel();
    let has_advanced = Arc::new(AtomicBool::new(false));
    let ticks = Arc::clone(&has_advanced);
    let thread = std::thread::Builder::new()
        .name(format!("seed {seed}"))
        .stack_size(STACK_BYTES);
    let started = thread.spawn(move || {
        let report = move |value, failure: Option<Failure>| {
            let timeline = timeline::finish(failure.as_ref());
            // The receiver is gone after a panic or a timeout.
            let _ = sender.send(Outcome {
                value,
                failure,
                timeline,
            });
        };
        let on_panic = report.clone();
        IS_SIMULATION.set(true);
        ON_PANIC.set(Some(Box::new(move |failure| {
            on_panic(T::default(), Some(failure))
        })));
        timeline::start(recording);
        let _subscriber = dispatch.as_ref().map(tracing::dispatcher::set_default);
        let scheduler_seed = Stream::new(seed, SCHEDULER_STREAM ^ interleaving).next_u64();
        Runtime::with_seed_and_config(scheduler_seed, madsim::Config::default()).block_on(async {
            entropy::set_seed(seed);
            let ticker = madsim::task::spawn(async move {
                loop {
                    madsim::time::sleep(Duration::from_millis(100)).await;
                    ticks.store(true, Ordering::Relaxed);
                }
            });
            let (value, failure) = main().await;
            ticker.abort();
            report(value, failure);
            fault::finish().await;
        });
    });
    let failed = |property: &str, what| Outcome {
        failure: Some(Failure {
            property: property.to_owned(),
            what,
        }),
        ..Outcome::default()
    };
    if let Err(error) = started {
        return failed("runner", format!("cannot start a thread: {error}"));
    }
    // The thread is not joined, because unwinding through madsim can hang on its locks.
    let mut outcome = receiver.recv_timeout(timeout);
    // A slow machine only takes longer.
    while outcome.is_err() && has_advanced.swap(false, Ordering::Relaxed) {
        outcome = receiver.recv_timeout(timeout);
    }
    outcome.unwrap_or_else(|_| {
        let what = format!(
            "no progress in {timeout:?} of real time: look for code that blocks or loops without awaiting, or raise HIGHWATER_TIMEOUT_SECONDS"
        );
        failed(STUCK, what)
    })
}

/// # Panics
/// If the variable is set to anything but a number.
#[track_caller]
pub(crate) fn number_from_environment(name: &str) -> Option<u64> {
    let value = std::env::var_os(name).filter(|value| !value.is_empty())?;
    match value.to_str().and_then(|value| value.parse().ok()) {
        Some(number) if number < u64::MAX => Some(number),
        _ => panic!("{name} must be a whole number, not {value:?}"),
    }
}

/// Stops a panic of `future` from unwinding through the runtime, so that the simulation can free its memory.
pub(crate) async fn catch_panic<T>(future: impl Future<Output = T>) -> Result<T, Failure> {
    let mut future = pin!(future);
    poll_fn(
        |context| match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(context))) {
            Ok(poll) => poll.map(Ok),
            Err(payload) if !IS_SIMULATION.get() => std::panic::resume_unwind(payload),
            // The hook has already reported the details, unless another hook has replaced it.
            Err(payload) => {
                let text = payload
                    .downcast_ref::<String>()
                    .map(String::as_str)
                    .or_else(|| payload.downcast_ref::<&str>().copied());
                Poll::Ready(Err(Failure {
                    property: PANIC.to_owned(),
                    what: text.unwrap_or_default().to_owned(),
                }))
            }
        },
    )
    .await
}

/// Wraps the current panic hook, once. Only a hook learns a panic's location. Panics on other threads reach the old hook as before.
fn install_panic_hook() {
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        let previous = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            if !IS_SIMULATION.get() {
                return previous(info);
            }
            if let Some(report) = ON_PANIC.try_with(RefCell::take).ok().flatten() {
                // Only the recorded run prints its backtrace, not each of the runs that shrink it.
                if timeline::is_recording() {
                    previous(info);
                }
                let failure = describe(info);
                FIRST_PANIC.set(Some(failure.what.clone()));
                report(failure);
            } else if let Some(first) = FIRST_PANIC.try_with(RefCell::take).ok().flatten() {
                // A panic in a destructor causes a second one, which aborts the process. The test harness would lose captured output.
                let _ = writeln!(
                    std::io::stderr(),
                    "{}: {}",
                    std::thread::current().name().unwrap_or_default(),
                    timeline::printable(&first)
                );
            }
        }));
    });
}

fn describe(info: &PanicHookInfo<'_>) -> Failure {
    let location = info.location().map(ToString::to_string).unwrap_or_default();
    let message = info
        .payload_as_str()
        .unwrap_or("no message")
        .replace('\n', " ");
    let what = format!("panicked at {location}: {message}");
    let advice = UNSIMULATED.iter().find(|(sign, _)| what.contains(sign));
    Failure {
        property: PANIC.to_owned(),
        what: match advice {
            Some((_, advice)) => format!("{what} ({advice})"),
            None => what,
        },
    }
}
