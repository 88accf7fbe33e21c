//! What only who drives a node can judge: it sees all that the node is told, and all that it wants.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;

use super::answers::Unanswered;
use super::retold::Retold;
use crate::effect::Effect;
use crate::event::{Event, Lost};
use crate::ids::{ConnId, ReqId};
use crate::node::Node;

/// All of it, for tests and simulations.
#[derive(Clone, Debug, Default)]
pub struct Watch {
    unanswered: Unanswered,
    retold: Retold,
    /// Connections that requests have come by, and that are there.
    open: BTreeSet<ConnId>,
    again: Option<ReqId>,
    /// The turns until the next walk over the whole node.
    skipped_turns: usize,
}

impl Watch {
    /// The node is told something.
    pub fn on_event(&mut self, event: &Event) {
        match event {
            Event::Request(id, _) => {
                self.open.insert(id.conn);
            }
            Event::Lost(Lost::Connection(conn)) => {
                self.open.remove(conn);
            }
            _ => {}
        }
        self.unanswered.on_event(event);
    }

    /// The node wants something.
    pub fn on_effect(&mut self, effect: &Effect) {
        // What comes for who has gone meanwhile is of no harm.
        if let Effect::Reply(id, _) = effect
            && self.open.contains(&id.conn)
            && !self.unanswered.awaits(*id)
        {
            self.again = Some(*id);
        }
        self.unanswered.on_effect(effect);
        self.retold.on_effect(effect);
        // A coordinator may reload its log, which the next check must see.
        if matches!(effect, Effect::Truncate { .. } | Effect::Read(..)) {
            self.skipped_turns = 0;
        }
    }

    /// As [`Self::check`], but a node with many partitions is walked only every few turns, so that a turn's cost does not grow with them.
    ///
    /// # Errors
    /// What does not hold.
    pub fn check_in_turns(&mut self, node: &Node) -> Result<(), String> {
        if let Some(left) = self.skipped_turns.checked_sub(1) {
            self.skipped_turns = left;
            return Ok(());
        }
        let topics = node.image().topics.values();
        let partitions: usize = topics.map(|topic| topic.partitions.len()).sum();
        self.skipped_turns = if partitions > 8 { partitions / 3 } else { 0 };
        self.check(node)
    }

    /// Whether the node is sound, once all that it wanted so far was seen.
    ///
    /// # Errors
    /// What does not hold.
    pub fn check(&mut self, node: &Node) -> Result<(), String> {
        if let Some(id) = self.again {
            return Err(format!(
                "request {id:?} gets a response, but is not waiting for one"
            ));
        }
        self.unanswered.check(node)?;
        self.retold.check(node)
    }
}
