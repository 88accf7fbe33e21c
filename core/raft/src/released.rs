//! The inputs and outputs of release 0.3.0, as an adapter over [`RaftPeer::step`]. Nothing else builds on it.
#![allow(
    unreachable_patterns,
    reason = "a wildcard waits for variants that later releases add"
)]

use bytes::Bytes;
use highwater_core::metadata::Command;
use highwater_core::{BrokerId, MetaEvent, ProposalId, Time, VoterChange};

use crate::output::{Effect, Event};
use crate::{JoinRefusal, Malformed, Newcomer, RaftConfig, RaftPeer, Saved, StoreFailed, Ticket};

/// One input of [`crate::RaftPeer::handle`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Input {
    /// A [`Output::Store`] or [`Output::Rewrite`] is on stable storage, or failed. Answers may come in any order.
    Stored(Ticket, Result<(), StoreFailed>),
    /// Another voter's [`Output::Send`]. It may be late, twice or damaged.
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
}

/// One output of [`crate::RaftPeer::handle`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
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

impl RaftPeer {
    /// Starts from what the journal held. The first output is the image of its snapshot, or an empty one. An empty journal founds the
    /// cluster. The peer fails if the cluster has a feature level above 3.
    pub fn new(config: RaftConfig, saved: Saved, now: Time, out: &mut Vec<Output>) -> Self {
        let mut effects = Vec::new();
        let mut peer = Self::start(config, saved, now, &mut effects);
        peer.convert(effects, out);
        peer
    }

    /// Takes one input to its end. After [`Output::Failed`], nothing has an effect any more.
    pub fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let event = match input {
            Input::Stored(ticket, result) => Event::Stored(ticket, result),
            Input::Frame(from, frame) => Event::Frame(from, frame),
            Input::Lost(peer) => Event::Lost(peer),
            Input::Refused(peer) => Event::Refused(peer),
            Input::Yield => Event::Yield,
            Input::Propose(id, command) => Event::Propose(id, command.into()),
            Input::ChangeVoters(id, change) => Event::ChangeVoters(id, change),
        };
        self.adapt(now, event, out);
    }

    /// Lets time pass.
    pub fn expire(&mut self, now: Time, out: &mut Vec<Output>) {
        self.adapt(now, Event::TimersDue, out);
    }

    fn adapt(&mut self, now: Time, event: Event, out: &mut Vec<Output>) {
        let mut effects = Vec::new();
        self.step(now, event, &mut effects);
        self.convert(effects, out);
    }

    fn convert(&mut self, effects: Vec<Effect>, out: &mut Vec<Output>) {
        for effect in effects {
            let Some(output) = released(effect) else {
                self.stop();
                let why = "the cluster uses a feature that a driver of release 0.3.0 does not support, such as a feature level above 3";
                return out.push(Output::Failed(why.to_owned()));
            };
            out.push(output);
        }
    }
}

fn released(effect: Effect) -> Option<Output> {
    Some(match effect {
        Effect::Store(ticket, bytes) => Output::Store(ticket, bytes),
        Effect::Rewrite(ticket, bytes) => Output::Rewrite(ticket, bytes),
        Effect::Send(to, frame) => Output::Send(to, frame),
        Effect::SendTo(to, address, frame) => Output::SendTo(to, address, frame),
        Effect::JoinRefused(why) => Output::JoinRefused(why),
        Effect::Meta(event) => Output::Meta(event.try_into().ok()?),
        Effect::Newcomer(news) => Output::Newcomer(news),
        Effect::Dropped(from, why) => Output::Dropped(from, why),
        Effect::Failed(why) => Output::Failed(why),
        _ => return None,
    })
}
