//! The sequential model of one episode. It is pure: a state, a request and a response determine the possible next states, and there is
//! none if the response is wrong.
//!
//! Where Kafka's rules leave a choice, such as between two reasons for a rejection, the model allows each.

mod classic;
mod log;
mod members;
mod offsets;
mod transaction;

use highwater_core::ErrorCode;

use super::request::{Reply, Request};
use super::{Offsets, PARTITIONS};

pub(super) use transaction::Phase;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Protocol {
    Classic,
    /// KIP-848.
    Consumer,
    /// KIP-1071.
    Streams,
}

/// What the model needs to know, and no request changes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Facts {
    /// The producer uses version 2 of the transaction protocol (KIP-890).
    pub(super) is_v2: bool,
    pub(super) protocol: Protocol,
    pub(super) idempotent_id: i64,
    pub(super) base_timestamp: i64,
    /// The episode is as old as the transaction timeout, by some node's clock.
    pub(super) may_time_out: bool,
    /// The episode is as old as the members' session timeout.
    pub(super) may_expire: bool,
    /// A coordinator has begun to load the group since the episode began.
    pub(super) has_reloaded: bool,
    /// Records below these offsets may have been deleted.
    pub(super) starts: Offsets,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct State {
    pub(super) transaction: transaction::Transaction,
    offsets: [offsets::Committed; PARTITIONS],
    pub(super) classic: classic::Classic,
    pub(super) members: members::Members,
    /// By partition: the batches of the idempotent producer, and those of the transactional one.
    pub(super) logs: [[Vec<log::Stored>; 2]; PARTITIONS],
}

/// Collects the states that can follow a request.
struct Step<'a> {
    facts: &'a Facts,
    /// `None` if the response is unknown.
    reply: Option<&'a Reply>,
    next: Vec<State>,
}

impl Step<'_> {
    /// Allows one of `codes` as the response, without an effect.
    fn reject(&mut self, codes: &[ErrorCode], state: &State) {
        if matches!(self.reply, Some(Reply::Rejected(code)) if codes.contains(code)) {
            self.next.push(state.clone());
        }
    }

    /// Allows `reply` as the response, with `next` as its effect.
    fn allow(&mut self, reply: &Reply, next: State) {
        if self.reply.is_none_or(|it| it == reply) {
            self.next.push(next);
        }
    }
}

impl State {
    /// Returns the states that can follow if `request` gets `reply`. Without a reply, it returns those in which the request has an effect.
    pub(super) fn step(
        &self,
        facts: &Facts,
        request: &Request,
        reply: Option<&Reply>,
    ) -> Vec<Self> {
        let next = Vec::new();
        let mut step = Step { facts, reply, next };
        let out = &mut step;
        match *request {
            Request::Init(epoch) => self.init(out, epoch),
            Request::Add(epoch, place) => self.add(out, epoch, place),
            Request::End(epoch, commits) => self.end(out, epoch, commits),
            Request::Produce(partition, batch) => self.produce(out, partition, batch),
            Request::Fetch(partition, from, level) => self.fetch(out, partition, from, level),
            Request::List(partition, time, level) => self.list(out, partition, time, level),
            Request::DeleteRecords(partition, below) => self.delete_records(out, partition, below),
            Request::Commit(partition, offset, ref member, epoch) => {
                self.commit(out, partition, offset, member, epoch);
            }
            Request::FetchOffset(partition, is_stable) => {
                self.fetch_offset(out, partition, is_stable);
            }
            Request::DeleteOffset(partition) => self.delete_offsets(out, Some(partition)),
            Request::DeleteGroup => self.delete_offsets(out, None),
            Request::Join(ref id) => self.join(out, id),
            Request::Sync(ref member) => self.sync(out, member),
            Request::Heartbeat(ref member) => self.heartbeat(out, member),
            Request::Leave(ref id) => self.leave(out, id),
            Request::Reconcile(ref member, owned) => self.reconcile(out, member, owned),
        }
        step.next
    }

    /// Returns the states that can follow without a request: through a timeout, a transaction marker or a new coordinator.
    pub(super) fn drift(&self, facts: &Facts) -> Vec<Self> {
        let mut next = Vec::new();
        self.drift_transaction(facts, &mut next);
        self.drift_classic(facts, &mut next);
        self.drift_members(facts, &mut next);
        next
    }

    fn with(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut next = self.clone();
        change(&mut next);
        next
    }
}
