//! Lets a simulation watch the bytes on its connections.

use std::cell::Cell;
use std::fmt::Debug;
use std::time::Duration;

use madsim::task::NodeId;

/// Bytes that one end of a connection is receiving now.
#[derive(Clone, Copy, Debug)]
pub struct Received<'a> {
    /// The machine that sent them.
    pub from: NodeId,
    /// When it sent them.
    pub sent: Duration,
    /// True if the receiver is the end that accepted the connection.
    pub is_to_server: bool,
    /// The bytes.
    pub bytes: &'a [u8],
}

/// Watches both directions of one connection.
pub trait Tap: Debug + Send {
    /// Called on the receiver's machine, in the order of the stream.
    fn received(&mut self, received: Received<'_>);
}

type MakeTap = fn() -> Box<dyn Tap>;

thread_local! {
    static MAKE_TAP: Cell<Option<MakeTap>> = const { Cell::new(None) };
}

/// Gives each new connection of the simulation on this thread a tap from `make`.
pub fn tap_connections(make: MakeTap) {
    MAKE_TAP.set(Some(make));
}

pub(super) fn new_tap() -> Option<Box<dyn Tap>> {
    MAKE_TAP.get().map(|make| make())
}
