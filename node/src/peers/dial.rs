//! Reaching a broker that may be away.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use highwater_core::mutant;
use highwater_security::ClientSecurity;
use tokio::sync::Notify;

use super::login::Connection;
use super::lookup::Lookup;
use crate::io::{clock, net};
use crate::runtime::time::within;

/// Rest after a first failure. It doubles with each further one.
const FIRST_REST: Duration = Duration::from_millis(50);

/// The longest rest: a broker that is back is reached after so long.
const LONGEST_REST: Duration = Duration::from_secs(1);

/// Signs of life of a broker: one that calls us can be called, whatever our last attempt came to.
#[derive(Debug, Default)]
pub(super) struct Seen {
    times: AtomicU64,
    again: Notify,
}

impl Seen {
    pub(super) fn note(&self) {
        self.times.fetch_add(1, Ordering::Relaxed);
        self.again.notify_waiters();
    }

    fn times(&self) -> u64 {
        self.times.load(Ordering::Relaxed)
    }
}

/// Connects to one broker, and rests between attempts that fail.
#[derive(Debug)]
pub(super) struct Dial {
    lookup: Lookup,
    connect_timeout: Duration,
    seen: Arc<Seen>,
    /// The length of the next rest.
    rest: Duration,
    /// No attempt before, unless the broker was seen since the last one.
    not_before: Duration,
    seen_then: u64,
    security: ClientSecurity,
    /// The last authentication failure that was logged.
    logged: String,
}

impl Dial {
    pub(super) fn new(lookup: Lookup, connect_timeout: Duration, seen: Arc<Seen>) -> Self {
        Self {
            lookup,
            connect_timeout,
            seen,
            rest: FIRST_REST,
            not_before: Duration::ZERO,
            seen_then: 0,
            security: ClientSecurity::default(),
            logged: String::new(),
        }
    }

    pub(super) fn with_security(self, security: ClientSecurity) -> Self {
        Self { security, ..self }
    }

    pub(super) fn address(&self) -> &str {
        self.lookup.name()
    }

    /// True if an attempt may be made now.
    pub(super) fn is_rested(&self) -> bool {
        clock::mono() >= self.not_before || self.seen.times() != self.seen_then
    }

    /// Waits until an attempt may be made.
    pub(super) async fn rest(&self) {
        while !self.is_rested() {
            tokio::select! {
                biased;
                () = self.seen.again.notified() => {}
                () = clock::sleep_until(self.not_before) => {}
            }
        }
    }

    /// Connects.
    ///
    /// # Errors
    /// If the broker does not answer.
    pub(super) async fn connect(&mut self) -> io::Result<Connection> {
        let connected = async {
            Connection::secure(self.try_addresses().await?, self.address(), &self.security).await
        }
        .await;
        if let Err(error) = &connected {
            self.log_if_denied(error);
            self.failed();
        }
        connected
    }

    /// Logs a failure of TLS or SASL, unless it is the same as the last one. With TLS 1.3 it can come after the handshake.
    pub(super) fn log_if_denied(&mut self, error: &io::Error) {
        if error.kind() == io::ErrorKind::PermissionDenied && self.logged != error.to_string() {
            self.logged = error.to_string();
            tracing::warn!(event = "peer_authentication_failed", address = self.address(), %error, "cannot authenticate with another node");
        }
    }

    async fn try_addresses(&self) -> io::Result<(net::Reader, net::Writer)> {
        mutant!(LookupWithinConnectTimeout => return within(self.connect_timeout, net::connect(self.address())).await);
        let mut connected = Err(io::ErrorKind::AddrNotAvailable.into());
        for address in self.lookup.addresses().await? {
            connected = within(self.connect_timeout, net::connect_peer(address)).await;
            if connected.is_ok() {
                break;
            }
        }
        connected
    }

    /// An attempt came to nothing.
    pub(super) fn failed(&mut self) {
        self.not_before = clock::mono() + self.rest;
        self.rest = (self.rest * 2).min(LONGEST_REST);
        self.seen_then = self.seen.times();
    }

    /// The connection was of use.
    pub(super) fn worked(&mut self) {
        self.rest = FIRST_REST;
        self.not_before = Duration::ZERO;
        self.logged.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;

    #[test]
    fn rests_grow_until_a_connection_is_of_use() {
        process::run(async {
            let mut dial = Dial::new(Lookup::new("nowhere:1"), Duration::ZERO, Arc::default());
            let rest_after = |dial: &mut Dial| {
                dial.failed();
                dial.not_before.saturating_sub(clock::mono())
            };
            for _ in 0..10 {
                assert!(rest_after(&mut dial) <= LONGEST_REST);
            }
            assert!(rest_after(&mut dial) > LONGEST_REST / 2 && !dial.is_rested());
            dial.worked();
            assert!(dial.is_rested());
            assert!(rest_after(&mut dial) <= FIRST_REST);
        });
    }
}
