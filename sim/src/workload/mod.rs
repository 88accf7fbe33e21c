//! What clients do all day.

pub(crate) mod application;
mod batches;
pub(crate) mod consumer;
pub(crate) mod consumer_protocol;
pub(crate) mod expiry;
pub(crate) mod groups;
pub(crate) mod keeper;
mod lane;
pub(crate) mod ledger;
pub(crate) mod plain;
pub(crate) mod producer;
pub(crate) mod quitter;
pub(crate) mod reborn;
pub(crate) mod share;
pub(crate) mod steward;
pub(crate) mod table;
pub(crate) mod tiered;
pub(crate) mod watcher;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use highwater_io_sim::clock;

/// Something that clients are told once: that the topic is there; or that the faults are over, so that producers send
/// nothing new, and all bring what they have begun to an end.
#[derive(Clone, Debug, Default)]
pub(crate) struct Signal(Arc<AtomicBool>);

impl Signal {
    pub(crate) fn tell(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_told(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Waits for it.
    pub(crate) async fn told(&self) {
        while !self.is_told() {
            clock::sleep(Duration::from_millis(5)).await;
        }
    }
}
