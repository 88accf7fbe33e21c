//! The TLS and SASL settings of a node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use highwater_security::tls::Tls;
use highwater_security::{ClientSecurity, Protocol, sasl};
use tokio::sync::Notify;

/// The keys, certificates and users of a node's listeners. [`crate::Properties`] makes them. The default is plaintext everywhere.
#[derive(Clone, Debug, Default)]
pub struct SecuritySettings {
    /// By the name of a client listener.
    pub(crate) clients: BTreeMap<String, ListenerSecurity>,
    pub(crate) controller: ListenerSecurity,
    /// The controller listener is bound to 127.0.0.1, because it lacks the login that clients need.
    pub(crate) is_controller_confined: bool,
    /// For connections to the controller listeners of other nodes.
    pub(crate) peers: ClientSecurity,
    pub(crate) metrics: Option<Arc<Tls>>,
    /// `/metrics` is served only on 127.0.0.1 and ::1.
    pub(crate) are_metrics_local: bool,
    /// For the object store, if it has a trust store.
    pub(crate) store: Option<Arc<Tls>>,
}

impl SecuritySettings {
    /// Returns the security protocol of the client listener with this name.
    pub fn protocol(&self, listener: &str) -> Protocol {
        let security = self.clients.get(listener);
        Protocol {
            has_tls: security.is_some_and(|it| it.tls.is_some()),
            has_sasl: security.is_some_and(|it| it.sasl.is_some()),
        }
    }

    /// Returns true if a Kafka listener, or the connections to other nodes, use TLS.
    pub(crate) fn has_tls(&self) -> bool {
        let mut listeners = self.clients.values().chain([&self.controller]);
        self.peers.tls.is_some() || listeners.any(|listener| listener.tls.is_some())
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ListenerSecurity {
    pub(crate) name: Arc<str>,
    pub(crate) tls: Option<Arc<Tls>>,
    pub(crate) sasl: Option<Arc<Sasl>>,
    /// `listener.name.NAME.max.connections`.
    pub(crate) max_connections: Option<u32>,
    /// `listener.name.NAME.max.connection.creation.rate`.
    pub(crate) max_connection_rate: Option<u32>,
}

#[derive(Debug)]
pub(crate) struct Sasl {
    pub(crate) server: sasl::Server,
    /// `sasl.server.max.receive.size`.
    pub(crate) max_request_bytes: u32,
    /// `connection.failed.authentication.delay.ms`.
    pub(crate) failure_delay: Duration,
    pub(crate) key_refresh: KeyRefresh,
}

/// Connects the logins that need new OAUTHBEARER keys with the task that fetches them.
#[derive(Debug, Default)]
pub(crate) struct KeyRefresh {
    pub(crate) wanted: Notify,
    pub(crate) started: Notify,
    pub(crate) ended: Notify,
    pub(crate) has_failed: AtomicBool,
}
