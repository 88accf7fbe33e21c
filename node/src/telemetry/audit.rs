//! Shows the simulator each step of the core and of the voter, before anything is sent or written.

use std::cell::Cell;

use bytes::Bytes;
use highwater_core::{BrokerId, Effect, Event, Node};

/// A step of a node.
#[derive(Clone, Copy, Debug)]
pub enum Step<'a> {
    /// The core is about to handle an event.
    Event(&'a Node, &'a Event),
    /// The core has handled that event.
    Effects(&'a Node, &'a [Effect]),
    /// The voter is about to handle a frame from this node.
    FrameReceived(BrokerId, &'a Bytes),
    /// The voter is about to send a frame to this node.
    FrameSent(BrokerId, &'a Bytes),
}

thread_local! {
    static AUDITOR: Cell<Option<fn(Step<'_>)>> = const { Cell::new(None) };
}

/// Sets the auditor of all nodes on this thread.
pub fn set_auditor(auditor: fn(Step<'_>)) {
    AUDITOR.set(Some(auditor));
}

pub(crate) fn report(step: Step<'_>) {
    if let Some(auditor) = AUDITOR.get() {
        auditor(step);
    }
}
