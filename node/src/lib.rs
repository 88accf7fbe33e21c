//! A node: the I/O around the core. It reads requests, writes and fsyncs logs, and sends responses. The core makes every decision.
//!
//! ARCHITECTURE.md describes the parts, and `ci/tools/house` checks that each imports only the parts below it.
//!
//! This crate is internal to Highwater. Any release may change it.

mod config;
mod embedded;
// Only for the `highwater` binary. It has hyper's types, and is not part of this crate's API.
pub mod http;
mod io;
mod monitoring;
mod network;
mod peers;
mod quorum;
mod run;
mod runtime;
mod shard;
mod storage;
mod telemetry;
#[cfg(test)]
mod testing;
mod tiering;
mod transport;

/// What the simulator needs to check a node's promises against its disk.
#[cfg(simulated)]
pub mod audit {
    pub use crate::quorum::audit::MetadataLog;
    pub use crate::storage::audit::recover_logs;
    pub use crate::telemetry::audit::{Step, set_auditor};
}

pub use config::properties::Properties;
pub use config::security::SecuritySettings;
pub use config::settings::{Listener, MaxConnections, RemoteSettings, Settings, SettingsError};
pub use embedded::Embedded;
pub use quorum::{Recovered, Recovery, RecoveryKind, journals_agree, preflight, recover};
pub use run::{run, run_embedded};
pub use storage::Journaled;
pub use telemetry::APPLY_LOG_LEVELS;
#[cfg(simulated)]
pub use telemetry::events::{NodeEvent, observe};
pub use tiering::read_index as read_remote_index;
