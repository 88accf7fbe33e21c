//! ANSWER: whoever has asked is answered, or something still knows that it waits; and nothing waits for who has gone. What one part forgets shows
//! here at once, and not only to a client whose patience ends.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;

use crate::effect::Effect;
use crate::event::{Event, Lost};
use crate::ids::{ConnId, ReqId};
use crate::invariant::deep;
use crate::node::Node;

/// Requests that a node has not answered yet, as whoever drives it sees them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Unanswered {
    requests: BTreeSet<ReqId>,
    /// Connections that the node wants closed, and does not know to be.
    closing: BTreeSet<ConnId>,
    /// The connection that was lost just now. Later something may be done for it once more: a group goes on without asking whether a member's
    /// connection is still there.
    lost: Option<ConnId>,
}

impl Unanswered {
    /// The node is told something.
    pub fn on_event(&mut self, event: &Event) {
        self.lost = None;
        match event {
            Event::Request(id, _) => {
                self.requests.insert(*id);
            }
            Event::Lost(Lost::Connection(conn)) => {
                self.forget(*conn);
                self.closing.remove(conn);
                self.lost = Some(*conn);
            }
            _ => {}
        }
    }

    /// The node wants something.
    pub fn on_effect(&mut self, effect: &Effect) {
        match effect {
            Effect::Reply(id, _) => {
                self.requests.remove(id);
            }
            Effect::Close(conn) => {
                self.forget(*conn);
                self.closing.insert(*conn);
            }
            _ => {}
        }
    }

    /// Whether an answer to a request is of use, for all that is known: it is still to come, or the node has the connection closed.
    pub fn awaits(&self, id: ReqId) -> bool {
        self.requests.contains(&id) || self.closing.contains(&id.conn)
    }

    fn forget(&mut self, conn: ConnId) {
        self.requests.retain(|id| id.conn != conn);
    }

    /// [`deep::node`], and that somebody knows of each request that is not answered.
    ///
    /// # Errors
    /// What does not hold.
    pub fn check(&self, node: &Node) -> Result<(), String> {
        deep::node(node)?;
        let known: BTreeSet<ReqId> = node.parked().collect();
        if let Some(id) = self.requests.difference(&known).next() {
            return Err(format!(
                "request {id:?} has no response, and is not pending"
            ));
        }
        match node.parked().find(|id| Some(id.conn) == self.lost) {
            Some(id) => Err(format!(
                "request {id:?} is still pending after its connection has closed"
            )),
            None => Ok(()),
        }
    }
}
