//! A stand-in for a remote service.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use highwater_io_sim::clock;
use highwater_testkit::delivery::Entry;
use highwater_testkit::{Point, PointKind};

use super::Effects;
use super::service::{RemoteError, Service};
use crate::library::cluster::lock;
use crate::library::timeline;

/// A remote service with effects that cannot be undone, such as a payment provider. Clones refer to the same service.
///
/// Aimed faults strike just before and after each call. They also reject or throttle it, lose or delay its response, and cause outages. A
/// partitioned process cannot reach the service.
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
    service: Service,
    state: Arc<Mutex<RemoteState>>,
}

#[derive(Default, Debug)]
struct RemoteState {
    effects: Vec<Entry>,
    /// The first response for each idempotency key.
    responses: BTreeMap<String, Box<dyn Any + Send>>,
}

impl Remote {
    /// Returns a service that has had no call.
    pub fn new(name: &str) -> Self {
        Self {
            service: Service::new(name, 2..10),
            state: Arc::default(),
        }
    }

    /// Causes an effect for the input record with the key `id`, unless an earlier call had the same idempotency key.
    ///
    /// # Errors
    /// If a fault strikes. [`RemoteError::kind`] says whether the effect may have happened.
    pub async fn call(
        &self,
        id: impl Into<Bytes>,
        idempotency_key: Option<&str>,
    ) -> Result<(), RemoteError> {
        self.call_with(id, idempotency_key, || ()).await
    }

    /// Like [`Self::call`], but returns data, such as a receipt. `respond` runs when the effect happens. A later call with the same
    /// idempotency key gets the same data.
    ///
    /// # Errors
    /// As [`Self::call`].
    ///
    /// # Panics
    /// If an earlier call with this idempotency key returned another type.
    pub async fn call_with<R: Clone + Send + 'static>(
        &self,
        id: impl Into<Bytes>,
        idempotency_key: Option<&str>,
        respond: impl FnOnce() -> R,
    ) -> Result<R, RemoteError> {
        let (id, point) = (
            id.into(),
            Point::at_service(PointKind::Remote, &self.service.name, ""),
        );
        let result = self
            .service
            .try_run(&point, || self.apply(&id, idempotency_key, respond))
            .await;
        result.inspect_err(|error| {
            timeline::tell(
                madsim::plugin::node(),
                &id,
                format_args!("gets an error: {error}"),
            )
        })
    }

    /// Makes a call without an effect, such as a look-up, and returns what `respond` returns. `step` names the call in reports. Use a
    /// constant, because each name gets its own faults.
    ///
    /// # Errors
    /// As [`Self::call`].
    pub async fn query<R>(
        &self,
        step: &str,
        respond: impl FnOnce() -> R,
    ) -> Result<R, RemoteError> {
        let point = Point::at_service(PointKind::Remote, &self.service.name, step);
        self.service.try_run(&point, respond).await
    }

    /// Makes every call fail for `duration` from now. A later call of this method replaces this one.
    pub fn fail_for(&self, duration: Duration) {
        self.service.fail_for(duration);
    }

    fn apply<R: Clone + Send + 'static>(
        &self,
        id: &Bytes,
        idempotency_key: Option<&str>,
        respond: impl FnOnce() -> R,
    ) -> R {
        let name = &self.service.name;
        let tell = |outcome| {
            let key = idempotency_key.map_or_else(
                || "no idempotency key".to_owned(),
                |key| format!("the idempotency key {key}"),
            );
            timeline::tell(
                madsim::plugin::node(),
                id,
                format_args!("{outcome} {name}, with {key}"),
            );
        };
        if let Some(key) = idempotency_key
            && let Some(first) = lock(&self.state).responses.get(key)
        {
            tell("is recognised as a repeat by");
            let first = first.downcast_ref::<R>();
            return first
                .expect("calls with one idempotency key must return one type")
                .clone();
        }
        tell("takes effect at");
        // It may look at this service, so the state must not be locked.
        let response = respond();
        let mut state = lock(&self.state);
        let position = format!("call {}", state.effects.len() + 1);
        state.effects.push(Entry::new(
            id.clone(),
            name.to_string(),
            position,
            clock::wall_ms(),
        ));
        if let Some(key) = idempotency_key {
            state
                .responses
                .insert(key.to_owned(), Box::new(response.clone()));
        }
        response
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
            name: self.service.name.to_string(),
            list: Box::new(move || lock(&state).effects.clone()),
        }
    }
}
