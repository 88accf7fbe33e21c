//! Lets a simulation change, hold back and discard the bytes of a client's connection.

use std::cell::Cell;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::sync::Weak;

use bytes::Bytes;

use super::Fuse;

/// Sits in the connecting end of one connection.
pub trait Filter: Debug + Send {
    /// Takes the next bytes that the end sends or receives, and returns those that go on in their place.
    fn pass(&mut self, is_to_server: bool, bytes: &[u8]) -> Bytes;
}

/// Controls a connection from outside. It has no effect once the connection is gone.
#[derive(Clone, Debug)]
pub struct Link(pub(super) Weak<Fuse>);

impl Link {
    /// Holds or releases the connection. While it is held, neither end receives anything.
    pub fn set_held(&self, is_held: bool) {
        self.0.upgrade().inspect(|fuse| fuse.set_held(is_held));
    }

    /// Resets the connection, which discards what it holds.
    pub fn reset(&self) {
        self.0.upgrade().inspect(|fuse| fuse.blow());
    }

    /// Returns true if both ends are gone.
    pub fn is_closed(&self) -> bool {
        self.0.strong_count() == 0
    }
}

type MakeFilter = fn(SocketAddr, Link) -> Option<Box<dyn Filter>>;

thread_local! {
    static MAKE_FILTER: Cell<Option<MakeFilter>> = const { Cell::new(None) };
}

/// Offers each new connection of the simulation on this thread to `make`, which runs on the connecting machine and gets the
/// server's address.
pub fn filter_connections(make: MakeFilter) {
    MAKE_FILTER.set(Some(make));
}

pub(super) fn new_filter(server: SocketAddr, link: Link) -> Option<Box<dyn Filter>> {
    MAKE_FILTER.get()?(server, link)
}
