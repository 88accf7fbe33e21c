//! Rebalance callbacks, and the task that runs one.

use std::fmt;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;

use tokio::sync::{Mutex, oneshot};

use super::context::RebalanceContext;
use crate::background::{Task, stopped};
use crate::error::Error;

/// Callbacks for changes of a consumer's assignment. See
/// [`KafkaConsumer::set_rebalance_listener`](crate::KafkaConsumer::set_rebalance_listener).
///
/// By default, every rebalance takes all partitions away with `revoked` or `lost`, and then calls `assigned` with the whole new assignment.
/// With [`Assignor::CooperativeSticky`](crate::Assignor::CooperativeSticky), `revoked` and `assigned` get only the partitions that move.
/// `revoked` and `lost` are skipped if the consumer has no partitions.
///
/// Only `poll` and `close` start a callback, and they wait for it. If the poll is cancelled, the callback still runs to its end in
/// its own task, and the next poll waits for it. That poll also returns the callback's error, or continues its panic.
///
/// ```no_run
/// use highwater_client::{Error, KafkaProducer, RebalanceContext, RebalanceListener};
///
/// /// Finishes the output, so that the next owner does not process the same records again.
/// struct FlushAndCommit(KafkaProducer);
///
/// impl RebalanceListener for FlushAndCommit {
///     async fn revoked(&mut self, consumer: &RebalanceContext, _: &[(String, i32)]) -> Result<(), Error> {
///         self.0.flush().await?;
///         consumer.commit().await
///     }
/// }
/// ```
#[allow(unused_variables, reason = "the names document the parameters")]
pub trait RebalanceListener: Send + 'static {
    /// Called before the first record of a new assignment. The positions are the committed offsets, and the callback may seek or pause.
    ///
    /// # Errors
    /// After an error the positions may be wrong, so the consumer calls `lost` and joins the group again.
    fn assigned(
        &mut self,
        consumer: &RebalanceContext,
        partitions: &[(String, i32)],
    ) -> impl Future<Output = Result<(), Error>> + Send {
        async { Ok(()) }
    }

    /// Called before the consumer gives its partitions up, also after a rewind and when it closes. The callback may still commit.
    ///
    /// The group waits for one minute, or for [`Config::max_poll_interval`](crate::Config::max_poll_interval) if that is longer.
    ///
    /// # Errors
    /// An error does not stop the rebalance.
    fn revoked(
        &mut self,
        consumer: &RebalanceContext,
        partitions: &[(String, i32)],
    ) -> impl Future<Output = Result<(), Error>> + Send {
        async { Ok(()) }
    }

    /// Called instead of `revoked` if other members may already own the partitions. Commits fail, so discard the work in progress.
    ///
    /// # Errors
    /// An error does not stop the rebalance.
    fn lost(
        &mut self,
        consumer: &RebalanceContext,
        partitions: &[(String, i32)],
    ) -> impl Future<Output = Result<(), Error>> + Send {
        async { Ok(()) }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Event {
    Assigned,
    Revoked,
    Lost,
}

type Callback = Pin<Box<dyn Future<Output = Result<(), Error>> + Send>>;
type Listener = Box<dyn Fn(Event, RebalanceContext, Vec<(String, i32)>) -> Callback + Send + Sync>;

/// A callback whose outcome no call has taken yet.
struct Running {
    event: Event,
    outcome: oneshot::Receiver<std::thread::Result<Result<(), Error>>>,
    _task: Task,
}

#[derive(Default)]
pub(super) struct Callbacks {
    listener: Option<Listener>,
    running: Option<Running>,
}

impl fmt::Debug for Callbacks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Callbacks").finish_non_exhaustive()
    }
}

impl Callbacks {
    pub(super) fn set_listener(&mut self, listener: impl RebalanceListener) {
        let listener = Arc::new(Mutex::new(listener));
        self.listener = Some(Box::new(move |event, consumer, partitions| {
            let listener = Arc::clone(&listener);
            Box::pin(async move {
                let mut listener = listener.lock().await;
                match event {
                    Event::Assigned => listener.assigned(&consumer, &partitions).await,
                    Event::Revoked => listener.revoked(&consumer, &partitions).await,
                    Event::Lost => listener.lost(&consumer, &partitions).await,
                }
            })
        }));
    }

    /// Starts a callback in a task. If it only ran during polls, a cancelled poll could suspend it while it holds a lock.
    pub(super) fn start(
        &mut self,
        event: Event,
        partitions: Vec<(String, i32)>,
        consumer: &RebalanceContext,
    ) {
        let Some(listener) = &self.listener else {
            return;
        };
        let shared = Arc::clone(&consumer.shared);
        let mut callback = listener(event, RebalanceContext { shared }, partitions);
        let (reply, outcome) = oneshot::channel();
        // A panic in a task would abort the process.
        let caught = poll_fn(move |context| {
            match catch_unwind(AssertUnwindSafe(|| callback.as_mut().poll(context))) {
                Ok(poll) => poll.map(Ok),
                Err(panic) => Poll::Ready(Err(panic)),
            }
        });
        self.running = Some(Running {
            event,
            outcome,
            _task: Task::spawn_callback(async { drop(reply.send(caught.await)) }),
        });
    }

    /// Waits for the running callback, if there is one.
    pub(super) async fn finish(&mut self, consumer: &RebalanceContext) -> Result<(), Error> {
        let Some(Running { event, outcome, .. }) = &mut self.running else {
            return Ok(());
        };
        let outcome = outcome.await.unwrap_or_else(|_| Ok(Err(stopped())));
        if *event == Event::Assigned && !matches!(outcome, Ok(Ok(()))) {
            let why = "the rebalance listener could not take over the partitions";
            consumer.shared.update(|state| state.lost = Some(why));
        }
        self.running = None;
        outcome.unwrap_or_else(|panic| resume_unwind(panic))
    }
}
