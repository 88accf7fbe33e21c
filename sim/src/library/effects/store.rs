//! A stand-in for a database.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use highwater_testkit::{Point, PointKind};

use super::Effects;
use super::service::{RemoteError, Service};
use crate::library::cluster::lock;
use crate::library::timeline;

/// A database that survives every crash. Clones refer to the same data.
///
/// Create it inside the test's body, and give a clone to each process. Aimed faults strike just before and after each transaction.
///
/// ```
/// use highwater_sim::{Simulation, Store};
///
/// Simulation::new().nodes(1).seeds(1).run(async |_| {
///     let shipments = Store::new("shipments", Vec::new());
///     shipments.try_transaction("insert", |rows| rows.push("order-1")).await.unwrap();
///     assert_eq!(shipments.read(Vec::len), 1);
/// });
/// ```
#[derive(Debug)]
pub struct Store<T> {
    service: Service,
    data: Arc<Mutex<T>>,
}

impl<T> Clone for Store<T> {
    fn clone(&self) -> Self {
        Self {
            service: self.service.clone(),
            data: Arc::clone(&self.data),
        }
    }
}

impl<T> Store<T> {
    /// Returns a store with this content.
    pub fn new(name: &str, data: T) -> Self {
        Self {
            service: Service::new(name, 1..4),
            data: Arc::new(Mutex::new(data)),
        }
    }

    /// Reads and changes the data atomically and durably, which takes a few milliseconds. `step` names the transaction in reports.
    /// Use a constant, because each name gets its own faults.
    ///
    /// # Errors
    /// If a fault rejects the transaction or loses its response, during an outage, or if the process is partitioned.
    pub async fn try_transaction<R>(
        &self,
        step: &str,
        change: impl FnOnce(&mut T) -> R,
    ) -> Result<R, RemoteError> {
        let point = Point::at_service(PointKind::FallibleStore, &self.service.name, step);
        self.service
            .try_run(&point, || self.apply(&point, change))
            .await
    }

    /// Like [`Self::try_transaction`], but no fault makes it fail. So it leaves the caller's handling of errors untested.
    pub async fn transaction<R>(&self, step: &str, change: impl FnOnce(&mut T) -> R) -> R {
        let point = Point::at_service(PointKind::Store, &self.service.name, step);
        self.service
            .run(&point, || self.apply(&point, change))
            .await
    }

    fn apply<R>(&self, point: &Point, change: impl FnOnce(&mut T) -> R) -> R {
        let result = change(&mut lock(&self.data));
        timeline::note(format_args!("transaction: {}", point.name));
        result
    }

    /// Makes [`Self::try_transaction`] fail for `duration` from now. A later call replaces this one.
    pub fn fail_for(&self, duration: Duration) {
        self.service.fail_for(duration);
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
        Effects::new(&self.service.name, move || store.read(&ids))
    }
}
