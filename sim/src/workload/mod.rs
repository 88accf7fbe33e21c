//! What clients do all day.

pub(crate) mod access;
pub(crate) mod application;
pub(crate) mod backup;
pub(crate) mod batches;
pub(crate) mod configs;
pub(crate) mod consumer;
pub(crate) mod consumer_protocol;
pub(crate) mod expiry;
pub(crate) mod groups;
mod lane;
pub(crate) mod mirror;
pub(crate) mod plain;
pub(crate) mod producer;
pub(crate) mod quitter;
pub(crate) mod quotas;
pub(crate) mod reborn;
pub(crate) mod revoker;
pub(crate) mod share;
pub(crate) mod steady;
pub(crate) mod steward;
pub(crate) mod table;
pub(crate) mod tiered;
pub(crate) mod upgrade;
pub(crate) mod watcher;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

/// Something that clients are told once: that the topic is there; or that the faults are over, so that producers send
/// nothing new, and all bring what they have begun to an end.
#[derive(Clone, Debug, Default)]
pub(crate) struct Signal(Arc<(AtomicBool, Notify)>);

impl Signal {
    pub(crate) fn tell(&self) {
        self.0.0.store(true, Ordering::Relaxed);
        self.0.1.notify_waiters();
    }

    pub(crate) fn is_told(&self) -> bool {
        self.0.0.load(Ordering::Relaxed)
    }

    /// Waits for it.
    pub(crate) async fn told(&self) {
        while !self.is_told() {
            self.0.1.notified().await;
        }
    }
}
