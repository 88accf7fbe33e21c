//! How the last attempt to send Raft messages to each address ended, so that a node that cannot join can say why.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Bounds the addresses, which other nodes choose.
const MAX_ADDRESSES: usize = 64;

#[derive(Clone, Debug, Default)]
pub(crate) struct Attempts(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// The last error of each address, or `None` while its connection works.
    errors: BTreeMap<String, Option<String>>,
    has_received: bool,
}

impl Attempts {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn record(&self, address: &str, error: Option<String>) {
        let errors = &mut self.state().errors;
        if errors.len() < MAX_ADDRESSES || errors.contains_key(address) {
            errors.insert(address.to_owned(), error);
        }
    }

    pub(super) fn on_connected(&self, address: &str) {
        self.record(address, None);
    }

    pub(super) fn on_connect_failed(&self, address: &str, error: &io::Error) {
        self.record(address, Some(format!("cannot connect: {error}")));
    }

    /// The other side has closed a connection right after it was opened.
    pub(super) fn on_rejected(&self, address: &str) {
        let why = "closes the connection: it is no controller listener, has other security settings, or belongs to another cluster";
        self.record(address, Some(why.to_owned()));
    }

    pub(super) fn on_received(&self) {
        self.state().has_received = true;
    }

    /// Describes each address. Responses come on connections that the other nodes open to `own_address`.
    pub(crate) fn describe(&self, own_address: &str) -> String {
        let state = self.state();
        let describe = |(address, error): (&String, &Option<String>)| match error {
            Some(error) => format!("{address}: {error}"),
            None if state.has_received => format!("{address}: connected"),
            None => format!(
                "{address}: connected, but no node has responded to this node's address {own_address}"
            ),
        };
        Vec::from_iter(state.errors.iter().map(describe)).join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_has_its_own_cause() {
        let attempts = Attempts::default();
        attempts.on_connect_failed("a:1", &io::ErrorKind::ConnectionRefused.into());
        attempts.on_connected("b:1");
        attempts.on_rejected("b:1");
        attempts.on_connected("c:1");
        let text = attempts.describe("me:1");
        for part in [
            "a:1: cannot connect: connection refused",
            "b:1: closes",
            "c:1: connected, but",
            "me:1",
        ] {
            assert!(text.contains(part), "{text}");
        }
        attempts.on_received();
        assert!(attempts.describe("me:1").ends_with("c:1: connected"));
    }
}
