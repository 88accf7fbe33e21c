//! Detects that this process has gone back in time, as in a virtual machine that was reverted together with its memory.
//!
//! Such a process keeps its ids and its term, so it would use indexes and offsets again without an election or a registration. A leader
//! and its followers therefore number their frames, and return the highest number that they have received. A process that is shown a
//! number that it has not reached has been reverted.
//!
//! The number rises only with each frame that a process receives. So a reverted one cannot catch up while it is cut off.

use std::collections::BTreeMap;

use highwater_core::BrokerId;

use crate::frame;
use crate::output::Effect;

/// A frame's place among those of one process.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Number {
    pub(crate) process: u64,
    pub(crate) sequence: u64,
}

/// Accompanies a frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Echo {
    pub(crate) own: Number,
    /// The latest frame that the sender has received from the receiver.
    pub(crate) seen: Number,
}

pub(crate) struct Echoes {
    /// The number of this process's next frames.
    own: Number,
    /// The latest frame from each node that is known to read an [`Echo`].
    seen: BTreeMap<BrokerId, Number>,
}

impl Echoes {
    pub(crate) fn new(process: u64) -> Self {
        Self {
            own: Number {
                process,
                sequence: 0,
            },
            seen: BTreeMap::new(),
        }
    }

    /// Numbers the frames to this node from now on.
    pub(crate) fn enable(&mut self, peer: BrokerId) {
        self.seen.entry(peer).or_default();
    }

    pub(crate) fn proves_revert(&self, echo: Echo) -> bool {
        echo.seen.process == self.own.process && echo.seen.sequence > self.own.sequence
    }

    /// Records a frame. Returns true if a later one of its process has arrived before it, so that it is delayed or its sender reverted.
    pub(crate) fn on_received(&mut self, from: BrokerId, number: Number) -> bool {
        self.own.sequence += 1;
        let latest = self.seen.entry(from).or_default();
        let is_overtaken = number.process == latest.process && number.sequence < latest.sequence;
        if !is_overtaken {
            *latest = number;
        }
        is_overtaken
    }

    /// Adds an [`Echo`] to the frames among `effects`.
    pub(crate) fn number(&self, effects: &mut [Effect]) {
        for effect in effects {
            if let Effect::Send(to, bytes) | Effect::SendTo(Some(to), _, bytes) = effect
                && let Some(&seen) = self.seen.get(to)
            {
                let own = self.own;
                *bytes = frame::with_echo(Echo { own, seen }, std::mem::take(bytes));
            }
        }
    }
}
