//! Stand-ins for what an application changes outside Kafka: a durable store and a remote service.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use highwater_io_sim::clock;
use highwater_testkit::delivery::Entry;
use highwater_testkit::{PointKind, Side};

use crate::library::cluster::{lock, observer};
use crate::library::{draw, timeline};

/// How long a call waits before it fails, if its process is partitioned.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The IDs of an application's effects, for [`Cluster::assert_effects`](crate::Cluster::assert_effects).
pub struct Effects {
    name: String,
    list: Box<dyn Fn() -> Vec<Entry> + Send + Sync>,
}

impl fmt::Debug for Effects {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Effects")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl Effects {
    /// Returns the effects that `ids` lists, each by the key of the input record that has caused it. Use it for a fake of your own.
    pub fn new<I: Into<Bytes>>(
        name: &str,
        ids: impl Fn() -> Vec<I> + Send + Sync + 'static,
    ) -> Self {
        let sequence = name.to_owned();
        // The time of such an effect is unknown.
        let entry = move |(number, id): (u64, I)| {
            Entry::new(id.into(), sequence.clone(), format!("entry {number}"), 0)
        };
        Self {
            name: name.to_owned(),
            list: Box::new(move || (1..).zip(ids()).map(&entry).collect()),
        }
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn list(&self) -> Vec<Entry> {
        (self.list)()
    }
}

/// Waits while an aimed fault holds the calling process at a step. Returns false if the fault loses the step's response.
async fn pass(kind: PointKind, name: &str, side: Side) -> bool {
    match observer::reach(kind, name, side) {
        Some(gate) => gate.await.is_ok(),
        None => true,
    }
}

/// A database that survives every crash. Clones refer to the same data.
///
/// Create it inside the test's body, and give a clone to each process. Aimed faults strike just before and after each transaction.
///
/// ```
/// use highwater_sim::{Simulation, Store};
///
/// Simulation::new().nodes(1).seeds(1).run(async |_| {
///     let shipments = Store::new("shipments", Vec::new());
///     shipments.transaction("insert", |rows| rows.push("order-1")).await;
///     assert_eq!(shipments.read(Vec::len), 1);
/// });
/// ```
#[derive(Debug)]
pub struct Store<T> {
    name: Arc<str>,
    data: Arc<Mutex<T>>,
}

impl<T> Clone for Store<T> {
    fn clone(&self) -> Self {
        Self {
            name: Arc::clone(&self.name),
            data: Arc::clone(&self.data),
        }
    }
}

impl<T> Store<T> {
    /// Returns a store with this content.
    pub fn new(name: &str, data: T) -> Self {
        Self {
            name: name.into(),
            data: Arc::new(Mutex::new(data)),
        }
    }

    /// Reads and changes the data atomically and durably, which takes a few milliseconds. `step` names the transaction in reports.
    /// Use a constant, because each name gets its own faults.
    pub async fn transaction<R>(&self, step: &str, change: impl FnOnce(&mut T) -> R) -> R {
        let name = format!("{} {step}", self.name);
        clock::sleep(draw::ms(1..4)).await;
        pass(PointKind::Store, &name, Side::Before).await;
        let result = change(&mut lock(&self.data));
        timeline::note(format_args!("transaction: {name}"));
        pass(PointKind::Store, &name, Side::After).await;
        clock::sleep(draw::ms(1..4)).await;
        result
    }

    /// Reads the data at once, for a test's assertions.
    pub fn read<R>(&self, read: impl FnOnce(&T) -> R) -> R {
        read(&lock(&self.data))
    }

    /// Returns the effects that `ids` finds in the data, each by the key of the input record that has caused it.
    pub fn effects<I: Into<Bytes>>(
        &self,
        ids: impl Fn(&T) -> Vec<I> + Send + Sync + 'static,
    ) -> Effects
    where
        T: Send + 'static,
    {
        let store = self.clone();
        Effects::new(&self.name, move || store.read(&ids))
    }
}

/// A call of a [`Remote`] that got no response. The effect may have happened.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RemoteError {
    service: Arc<str>,
}

impl fmt::Display for RemoteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "no response from {}", self.service)
    }
}

impl std::error::Error for RemoteError {}

/// A remote service with effects that cannot be undone, such as a payment provider. Clones refer to the same service.
///
/// Aimed faults strike just before and after each call, and lose and delay its response. A partitioned process cannot reach it.
///
/// ```
/// use highwater_sim::{Remote, Simulation};
///
/// Simulation::new().nodes(1).seeds(1).run(async |_| {
///     let cards = Remote::new("cards");
///     cards.call("order-1", Some("charge-order-1")).await.unwrap();
///     cards.call("order-1", Some("charge-order-1")).await.unwrap();
///     assert_eq!(cards.ids(), ["order-1"]);
/// });
/// ```
#[derive(Clone, Debug)]
pub struct Remote {
    name: Arc<str>,
    state: Arc<Mutex<RemoteState>>,
}

#[derive(Default, Debug)]
struct RemoteState {
    effects: Vec<Entry>,
    idempotency_keys: BTreeSet<String>,
}

impl Remote {
    /// Returns a service that has had no call.
    pub fn new(name: &str) -> Self {
        Self {
            name: name.into(),
            state: Arc::default(),
        }
    }

    /// Causes an effect for the input record with the key `id`, unless an earlier call had the same idempotency key.
    ///
    /// # Errors
    /// If no response arrives. The caller cannot know whether the effect has happened.
    pub async fn call(
        &self,
        id: impl Into<Bytes>,
        idempotency_key: Option<&str>,
    ) -> Result<(), RemoteError> {
        let (id, error) = (
            id.into(),
            RemoteError {
                service: Arc::clone(&self.name),
            },
        );
        clock::sleep(draw::ms(2..10)).await;
        if observer::is_caller_isolated() {
            clock::sleep(CONNECT_TIMEOUT).await;
            return Err(error);
        }
        pass(PointKind::Remote, &self.name, Side::Before).await;
        self.apply(id, idempotency_key);
        let is_answered = pass(PointKind::Remote, &self.name, Side::After).await;
        clock::sleep(draw::ms(2..10)).await;
        if is_answered { Ok(()) } else { Err(error) }
    }

    fn apply(&self, id: Bytes, idempotency_key: Option<&str>) {
        let (mut state, name) = (lock(&self.state), &self.name);
        let is_new =
            idempotency_key.is_none_or(|key| state.idempotency_keys.insert(key.to_owned()));
        let key = idempotency_key.map_or_else(
            || "no idempotency key".to_owned(),
            |key| format!("the idempotency key {key}"),
        );
        let outcome = if is_new {
            "takes effect at"
        } else {
            "is recognised as a repeat by"
        };
        timeline::tell(
            madsim::plugin::node(),
            &id,
            format_args!("{outcome} {name}, with {key}"),
        );
        if is_new {
            let position = format!("call {}", state.effects.len() + 1);
            state
                .effects
                .push(Entry::new(id, name.to_string(), position, clock::wall_ms()));
        }
    }

    /// Returns the IDs of the effects so far, in their order.
    pub fn ids(&self) -> Vec<Bytes> {
        lock(&self.state)
            .effects
            .iter()
            .map(|effect| effect.id.clone())
            .collect()
    }

    /// Returns the effects, for an assertion.
    pub fn effects(&self) -> Effects {
        let state = Arc::clone(&self.state);
        Effects {
            name: self.name.to_string(),
            list: Box::new(move || lock(&state).effects.clone()),
        }
    }
}
