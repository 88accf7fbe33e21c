//! The faults of one connection: a reset, a delay and a hold.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;

use super::tap::{Tap, new_tap};
use crate::clock;

/// What both ends of a connection share: once it is blown, the connection is reset for both, and what was on its way is
/// lost.
#[derive(Debug, Default)]
pub(crate) struct Fuse {
    blown: AtomicBool,
    told: Notify,
    /// Neither end receives anything before this time.
    delayed_until: Mutex<Duration>,
    /// Neither end receives anything while this is set.
    is_held: AtomicBool,
    /// The connecting end is gone.
    pub(super) has_lost_client: AtomicBool,
    pub(super) tap: Option<Mutex<Box<dyn Tap>>>,
}

impl Fuse {
    pub(super) fn new() -> Self {
        Self {
            tap: new_tap().map(Mutex::new),
            ..Self::default()
        }
    }

    fn delayed_until(&self) -> MutexGuard<'_, Duration> {
        self.delayed_until
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn delay(&self, until: Duration) {
        *self.delayed_until() = until;
    }

    /// Waits until the connection is not delayed.
    pub(super) async fn undelayed(&self) {
        while clock::mono() < *self.delayed_until() && !self.is_blown() {
            clock::sleep(Duration::from_millis(20)).await;
        }
    }

    pub(super) fn set_held(&self, is_held: bool) {
        self.is_held.store(is_held, Ordering::Relaxed);
        self.told.notify_waiters();
    }

    /// Waits until the connection is not held. Returns false if it was reset instead.
    pub(super) async fn released(&self) -> bool {
        while self.is_held.load(Ordering::Relaxed) {
            if self.is_blown() {
                return false;
            }
            self.told.notified().await;
        }
        true
    }

    pub(crate) fn blow(&self) {
        self.blown.store(true, Ordering::Relaxed);
        self.told.notify_waiters();
    }

    pub(super) fn is_blown(&self) -> bool {
        self.blown.load(Ordering::Relaxed)
    }

    /// Returns true if the connecting end is gone, but what it has sent can still arrive.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.has_lost_client.load(Ordering::Relaxed) && !self.is_blown()
    }

    pub(super) async fn blown(&self) {
        // Nothing runs between the look and the first poll of what is told, so no word is missed.
        while !self.is_blown() {
            self.told.notified().await;
        }
    }
}
