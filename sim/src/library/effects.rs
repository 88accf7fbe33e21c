//! Stand-ins for what an application changes outside Kafka: a durable store and a remote service.

mod remote;
mod service;
mod store;

use std::fmt;

use bytes::Bytes;
use highwater_testkit::delivery::Entry;

pub use remote::Remote;
pub use service::{RemoteError, RemoteErrorKind};
pub use store::Store;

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
