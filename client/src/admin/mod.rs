//! Requests that describe a cluster. The command line and the [health check](crate::health) share them.
#![allow(
    missing_docs,
    clippy::missing_errors_doc,
    reason = "hidden, and only for Highwater's own tools"
)]

pub mod brokers;
pub mod complete;
pub mod groups;
pub mod quorum;
pub mod topics;
pub mod transactions;

/// Takes a warning for the user. The operation goes on.
pub type Warn<'a> = &'a dyn Fn(&str);
