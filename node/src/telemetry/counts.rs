//! What a node counts of its own work. Whoever works adds to it, a few times for a request and never for a record; operators
//! read it when they like.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use highwater_core::api::Origin;
use highwater_core::coordinator::{GroupState, Phase};
use highwater_core::wire::{Str, frame};
use highwater_core::{LogId, Notice};

use super::topic_bytes::{RecordBytes, TopicBytes};
use crate::io::clock;

/// Upper bounds of the spans that are told apart, in microseconds. What takes longer than the last is counted behind it.
pub(crate) const BOUNDS: [u64; 8] = [
    250, 1_000, 4_000, 16_000, 64_000, 250_000, 1_000_000, 4_000_000,
];

/// Counts of a node.
#[derive(Debug)]
pub(crate) struct Counts {
    /// When the process began, in milliseconds since 1970.
    pub(crate) began_ms: i64,
    /// Clients are let in.
    pub(crate) open: AtomicBool,
    /// The metadata quorum works, as far as this voter can tell.
    pub(crate) has_quorum: AtomicBool,
    /// Replicas that left, and that joined, the ISR of a partition that this broker leads.
    pub(crate) isr_shrinks: AtomicU64,
    pub(crate) isr_expands: AtomicU64,
    /// Times that this broker became the leader of a partition.
    pub(crate) leaderships: AtomicU64,
    /// Brokers that returned without the last copy of a partition, while this node was the active controller.
    pub(crate) data_losses: AtomicU64,
    /// Rebalances that groups completed.
    pub(crate) rebalances: AtomicU64,
    /// Failed TLS handshakes and SASL logins.
    pub(crate) failed_logins: AtomicU64,
    /// Requests that the authorizer denied, as a whole or in part.
    pub(crate) denials: AtomicU64,
    /// Responses with a throttle, and connections that a quota delayed or closed.
    pub(crate) throttles: AtomicU64,
    /// Bytes of batches that were uploaded to the object store, and that consumers got from it.
    pub(crate) uploaded_bytes: AtomicU64,
    pub(crate) remote_fetched_bytes: AtomicU64,
    /// Failures of the object store, by operation and cause.
    remote_errors: Mutex<BTreeMap<(&'static str, &'static str), u64>>,
    /// Error codes in responses, by API key and code.
    errors: Mutex<BTreeMap<(i16, i16), u64>>,
    /// Record bytes from and to clients, by log, since the last scrape.
    logs: Mutex<BTreeMap<LogId, RecordBytes>>,
    topics: Mutex<TopicBytes>,
    clients: Traffic,
    brokers: Traffic,
}

impl Counts {
    /// Nothing has been done yet.
    pub(crate) fn new() -> Self {
        Self {
            began_ms: clock::wall_ms(),
            open: AtomicBool::new(false),
            has_quorum: AtomicBool::new(false),
            isr_shrinks: AtomicU64::new(0),
            isr_expands: AtomicU64::new(0),
            leaderships: AtomicU64::new(0),
            data_losses: AtomicU64::new(0),
            rebalances: AtomicU64::new(0),
            failed_logins: AtomicU64::new(0),
            denials: AtomicU64::new(0),
            throttles: AtomicU64::new(0),
            uploaded_bytes: AtomicU64::new(0),
            remote_fetched_bytes: AtomicU64::new(0),
            remote_errors: Mutex::default(),
            errors: Mutex::default(),
            logs: Mutex::default(),
            topics: Mutex::default(),
            clients: Traffic::new(),
            brokers: Traffic::new(),
        }
    }

    /// Counts an event of the core.
    pub(crate) fn on_note(&self, note: &Notice) {
        let add =
            |counter: &AtomicU64, count: usize| counter.fetch_add(count as u64, Ordering::Relaxed);
        match note {
            Notice::IsrChanged { from, to, .. } => {
                add(
                    &self.isr_shrinks,
                    from.iter().filter(|id| !to.contains(id)).count(),
                );
                add(
                    &self.isr_expands,
                    to.iter().filter(|id| !from.contains(id)).count(),
                );
            }
            Notice::SegmentUploaded { bytes, .. } => _ = add(&self.uploaded_bytes, *bytes as usize),
            Notice::RemoteFetched { log, bytes } => {
                add(&self.remote_fetched_bytes, *bytes as usize);
                self.on_fetched(*log, *bytes);
            }
            Notice::RemoteFailed {
                operation, error, ..
            } => {
                *lock(&self.remote_errors)
                    .entry((operation, error.cause.name()))
                    .or_default() += 1
            }
            Notice::DataLost { .. } => _ = add(&self.data_losses, 1),
            Notice::AccessDenied { .. } => _ = add(&self.denials, 1),
            Notice::LeaderStarted { .. } => _ = add(&self.leaderships, 1),
            Notice::GroupStateChanged {
                state: Phase::Stable,
                ..
            }
            | Notice::StreamsGroupStateChanged {
                state: GroupState::Stable,
                ..
            }
            | Notice::ConsumerGroupStateChanged {
                state: GroupState::Stable,
                ..
            } => _ = add(&self.rebalances, 1),
            _ => {}
        }
    }

    /// Counts the error codes of a response.
    pub(crate) fn on_errors(&self, api: i16, codes: &[i16]) {
        for &code in codes {
            *lock(&self.errors).entry((api, code)).or_default() += 1;
        }
    }

    /// Returns how often each API responded with each error code.
    pub(crate) fn errors(&self) -> BTreeMap<(i16, i16), u64> {
        lock(&self.errors).clone()
    }

    /// Returns the failures of the object store, by operation and cause.
    pub(crate) fn remote_errors(&self) -> BTreeMap<(&'static str, &'static str), u64> {
        lock(&self.remote_errors).clone()
    }

    /// Counts record bytes that a leader appended.
    pub(crate) fn on_appended(&self, log: LogId, bytes: u64) {
        lock(&self.logs).entry(log).or_default().received += bytes;
    }

    /// Counts record bytes that were sent to a consumer.
    pub(crate) fn on_fetched(&self, log: LogId, bytes: u64) {
        lock(&self.logs).entry(log).or_default().sent += bytes;
    }

    pub(crate) fn on_log_removed(&self, log: LogId) {
        let bytes = lock(&self.logs).remove(&log).unwrap_or_default();
        lock(&self.topics).on_log_removed(log, bytes);
    }

    /// Returns the record bytes of the topics of `logs`, which are all logs of this broker.
    pub(crate) fn topic_bytes<'a>(
        &self,
        logs: impl Iterator<Item = (LogId, &'a Str)>,
    ) -> BTreeMap<Str, RecordBytes> {
        let mut totals = lock(&self.topics);
        // The data path needs the lock of `logs`, so that is held for one log at a time.
        totals.collect(logs, |log| {
            lock(&self.logs).remove(&log).unwrap_or_default()
        })
    }

    /// Of connections that came in there.
    pub(crate) fn of(&self, origin: Origin) -> &Traffic {
        match origin {
            Origin::Client => &self.clients,
            Origin::Broker => &self.brokers,
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// What went over connections.
#[derive(Debug)]
pub(crate) struct Traffic {
    /// Connections that began, and that have ended.
    pub(crate) opened: AtomicU64,
    pub(crate) closed: AtomicU64,
    /// Bytes of requests.
    pub(crate) received: AtomicU64,
    /// Bytes of answers.
    pub(crate) sent: AtomicU64,
    /// By the place of the API in the table of all.
    answered: Box<[Times]>,
}

impl Traffic {
    fn new() -> Self {
        let answered = frame::apis().iter().map(|_| Times::default());
        Self {
            opened: AtomicU64::new(0),
            closed: AtomicU64::new(0),
            received: AtomicU64::new(0),
            sent: AtomicU64::new(0),
            answered: answered.collect(),
        }
    }

    /// A request of this API was answered, with so many bytes, so long after it had arrived.
    pub(crate) fn answered(&self, api: i16, bytes: u64, took: Duration) {
        self.sent.fetch_add(bytes, Ordering::Relaxed);
        if let Ok(at) = frame::apis().binary_search_by_key(&api, |spec| spec.key) {
            self.answered[at].note(took);
        }
    }

    /// The names of APIs, and how long their requests took.
    pub(crate) fn apis(&self) -> impl Iterator<Item = (&'static str, &Times)> + '_ {
        let names = frame::apis().iter().map(|spec| spec.name);
        names.zip(&self.answered)
    }
}

/// How long something took, each time.
#[derive(Debug, Default)]
pub(crate) struct Times {
    /// How often it took at most so long as each bound, but longer than the one before; at last, how often it took longer.
    counts: [AtomicU64; BOUNDS.len() + 1],
    /// All of them together, in microseconds.
    total: AtomicU64,
}

impl Times {
    /// It took so long once more.
    pub(crate) fn note(&self, took: Duration) {
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let at = BOUNDS.partition_point(|&bound| bound < micros);
        self.counts[at].fetch_add(1, Ordering::Relaxed);
        self.total.fetch_add(micros, Ordering::Relaxed);
    }

    /// How often it took so long, span by span, and how long all together.
    pub(crate) fn read(&self) -> ([u64; BOUNDS.len() + 1], Duration) {
        let counts = std::array::from_fn(|at| self.counts[at].load(Ordering::Relaxed));
        let total = Duration::from_micros(self.total.load(Ordering::Relaxed));
        (counts, total)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_belongs_to_the_span_below_it() {
        let times = Times::default();
        for micros in [0, 250, 251, 4_000_000, 4_000_001] {
            times.note(Duration::from_micros(micros));
        }
        let (counts, total) = times.read();
        assert_eq!(counts, [2, 1, 0, 0, 0, 0, 0, 1, 1]);
        assert_eq!(total, Duration::from_micros(8_000_502));
    }
}
