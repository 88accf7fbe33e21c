//! TLS on rustls, configured with Kafka's `ssl.*` keys.

#[cfg(feature = "tls")]
mod certificate;
#[cfg(feature = "tls")]
mod config;
#[cfg(feature = "tls")]
mod ec_key;
#[cfg(feature = "tls")]
mod https;
#[cfg(feature = "tls")]
mod session;
#[cfg(feature = "tls")]
mod stores;
pub mod stream;
#[cfg(feature = "tls")]
mod trust;
#[cfg(feature = "tls")]
mod verify;

use std::io;

cfg_select! {
    feature = "tls" => {
        pub use config::Tls;
        pub use https::http_agent;
        use session::Session;
    }
    _ => {
        pub use crate::without_tls::Tls;
        use crate::without_tls::Session;
    }
}

/// Which side of a connection a configuration is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// A client.
    Client,
    /// A listener.
    Server {
        /// The listener authenticates clients otherwise, or not at all, so only its own `ssl.client.auth` applies (KIP-684).
        ignores_shared_client_auth: bool,
        /// The node also connects to this listener of other nodes.
        connects: bool,
    },
}

/// An error that a retry does not cure.
pub(crate) fn denied(why: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, why.into())
}
