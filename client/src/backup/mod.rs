//! Backs a cluster up to an object store, and restores it. Only the `highwater` command and the simulator use it.
//!
//! `docs/internals/backup.md` explains the design and the format.
#![allow(
    missing_docs,
    reason = "hidden, and not a part of the library's interface"
)]

pub mod access;
mod archive;
mod commits;
mod copy;
mod create;
mod cut;
mod document;
mod draft;
mod expire;
mod groups;
mod index;
mod manifest;
mod meter;
mod replay;
mod restore;
mod verify;

pub use archive::{Archive, CutName, Entry, Request, Store};
pub use create::{CreateOptions, Created, Creation, TransactionWait};
pub use expire::expire;
pub use manifest::{Log, Manifest, Topic};
pub use meter::Meter;
pub use restore::{Restoration, RestoreOptions};
pub use verify::verify;

use crate::mirror::Error;

/// How the operator is informed.
#[derive(Clone, Copy)]
pub struct Console {
    pub progress: fn(&str),
    pub warn: fn(&str),
    /// Formats a size.
    pub bytes: fn(u64) -> String,
}

/// Adds the next step to an error's message.
fn advise(error: &Error, advice: &str) -> Error {
    Error::fatal(format!("{error}; {advice}"))
}
