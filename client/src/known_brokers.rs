//! The brokers that the clients of one program have last seen. With them, a new client finds a cluster whose bootstrap brokers are down.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The advertised addresses of each cluster, by its bootstrap list, because a copy of a `Config` may be changed to name another
/// cluster. Clones share the addresses.
#[derive(Clone, Default, Debug)]
pub struct KnownBrokers(Arc<Mutex<Clusters>>);

type Clusters = BTreeMap<Vec<String>, Vec<String>>;

impl KnownBrokers {
    pub(crate) fn get(&self, bootstrap: &[String]) -> Vec<String> {
        self.lock().get(bootstrap).cloned().unwrap_or_default()
    }

    /// Ignores an empty list, which a broker reports while it starts.
    pub(crate) fn set(&self, bootstrap: &[String], brokers: Vec<String>) {
        if !brokers.is_empty() {
            self.lock().insert(bootstrap.to_vec(), brokers);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Clusters> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
