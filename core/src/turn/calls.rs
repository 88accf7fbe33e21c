//! What this broker asks of others, and of its own controller by the same road.

use alloc::collections::btree_map::Entry;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::effect::Effect;
use crate::ids::{BrokerId, CallId, ConnId, Epoch, LogId, Offset, Peer, ReqId};
use crate::mutant;
use crate::names::is_internal;
use crate::notice::Notice;
use crate::protocol::{Body, Client, Control, Origin, Request, list_offsets_call};
use crate::quorum::QuorumRole;
use crate::security::QuotaKind;
use crate::time::Wall;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::CreateTopicsRequest;

/// A call that is not answered yet.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Call {
    /// This broker announces itself.
    Register,
    /// This broker is alive.
    Heartbeat,
    /// In-sync sets that this broker wants for what it leads.
    InSync(Vec<LogId>),
    /// Uploads and log start offsets that this broker wants committed.
    RemoteLogs,
    /// A block of producer ids.
    ProducerIds,
    /// Topics that somebody needs.
    Create(BTreeSet<Str>),
    /// The internal topics of this Streams group.
    InternalTopics(Str),
    /// A client's request, which the park holds. `shows`: what it does will show in the metadata.
    Forward { shows: bool },
    /// Whether a producer's transaction writes to some partitions.
    Admission(Admission),
    /// The end of a transaction is to be written in some partitions.
    Markers(Marking),
    /// A fetch as a follower.
    Fetch,
    /// A request for the share group with this id.
    Share(Str, ShareCall),
    /// The high watermarks that a description of share groups waits for.
    ShareLag(ReqId),
    /// The log ends for the subscription of this share group at this time.
    SubscriptionEnds(Str, Wall),
    /// The log starts of the partitions in which this group has these offsets.
    LogStarts(Str, BTreeMap<(Str, i32), Offset>),
    /// Nobody waits for its answer any more. It may still come, so its id is not free.
    GivenUp,
}

/// A request to verify a producer's transaction (KIP-890).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Admission {
    /// The producer's id and epoch.
    pub(crate) producer: (i64, i16),
    /// The logs that it wants to write to, with their leader epochs.
    pub(crate) logs: Vec<(LogId, Epoch)>,
}

/// Whose markers a call is about.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Marking {
    /// Partition of the coordinator.
    pub(crate) log: LogId,
    /// The epoch in which it asks.
    pub(crate) epoch: Epoch,
    /// The transactional id.
    pub(crate) id: Str,
}

impl Marking {
    /// The coordinator's partition, and the transactional id.
    pub(crate) fn whose(&self) -> (LogId, Str) {
        (self.log, self.id.clone())
    }
}

/// A request of a share group to a broker, which may be this one. A token identifies one load of a partition's state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ShareCall {
    /// Loads and writes of the delivery state.
    State,
    /// The offset at which the group starts.
    Start {
        log: LogId,
        token: i64,
    },
    /// The group's default dead letter topic.
    CreateTopic {
        log: LogId,
        token: i64,
    },
    DeadLetters {
        log: LogId,
        token: i64,
    },
}

impl Call {
    /// True for what is asked of whoever is the active controller.
    fn is_of_controller(&self) -> bool {
        match self {
            Self::Share(_, ShareCall::CreateTopic { .. }) => true,
            Self::Fetch
            | Self::GivenUp
            | Self::Admission(_)
            | Self::Markers(_)
            | Self::Share(..)
            | Self::SubscriptionEnds(..)
            | Self::LogStarts(..)
            | Self::ShareLag(_) => false,
            Self::Register
            | Self::Heartbeat
            | Self::InSync(_)
            | Self::RemoteLogs
            | Self::ProducerIds
            | Self::Create(_)
            | Self::InternalTopics(_)
            | Self::Forward { .. } => true,
        }
    }
}

/// Calls that are not answered yet, and whom they went to. There may be one for each producer at work, so nothing looks at all of them for each.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Calls {
    all: BTreeMap<CallId, (Peer, Call)>,
    /// Numbers that no call has, below the greatest that one has.
    free: BTreeSet<CallId>,
    /// How many are about the end of a transaction, by its coordinator's partition and its id.
    markers: BTreeMap<(LogId, Str), usize>,
    /// How many WriteTxnMarkers requests this process has abandoned. Each of them may still arrive.
    pub(crate) lost_markers: i64,
    /// The same for loads of share groups' delivery state.
    pub(crate) lost_share_loads: i64,
}

impl Calls {
    fn add(&mut self, peer: Peer, call: Call) -> CallId {
        // The least number that no call in progress has, so that a state does not depend on how many there were.
        let last = self.all.last_key_value();
        let next = last.map_or(CallId(0), |(id, _)| CallId(id.0 + 1));
        let id = self.free.pop_first().unwrap_or(next);
        if let Call::Markers(marking) = &call {
            *self.markers.entry(marking.whose()).or_default() += 1;
        }
        self.all.insert(id, (peer, call));
        id
    }

    /// Takes out a call that was answered, or lost.
    pub(crate) fn take(&mut self, id: CallId) -> Option<Call> {
        let (_, call) = self.all.remove(&id)?;
        match self.all.last_key_value() {
            Some((&last, _)) if last > id => drop(self.free.insert(id)),
            Some((&last, _)) => drop(self.free.split_off(&last)),
            None => self.free.clear(),
        }
        self.uncount(&call);
        Some(call)
    }

    fn uncount(&mut self, call: &Call) {
        if let Call::Markers(marking) = call
            && let Entry::Occupied(mut count) = self.markers.entry(marking.whose())
        {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }

    /// True if somebody is being told how the transaction of this id has ended, which is coordinated in this partition.
    pub(crate) fn has_markers_in_flight(&self, log: LogId, id: &Str) -> bool {
        self.markers.contains_key(&(log, id.clone()))
    }

    /// True if such a call is under way.
    pub(crate) fn any(&self, is: impl Fn(&Call) -> bool) -> bool {
        self.all.values().any(|(_, call)| is(call))
    }

    /// Gives up what was asked of a controller other than `active`, which may have gone without a word.
    pub(crate) fn give_up_former(&mut self, active: Option<BrokerId>) -> Vec<(CallId, Call)> {
        mutant!(WaitForFormerController => return Vec::new());
        let former = self
            .all
            .iter_mut()
            .filter(|(_, (peer, call))| call.is_of_controller() && Some(peer.broker) != active);
        former
            .map(|(&id, (_, call))| (id, core::mem::replace(call, Call::GivenUp)))
            .collect()
    }

    /// Abandons the requests of transactions and share groups to a fenced broker, and returns them. Its partitions have new leaders by now, and a
    /// frozen broker would hold up the transactions until `replica.socket.timeout.ms`.
    pub(crate) fn abandon_fenced(&mut self, fenced: BrokerId) -> Vec<(CallId, Call)> {
        let to_fenced = self.all.iter_mut().filter(|(_, (peer, call))| {
            peer.broker == fenced
                && matches!(
                    call,
                    Call::Markers(_) | Call::Admission(_) | Call::Share(..)
                )
        });
        let abandoned: Vec<_> = to_fenced
            .map(|(&id, (_, call))| (id, core::mem::replace(call, Call::GivenUp)))
            .collect();
        abandoned.iter().for_each(|(_, call)| self.uncount(call));
        abandoned
    }
}

impl Turn<'_> {
    /// Calls another broker.
    pub(crate) fn call(&mut self, broker: BrokerId, call: Call, request: Request) -> CallId {
        let peer = Peer { broker, shard: 0 };
        let id = self.calls.add(peer, call);
        self.push(Effect::Call(peer, id, request));
        id
    }

    /// The broker whose controller is active, if it is known.
    pub(crate) fn controller(&self) -> Option<BrokerId> {
        match self.quorum {
            QuorumRole::Active { .. } => Some(self.me()),
            QuorumRole::Follows { controller } => Some(controller),
            QuorumRole::Leaderless => None,
        }
    }

    /// Asks the active controller, which may be this broker's own; false if none is known. A heartbeat waits for the
    /// one before it.
    pub(crate) fn ask_controller(&mut self, call: Call, version: i16, body: Control) -> bool {
        let Some(broker) = self.controller() else {
            return false;
        };
        let peer = Peer { broker, shard: 0 };
        let again = matches!(call, Call::Register | Call::Heartbeat);
        if again
            && self
                .calls
                .all
                .values()
                .any(|(to, other)| *to == peer && *other == call)
        {
            return true;
        }
        self.ask(broker, call, version, Body::Control(body));
        true
    }

    /// Asks the active controller for topics that a client needs. Returns false if no controller is known.
    pub(crate) fn create_topics_for(
        &mut self,
        client: &Client,
        call: Call,
        request: CreateTopicsRequest,
    ) -> bool {
        let Some(broker) = self.controller() else {
            return false;
        };
        let topics = Vec::from_iter(request.topics.iter().map(|topic| topic.name.detach()));
        let is_for_broker = topics.iter().all(|name| is_internal(name));
        let mut request = Request::own(7, Body::Control(Control::CreateTopics(request)));
        if !is_for_broker {
            let quotas = &self.image.security.quotas;
            // Only a controller that knows quotas can read a forwarded request.
            if quotas
                .of_client(QuotaKind::Mutation, client.identity.user(), &client.id)
                .is_some()
            {
                request.client = client.forwarded();
            }
            self.notice(Notice::TopicsRequested {
                topics,
                principal: client.identity.principal.clone(),
                host: client.host.clone(),
                client_id: client.id.detach(),
            });
        }
        self.send(broker, call, request);
        true
    }

    /// Asks a broker, which may be this one, by the same road: it is answered once what it does is committed.
    pub(crate) fn ask(&mut self, broker: BrokerId, call: Call, version: i16, body: Body) -> CallId {
        self.send(broker, call, Request::own(version, body))
    }

    /// Sends a ListOffsets to each leader of these partitions, and returns their number. `call` gets the partitions of one leader.
    pub(crate) fn list_offsets(
        &mut self,
        partitions: impl IntoIterator<Item = (Str, i32)>,
        (timestamp, is_read_committed): (i64, bool),
        call: impl Fn(&BTreeMap<Str, Vec<i32>>) -> Call,
    ) -> usize {
        let mut leaders: BTreeMap<BrokerId, BTreeMap<Str, Vec<i32>>> = BTreeMap::new();
        for (name, number) in partitions {
            let topic = self.image.topics.get(&name);
            if let Some(leader) = topic.and_then(|it| self.image.partition(it.id, number)?.leader) {
                let topics = leaders.entry(leader).or_default();
                topics.entry(name).or_default().push(number);
            }
        }
        let count = leaders.len();
        for (leader, topics) in leaders {
            let call = call(&topics);
            let (version, request) = list_offsets_call(topics, timestamp, is_read_committed);
            self.ask(leader, call, version, Body::ListOffsets(request));
        }
        count
    }

    fn send(&mut self, broker: BrokerId, call: Call, mut asked: Request) -> CallId {
        if broker != self.me() {
            return self.call(broker, call, asked);
        }
        let id = self.calls.add(Peer { broker, shard: 0 }, call);
        let request = ReqId {
            conn: ConnId::OWN,
            seq: id.0,
        };
        asked.client.origin = Origin::Broker;
        self.request(request, asked);
        id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_has_the_least_number_that_is_free() {
        let mut calls = Calls::default();
        let peer = Peer {
            broker: BrokerId(1),
            shard: 0,
        };
        let add = |calls: &mut Calls| calls.add(peer, Call::Heartbeat).0;
        assert_eq!([(); 4].map(|()| add(&mut calls)), [0, 1, 2, 3]);
        for id in [0, 2, 3] {
            calls.take(CallId(id));
        }
        assert_eq!([(); 3].map(|()| add(&mut calls)), [0, 2, 3]);
        (0..4).for_each(|id| drop(calls.take(CallId(id))));
        // What is left does not tell how many there were.
        assert_eq!(calls, Calls::default());
    }
}
