//! What a peer is told and what it wants done.

use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;

use bytes::Bytes;
use highwater_core::metadata::Command;
use highwater_core::{BrokerId, MetaEvent, ProposalId, VoterChange};

use crate::codec::Malformed;
use crate::join::JoinRefusal;

/// Names a store until it is answered. Tickets count up from 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ticket(pub u64);

/// A store failed: what it left on the disk is unknown.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoreFailed(pub String);

impl fmt::Display for StoreFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot write the metadata log: {}", self.0)
    }
}

impl std::error::Error for StoreFailed {}

/// What [`crate::RaftPeer::step`] takes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// A [`Effect::Store`] or [`Effect::Rewrite`] is on stable storage, or failed. Answers may come in any order.
    Stored(Ticket, Result<(), StoreFailed>),
    /// Another voter's [`Effect::Send`]. It may be late, twice or damaged.
    Frame(BrokerId, Bytes),
    /// The connection to another voter is gone: what was sent may or may not have arrived.
    Lost(BrokerId),
    /// The same, and nobody listens at its address any more: its process has ended, or something on the way refuses
    /// connections to it.
    Refused(BrokerId),
    /// This voter should not lead, if it does: it is about to stop, or can store nothing. Another is asked to take its place;
    /// until one does, it leads on.
    Yield,
    /// The controller of this broker decided something.
    Propose(ProposalId, Command),
    /// Adds or removes a voter. Answered by [`MetaEvent::VotersChanged`].
    ChangeVoters(ProposalId, VoterChange),
    /// The time of [`crate::RaftPeer::deadline`] has come.
    TimersDue,
}

/// What [`crate::RaftPeer::step`] yields.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Appends these bytes to the journal, whole or not at all. Order is kept, together with `Rewrite`. Answered by
    /// `Stored`; several may be on their way, and may be written together and synced once. A crash keeps what was
    /// answered, and any prefix of the rest.
    Store(Ticket, Bytes),
    /// Replaces the whole journal by these bytes, atomically. Order and answer as with `Store`. A crash may leave
    /// the old journal, but then without what was stored after this.
    Rewrite(Ticket, Bytes),
    /// Sends to another voter. Needs no order, and needs no answer: a loss is repeated.
    Send(BrokerId, Bytes),
    /// Like `Send`, with the address to use unless the node has a configured one. A bootstrap server has no known id.
    SendTo(Option<BrokerId>, String, Bytes),
    /// The leader does not admit this node. It keeps asking.
    JoinRefused(JoinRefusal),
    /// News for the core. Order is kept. A crash loses it; the next run tells it again.
    Meta(MetaEvent),
    /// This voter came without a journal: how far it is.
    Newcomer(Newcomer),
    /// A frame of this broker was dropped.
    Dropped(BrokerId, Malformed),
    /// The peer has stopped, and the node must: nothing is known of what is stored. The last output.
    Failed(String),
}

/// A voter that came without a journal: it promises nothing before it knows what it may have promised on another disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Newcomer {
    /// It still does not know.
    Waits {
        /// Voters that do not answer.
        silent: Vec<BrokerId>,
        /// Who has most of the metadata log among those that answer, and up to which index. If nobody is silent, too many
        /// disks were replaced, and people must decide.
        most: Option<(BrokerId, u64)>,
    },
    /// It knows, and takes part from now on.
    Knows,
}

/// Where all parts of a peer leave their outputs, in order.
#[derive(Clone, Default)]
pub(crate) struct Outbox(Rc<RefCell<Vec<Effect>>>);

impl Outbox {
    pub(crate) fn push(&self, output: Effect) {
        self.0.borrow_mut().push(output);
    }

    /// Sends a frame to `address`, or to the node's configured address if that is empty.
    pub(crate) fn send(&self, to: BrokerId, address: &str, frame: Bytes) {
        self.push(match address {
            "" => Effect::Send(to, frame),
            _ => Effect::SendTo(Some(to), address.to_owned(), frame),
        });
    }

    pub(crate) fn meta(&self, event: MetaEvent) {
        self.push(Effect::Meta(event));
    }

    pub(crate) fn drain(&self, into: &mut Vec<Effect>) {
        into.append(&mut self.0.borrow_mut());
    }

    pub(crate) fn failed(&self) -> bool {
        let outputs = self.0.borrow();
        outputs
            .iter()
            .any(|output| matches!(output, Effect::Failed(_)))
    }
}
