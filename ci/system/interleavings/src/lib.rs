//! Runs a log's tail, its fsyncs and its background writes under shuttle, which switches threads at every lock and atomic.
//!
//! The types in `storage` are the node's own (see `build.rs`). The other modules replace what those import.
#![cfg(test)]

mod io;
mod runtime;
#[expect(
    dead_code,
    reason = "the node uses more of its types than these tests do"
)]
mod storage;

mod sync {
    pub(crate) use std::sync::{Arc, OnceLock, PoisonError, Weak};

    pub(crate) use shuttle::sync::{Mutex, MutexGuard, atomic};
}
