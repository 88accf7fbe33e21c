//! A node: the plumbing around the core. It reads frames, writes logs, syncs them and sends replies; every
//! decision is the core's.

mod boot;
mod budget;
mod conn;
mod counts;
mod data_format;
mod demands;
mod descriptors;
mod embedded;
mod events;
mod framing;
mod guests;
mod idle;
mod incarnations;
mod instant;
mod io;
mod listen;
mod logs;
mod notes;
mod notices;
mod operators;
mod outlet;
mod peers;
mod properties;
mod quorum;
mod ranges;
mod remote;
mod reply;
mod run;
mod security;
mod settings;
mod shell;
mod transport;
mod unsent;
mod within;
mod workers;

pub use embedded::Embedded;
#[cfg(simulated)]
pub use events::{NodeEvent, observe};
pub use guests::MaxConnections;
pub use properties::Properties;
pub use quorum::{Recovered, Recovery, RecoveryKind, journals_agree, recover};
pub use remote::{RemoteSettings, read_index as read_remote_index};
pub use run::{run, run_embedded};
pub use security::SecuritySettings;
pub use settings::{Listener, Settings, SettingsError};
