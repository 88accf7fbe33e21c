//! Draws the next request from a state of the model. Most requests are right, and the others are stale or wrong in one field.

use highwater_core::wire::Str;

use super::PARTITIONS;
use super::model::{Facts, Phase, Protocol, State};
use super::request::{
    Batch, EARLIEST, GROUP, Isolation, LATEST, Member, NO_MEMBER, Place, Request, has,
};
use crate::library::draw;

type Draw = fn(&mut Script, &State, &Facts) -> Request;

/// The kinds of request, each with its usual weight.
const KINDS: [(Draw, u64); 9] = [
    (Script::write_in_transaction, 6),
    (Script::write_idempotent, 2),
    (Script::end, 4),
    (Script::commit, 4),
    (Script::fetch_offset, 3),
    (Script::delete_offsets, 1),
    (Script::read, 4),
    (Script::act_as_member, 4),
    (Script::init, 1),
];

#[derive(Debug)]
pub(super) struct Script {
    /// Each episode has its own mix (swarm testing).
    mix: Vec<Draw>,
    wrong_percent: u64,
    /// Each commit has another offset.
    commits: i64,
    /// The partition of the last commit, until its offset is fetched.
    unchecked: Option<usize>,
    /// Each member that the group has had, in each of its epochs.
    former: Vec<Member>,
}

fn partition() -> usize {
    draw::below(PARTITIONS as u64) as usize
}

impl Script {
    pub(super) fn new() -> Self {
        let weighted = |(kind, weight)| vec![kind; (weight * draw::pick(&[0, 1, 1, 3])) as usize];
        let mut mix = Vec::from_iter(KINDS.into_iter().flat_map(weighted));
        mix.extend(KINDS[..3].iter().map(|(kind, _)| kind));
        Self {
            mix,
            wrong_percent: draw::pick(&[5, 15, 40]),
            commits: 0,
            unchecked: None,
            former: vec![Member("nobody".into(), 1)],
        }
    }

    pub(super) fn next(&mut self, state: &State, facts: &Facts) -> Request {
        super::belief::add_new(&mut self.former, members(state));
        let it = &state.transaction;
        if it.producer_id.is_none() {
            Request::Init(None)
        } else if let Some(id) = &state.classic.named {
            Request::Join(id.clone())
        } else if let Some(member) = (state.classic.unsynced.clone()).filter(|_| draw::percent(50))
        {
            Request::Sync(member)
        } else if let Some(partition) = self.unchecked.take_if(|_| draw::percent(30)) {
            Request::FetchOffset(partition, draw::percent(70))
        } else if !it.is_current(it.given) && draw::percent(50) {
            self.init(state, facts)
        } else {
            draw::pick(&self.mix)(self, state, facts)
        }
    }

    fn errs(&self) -> bool {
        draw::percent(self.wrong_percent)
    }

    /// Returns the transactional producer's epoch, or an earlier one.
    fn epoch(&self, state: &State) -> i16 {
        let back = if self.errs() { draw::within(1..3) } else { 0 };
        (state.transaction.given - back as i16).max(0)
    }

    fn init(&mut self, state: &State, _: &Facts) -> Request {
        Request::Init(draw::percent(50).then(|| self.epoch(state)))
    }

    fn end(&mut self, state: &State, facts: &Facts) -> Request {
        if state.transaction.phase != Phase::Ongoing && !self.errs() {
            return self.write_in_transaction(state, facts);
        }
        Request::End(self.epoch(state), draw::percent(65))
    }

    /// Returns the Add that must precede a write in the old protocol. A write without it looks like a late one of the last transaction.
    fn add(&self, state: &State, facts: &Facts, place: Place) -> Option<Request> {
        let it = &state.transaction;
        let is_added = it.phase == Phase::Ongoing && has(it.places, place);
        (!facts.is_v2 && !is_added && !self.errs()).then(|| Request::Add(self.epoch(state), place))
    }

    fn write_in_transaction(&mut self, state: &State, facts: &Facts) -> Request {
        let partition = partition();
        self.add(state, facts, partition)
            .unwrap_or_else(|| self.produce(state, partition, true, self.epoch(state)))
    }

    fn write_idempotent(&mut self, state: &State, _: &Facts) -> Request {
        let partition = partition();
        let last = state.logs[partition][0].last();
        // An idempotent producer raises its epoch itself (KIP-360).
        let change = if self.errs() {
            draw::pick(&[-1, 0, 1])
        } else {
            0
        };
        let epoch = last.map_or(0, |last| (last.batch.epoch + change).max(0));
        self.produce(state, partition, false, epoch)
    }

    fn produce(
        &self,
        state: &State,
        partition: usize,
        is_transactional: bool,
        epoch: i16,
    ) -> Request {
        let log = &state.logs[partition][usize::from(is_transactional)];
        let last = log.iter().rfind(|stored| stored.batch.epoch == epoch);
        let mut batch = Batch {
            is_transactional,
            epoch,
            sequence: last.map_or(0, |last| last.batch.next_sequence()),
            count: draw::within(1..4) as i32,
        };
        if log.is_empty() {
            if !is_transactional && draw::percent(40) {
                // The sequence numbers will soon wrap around.
                batch.sequence = i32::MAX - draw::below(4) as i32;
            }
        } else if (last.is_some() || !is_transactional) && self.errs() {
            batch.sequence = batch.sequence.wrapping_add(draw::pick(&[-2, -1, 1, 2])) & i32::MAX;
        } else if self.errs() {
            batch = draw::pick(&log[log.len().saturating_sub(7)..]).batch;
        }
        Request::Produce(partition, batch)
    }

    /// Returns a member of the group, or a former one, or one with an epoch that is off by one.
    fn member(&self, state: &State) -> Option<Member> {
        let members = members(state);
        if self.errs() || !members.is_empty() && draw::percent(20) {
            let last = self.former.len() - 1;
            let Member(id, epoch) = self.former[last - draw::skewed(last as u64) as usize].clone();
            return Some(Member(id, (epoch + draw::pick(&[-1, 0, 0, 1])).max(1)));
        }
        (!members.is_empty()).then(|| draw::pick(&members))
    }

    fn commit(&mut self, state: &State, facts: &Facts) -> Request {
        let is_transactional = draw::percent(60);
        if let Some(add) = self.add(state, facts, GROUP).filter(|_| is_transactional) {
            return add;
        }
        self.commits += 1;
        let member = self.member(state).filter(|_| draw::percent(85));
        let epoch = is_transactional.then(|| self.epoch(state));
        let partition = *self.unchecked.insert(partition());
        Request::Commit(partition, self.commits, member.unwrap_or(NO_MEMBER), epoch)
    }

    fn fetch_offset(&mut self, _: &State, _: &Facts) -> Request {
        Request::FetchOffset(partition(), draw::percent(60))
    }

    fn delete_offsets(&mut self, _: &State, _: &Facts) -> Request {
        draw::pick(&[Request::DeleteOffset(partition()), Request::DeleteGroup])
    }

    /// Returns a request that changes nothing, for an episode that has ended.
    pub(super) fn look_back(&mut self, state: &State, facts: &Facts) -> Request {
        draw::pick(&[Self::read as Draw, Self::fetch_offset])(self, state, facts)
    }

    fn read(&mut self, state: &State, facts: &Facts) -> Request {
        let partition = partition();
        let level = draw::pick(&[
            Isolation::Committed,
            Isolation::Committed,
            Isolation::Uncommitted,
        ]);
        let log = &state.logs[partition][usize::from(draw::percent(80))];
        let Some(last) = log.len().checked_sub(1).filter(|_| draw::percent(85)) else {
            return Request::List(partition, draw::pick(&[LATEST, LATEST, EARLIEST]), level);
        };
        // Any record of a batch, or the one after it. The latest batches are the most likely.
        let stored = log[last - draw::skewed(last as u64) as usize];
        let within = draw::below(stored.batch.count as u64 + 1) as i64;
        let time = stored.batch.timestamp(facts.base_timestamp) + within;
        match stored.offset.filter(|_| draw::percent(65)) {
            Some(offset) => Request::Fetch(partition, offset + within, level),
            None => Request::List(partition, time, level),
        }
    }

    fn act_as_member(&mut self, state: &State, facts: &Facts) -> Request {
        let (member, roll) = (self.member(state), draw::below(10));
        if facts.protocol == Protocol::Classic {
            return match (member, roll) {
                (None, _) | (_, 0) => Request::Join(Str::default()),
                (Some(member), 1 | 2) => Request::Join(member.0),
                (Some(member), 3) => Request::Leave(member.0),
                (Some(member), 4..7) => Request::Sync(member),
                (Some(member), _) => Request::Heartbeat(member),
            };
        }
        match (member, roll) {
            (None, _) | (_, 0 | 1) => {
                Request::Reconcile(Member(draw::pick(&["a", "b", "c"]).into(), 0), 0)
            }
            (Some(member), 2) => Request::Reconcile(Member(member.0, -1), 0),
            (Some(member), _) => {
                let owned = state.members.get(&member.0).filter(|_| member.1 > 0);
                Request::Reconcile(member, owned.map_or(0, |it| it.assigned))
            }
        }
    }
}

fn members(state: &State) -> Vec<Member> {
    let modern = (state.members.iter()).map(|(id, it)| Member(id.clone(), it.epoch));
    modern.chain(state.classic.member().cloned()).collect()
}
