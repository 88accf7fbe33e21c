//! TLS and SASL for nodes and clients, configured with Kafka's `ssl.*` and `sasl.*` keys.
//!
//! This crate establishes who a peer is. What that peer may do is decided in [`highwater_core::security`].
//!
//! It opens no Kafka connection itself: [`tls::stream`] wraps any socket, and [`sasl`] maps messages to messages. It does read key
//! stores and call OAuth endpoints, and the functions that do so say that they block.
//!
//! This crate is internal to Highwater. Any release may change it.

mod client;
pub mod jaas;
mod keys;
pub mod mapping;
pub mod placeholder;
pub mod sasl;
pub mod text;
pub mod tls;
#[cfg(not(feature = "tls"))]
mod without_tls;

pub use client::ClientSecurity;
pub use keys::{ConfigError, Keys, Protocol, Secret};
