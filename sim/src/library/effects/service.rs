//! What a store and a remote service share: the latency and the faults of an operation.

use std::fmt;
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_client::sleep;
use highwater_io_sim::{clock, guest};
use highwater_testkit::{Action, Passage, Point, PointKind, Side};

use crate::library::cluster::{lock, observer};
use crate::library::{draw, timeline};

/// How long an operation waits before it fails, if nothing answers.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// With aimed faults, this share of the requests takes longer, so that later ones overtake them.
const SLOW_PERCENT: u64 = 4;
const SLOW_MS: Range<u64> = 10..500;

const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Why an operation failed. None of the reasons is permanent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RemoteErrorKind {
    /// No response arrived. The operation may have taken effect.
    NoResponse,
    /// It had no effect, as after a deadlock or an HTTP 500.
    Rejected,
    /// It had no effect, as after a refused connection or an HTTP 503.
    Unavailable,
    /// It had no effect, as after an HTTP 429. Only a [`Remote`](crate::Remote) throttles.
    Throttled {
        /// The wait that the service asks for.
        retry_after: Duration,
    },
}

/// A failed operation of a [`Remote`](crate::Remote) or a [`Store`](crate::Store).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RemoteError {
    service: Arc<str>,
    kind: RemoteErrorKind,
}

impl RemoteError {
    /// Returns the reason, for a fake that maps it to the errors of your own code.
    pub fn kind(&self) -> RemoteErrorKind {
        self.kind
    }
}

impl fmt::Display for RemoteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let service = &self.service;
        match self.kind {
            RemoteErrorKind::NoResponse => write!(f, "no response from {service}"),
            RemoteErrorKind::Rejected => write!(f, "{service} rejected the request"),
            RemoteErrorKind::Unavailable => write!(f, "{service} is unavailable"),
            RemoteErrorKind::Throttled { retry_after } => write!(
                f,
                "{service} throttled the request: retry after {retry_after:?}"
            ),
        }
    }
}

impl std::error::Error for RemoteError {}

#[derive(Clone, Debug)]
pub(super) struct Service {
    pub(super) name: Arc<str>,
    /// The time that a request or a response takes.
    latency_ms: Range<u64>,
    /// The end of an outage that the test has injected.
    down_until: Arc<Mutex<Duration>>,
}

impl Service {
    pub(super) fn new(name: &str, latency_ms: Range<u64>) -> Self {
        Self {
            name: name.into(),
            latency_ms,
            down_until: Arc::default(),
        }
    }

    pub(super) fn fail_for(&self, duration: Duration) {
        timeline::fault(format!("make {} unavailable for {duration:?}", self.name));
        *lock(&self.down_until) = clock::mono().saturating_add(duration);
    }

    /// Runs an operation that cannot fail.
    pub(super) async fn run<R>(&self, point: &Point, operation: impl FnOnce() -> R) -> R {
        self.send().await;
        pass(point, Side::Before).await;
        self.respond(point, operation()).await.0
    }

    pub(super) async fn try_run<R>(
        &self,
        point: &Point,
        operation: impl FnOnce() -> R,
    ) -> Result<R, RemoteError> {
        self.send().await;
        let kind = match self.admit(point).await {
            Err(RemoteErrorKind::NoResponse) => {
                sleep(CONNECT_TIMEOUT).await;
                RemoteErrorKind::NoResponse
            }
            Err(kind) => kind,
            Ok(()) => match self.respond(point, operation()).await {
                (result, true) => return Ok(result),
                _ => RemoteErrorKind::NoResponse,
            },
        };
        let error = RemoteError {
            service: Arc::clone(&self.name),
            kind,
        };
        timeline::note(format_args!("{} failed: {error}", point.name));
        Err(error)
    }

    async fn send(&self) {
        let is_slow = observer::is_caller_aimed_at() && draw::percent(SLOW_PERCENT);
        sleep(draw::ms(if is_slow {
            SLOW_MS
        } else {
            self.latency_ms.clone()
        }))
        .await;
    }

    async fn admit(&self, point: &Point) -> Result<(), RemoteErrorKind> {
        use RemoteErrorKind::{NoResponse, Rejected, Throttled, Unavailable};
        const THROTTLED: RemoteErrorKind = Throttled {
            retry_after: RETRY_AFTER,
        };
        if observer::is_caller_isolated() {
            return Err(NoResponse);
        }
        if clock::mono() < *lock(&self.down_until) {
            return Err(Unavailable);
        }
        match pass(point, Side::Before).await {
            Passage::Rejected(Action::IsolatedError) => Err(Rejected),
            Passage::Rejected(Action::RetriableError) => Err(THROTTLED),
            Passage::Rejected(_) if point.kind == PointKind::Remote => {
                Err(draw::pick(&[Unavailable, Rejected, THROTTLED, NoResponse]))
            }
            Passage::Rejected(_) => Err(draw::pick(&[Unavailable, Rejected, NoResponse])),
            Passage::Free | Passage::Held => Ok(()),
        }
    }

    /// Returns the result, and whether it reaches the caller.
    async fn respond<R>(&self, point: &Point, result: R) -> (R, bool) {
        let is_answered = pass(point, Side::After).await == Passage::Free;
        sleep(draw::ms(self.latency_ms.clone())).await;
        (result, is_answered)
    }
}

/// Waits while an aimed fault holds the calling process at a step. The step stays `Held` if the fault loses its response.
async fn pass(point: &Point, side: Side) -> Passage {
    match observer::reach(point, side) {
        (held, Some(gate)) => guest::watch(gate).await.map_or(held, |()| Passage::Free),
        (passage, None) => passage,
    }
}
