//! The groups and offsets of one partition of the offsets topic.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use bytes::Bytes;

use super::classic::{Classic, sync_refused};
use super::consumer::{ConsumerGroup, Context};
use super::offsets::Committed;
use super::pending::Pending;
use super::records::Entry;
use super::streams::StreamsGroup;
use super::{Effects, Machine, Members};
use crate::config::Config;
use crate::error::ErrorCode;
use crate::ids::{Epoch, LogId, Offset, ReqId};
use crate::mutant;
use crate::names::OFFSETS_TOPIC;
use crate::notice::Phase;
use crate::protocol::{Asked, Response};
use crate::records::read::StoredRecord;
use crate::records::{Header, Marker};
use crate::time::TimerId;
use crate::turn::{Owner, Turn};
use crate::wire::generated::leave_group_response::MemberResponse;
use crate::wire::generated::sync_group_request::SyncGroupRequestAssignment;
use crate::wire::generated::{
    HeartbeatRequest, HeartbeatResponse, LeaveGroupRequest, LeaveGroupResponse, SyncGroupRequest,
};
use crate::wire::{Str, Uuid};

/// What the partition's records say, and what members wait for.
///
/// Offsets and deletions change in [`Self::apply`] only, whether they are decided now or read back. The classic protocol is
/// different, as in Kafka: its groups move on between records, and what is written is where they stand.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Groups {
    /// Groups by id.
    pub groups: BTreeMap<Str, Classic>,
    /// Consumer groups (KIP-848) by id. An id is either here or in `groups`, which has the classic groups.
    pub consumer_groups: BTreeMap<Str, ConsumerGroup>,
    /// Share groups (KIP-932) by id. No group of another type has one of these ids.
    pub share_groups: BTreeMap<Str, super::ShareGroup>,
    /// Streams groups (KIP-1071) by id. No group of another type has one of these ids.
    pub streams_groups: BTreeMap<Str, StreamsGroup>,
    /// Offsets by group, then by topic and partition.
    pub offsets: BTreeMap<Str, BTreeMap<(Str, i32), Committed>>,
    /// Offsets that were committed in transactions that are open.
    pub pending: Pending,
}

impl Machine for Groups {
    const TOPIC: Str = OFFSETS_TOPIC;
    const NAMELESS: Option<ErrorCode> = None;

    fn replay(&mut self, header: &Header, record: &StoredRecord) {
        let entry = Entry::read(record.key.as_ref(), record.value.as_ref());
        if header.is_transactional() {
            if let Some(Entry::Offset {
                group,
                topic,
                partition,
                value: Some(value),
            }) = entry
            {
                let place = (group, topic, partition);
                let producer = header.producer_id;
                self.pending.add(producer, place, record.offset, value);
            }
            return;
        }
        let Some(entry) = entry else {
            self.replay_share_group(record);
            self.replay_streams_group(record);
            return self.replay_consumer_group(record);
        };
        mutant!(GroupGoneIgnored => if matches!(entry, Entry::Offset { value: None, .. } | Entry::Group { value: None, .. }) { return });
        mutant!(CommitForgetsLater => if let Entry::Offset { group, topic, partition, value: Some(_) } = &entry
            && self.offsets.get(group).is_some_and(|known| known.contains_key(&(topic.clone(), *partition)))
        {
            return;
        });
        mutant!(G10DeletionOfUnknown => if let Entry::Offset { group, value: None, .. } = &entry {
            assert!(self.offsets.contains_key(group));
        });
        self.apply(entry);
    }

    fn on_marker(&mut self, producer: i64, marker: Marker) {
        for (place, at, committed) in self.pending.end(producer) {
            if !marker.committed {
                continue;
            }
            self.pending.supersede(&place, at);
            let (group, topic, partition) = place;
            let offsets = self.offsets.entry(group).or_default();
            offsets.insert((topic, partition), committed);
        }
    }

    fn loaded(&mut self, turn: &Turn<'_>, fx: &mut Effects) {
        if !turn.is_stopping() {
            self.drop_interrupted_migrations(fx);
        }
        self.watch_consumer_groups(Context::of(turn), fx);
        self.watch_streams_groups(Context::of(turn), fx);
        self.await_members(fx);
        self.watch_share_groups(Context::of(turn), fx);
        Self::await_expiry(turn.config, fx);
        if !turn.is_stopping() {
            self.migrate_offsets(turn.image, fx);
            // Offsets in other unknown topics stay until they expire, because those topics may return with later metadata.
            let deleted = BTreeSet::from_iter(&turn.evidence.deleted_topics);
            self.forget_topics(|id| *id == Uuid::ZERO || deleted.contains(id), fx);
            self.on_new_topics(Context::of(turn), fx);
        }
    }

    fn on_timer(&mut self, config: &Config, timer: &TimerId, fx: &mut Effects) {
        if matches!(timer, TimerId::Expiry(_)) {
            self.expire(config, fx);
            return Self::await_expiry(config, fx);
        }
        if let TimerId::Session { group, member, .. }
        | TimerId::MemberRebalance { group, member, .. } = timer
            && self.consumer_groups.contains_key(group)
        {
            return self.on_consumer_timeout(group, member, fx);
        }
        if let TimerId::Session { group, member, .. } = timer
            && self.share_groups.contains_key(group)
        {
            return self.remove_share_member(group, member, fx);
        }
        if let TimerId::Session { group, member, .. }
        | TimerId::MemberRebalance { group, member, .. } = timer
            && self.streams_groups.contains_key(group)
        {
            return self.on_streams_timeout(group, member, fx);
        }
        let (TimerId::Session { group, .. }
        | TimerId::Rebalance { group, .. }
        | TimerId::Sync { group, .. }) = timer
        else {
            return;
        };
        let Some(group) = self.groups.get_mut(group) else {
            return;
        };
        match timer {
            TimerId::Session { member, .. } => group.remove(member, fx),
            TimerId::Rebalance { .. } => group.on_rebalance_timer(fx),
            _ => group.on_sync_timer(fx),
        }
    }

    fn timers(&self, log: LogId) -> Vec<TimerId> {
        let mut timers = Vec::from([TimerId::Expiry(log)]);
        timers.extend(self.share_timers(log));
        for group in self.groups.values() {
            timers.push(group.rebalance_timer(log));
            timers.push(group.sync_timer(log));
            let ids = group.members.keys().chain(&group.pending);
            timers.extend(ids.map(|id| group.session_timer(log, id)));
        }
        for group in self.streams_groups.values() {
            timers.extend(group.timers(log));
        }
        timers.extend(
            self.consumer_groups
                .values()
                .flat_map(|group| group.timers(log)),
        );
        timers
    }

    fn reader(epoch: Epoch) -> Owner {
        Owner::Groups(epoch)
    }

    fn strays(&self, said: &Self) -> Option<Str> {
        let strays = |name: &&Str| {
            let (group, written) = (self.groups.get(*name), said.groups.get(*name));
            // One that is being called together is between two records, and one that nobody has come to yet has none.
            let is_between = group.is_some_and(|group| match group.phase {
                Phase::Preparing | Phase::Completing => true,
                Phase::Empty => group.generation == 0,
                Phase::Stable => false,
            });
            let is_same = match (group, written) {
                (Some(group), Some(written)) => group.reads_as(written),
                (group, written) => group.is_none() && written.is_none(),
            };
            !(is_between || is_same) || self.offsets.get(*name) != said.offsets.get(*name)
        };
        let groups = self.groups.keys().chain(said.groups.keys());
        let offsets = self.offsets.keys().chain(said.offsets.keys());
        let is_open_alike = self.pending == said.pending;
        let mut open = self.pending.groups().chain(said.pending.groups());
        let mut consumer_groups = self
            .consumer_groups
            .keys()
            .chain(said.consumer_groups.keys());
        let differs = |name: &&Str| {
            let both = self
                .consumer_groups
                .get(*name)
                .zip(said.consumer_groups.get(*name));
            !both.is_some_and(|(group, written)| group.is_stored_as(written))
        };
        let stray = groups
            .chain(offsets)
            .find(strays)
            .or_else(|| consumer_groups.find(differs));
        stray
            .or_else(|| self.differing_share_group(said))
            .or_else(|| self.stray_streams_group(said))
            .or_else(|| open.next().filter(|_| !is_open_alike))
            .cloned()
    }
}

impl Groups {
    /// Requests of members that wait for others.
    pub(crate) fn awaited(&self) -> impl Iterator<Item = ReqId> + '_ {
        let members = self
            .groups
            .values()
            .flat_map(|group| group.members.values());
        let awaited = members.flat_map(|member| [&member.join, &member.sync]);
        awaited.flatten().map(|awaiting| awaiting.id)
    }

    /// Changes the state as a record says.
    pub(super) fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Offset {
                group,
                topic,
                partition,
                value: Some(value),
            } => {
                let place = (group, topic, partition);
                self.pending.supersede(&place, Offset::MAX);
                let (group, topic, partition) = place;
                let offsets = self.offsets.entry(group).or_default();
                offsets.insert((topic, partition), value);
            }
            // A deletion of what is not known is no error: its creation may have been compacted away
            // (KAFKA-17306).
            Entry::Offset {
                group,
                topic,
                partition,
                value: None,
            } => {
                let key = (topic, partition);
                if let Some(offsets) = self.offsets.get_mut(&group) {
                    offsets.remove(&key);
                    if offsets.is_empty() {
                        self.offsets.remove(&group);
                    }
                }
                mutant!(DeletedComesBack => return);
                self.pending.supersede(&(group, key.0, key.1), Offset::MAX);
            }
            Entry::Group { group, value: None } => {
                self.groups.remove(&group);
            }
            Entry::Group {
                group,
                value: Some(value),
            } => {
                let read = Classic::read(group.clone(), &value);
                self.groups.insert(group, read);
            }
        }
    }

    /// Has an entry written, and applies it.
    pub(super) fn decide(&mut self, entry: Entry, fx: &mut Effects) {
        fx.records.push(entry.record(fx.wall));
        self.apply(entry);
    }

    /// The log is read back: members have a session's time to be heard of.
    fn await_members(&self, fx: &mut Effects) {
        mutant!(NoSessionsAfterLoad => return);
        for group in self.groups.values() {
            for id in group.members.keys() {
                group.arm_session(id, fx);
            }
        }
    }

    pub(crate) fn sync(&mut self, asked: &Asked, request: &SyncGroupRequest, fx: &mut Effects) {
        let id = asked.id;
        let Some(group) = self.groups.get_mut(&request.group_id) else {
            fx.now.push((id, sync_refused(ErrorCode::UnknownMemberId)));
            return;
        };
        let member = request.member_id.detach();
        if let Err(code) = check_sync(group, &member, request) {
            fx.now.push((id, sync_refused(code)));
            return;
        }
        if group.phase == Phase::Stable {
            fx.committed.push((id, group.assigned(&member)));
            group.synced(&member, fx);
            group.arm_session(&member, fx);
            return;
        }
        group.await_sync(&member, asked.awaiting(), fx);
        if group.leader.as_ref() == Some(&member) {
            let given = |one: &SyncGroupRequestAssignment| {
                let assignment = Bytes::copy_from_slice(&one.assignment);
                (one.member_id.detach(), assignment)
            };
            let assignments = request.assignments.iter().map(given).collect();
            group.assign(&assignments, fx);
        }
    }

    pub(crate) fn heartbeat(&self, asked: &Asked, request: &HeartbeatRequest, fx: &mut Effects) {
        let code = match self.groups.get(&request.group_id) {
            None => ErrorCode::UnknownMemberId,
            Some(group) => {
                let checked = group.check(&request.member_id, request.group_instance_id.as_ref());
                match checked {
                    Err(code) => code,
                    Ok(()) if request.generation_id != group.generation => {
                        ErrorCode::IllegalGeneration
                    }
                    Ok(()) => {
                        group.arm_session(&request.member_id.detach(), fx);
                        match group.phase {
                            Phase::Empty => ErrorCode::UnknownMemberId,
                            Phase::Preparing => ErrorCode::RebalanceInProgress,
                            Phase::Completing | Phase::Stable => ErrorCode::None,
                        }
                    }
                }
            }
        };
        mutant!(HeartbeatHidesRebalance => code = if code == ErrorCode::RebalanceInProgress { ErrorCode::None } else { code });
        let response = HeartbeatResponse {
            error_code: code.code(),
            ..HeartbeatResponse::default()
        };
        fx.now.push((asked.id, Response::Heartbeat(response)));
    }

    pub(crate) fn leave(&mut self, asked: &Asked, request: &LeaveGroupRequest, fx: &mut Effects) {
        let mut response = LeaveGroupResponse::default();
        // A group that has only offsets is an empty group.
        let exists =
            self.has_offsets(&request.group_id) || self.groups.contains_key(&request.group_id);
        let mut group = self.groups.get_mut(&request.group_id);
        let mut leave = |member, instance| {
            group.as_mut().map_or(ErrorCode::UnknownMemberId, |group| {
                leave_one(group, member, instance, fx)
            })
        };
        if asked.version < 3 || !exists {
            response.error_code = leave(&request.member_id, None).code();
        }
        for member in request.members.iter().filter(|_| exists) {
            let code = leave(&member.member_id, member.group_instance_id.as_ref());
            response.members.push(MemberResponse {
                member_id: member.member_id.detach(),
                group_instance_id: member.group_instance_id.as_ref().map(Str::detach),
                error_code: code.code(),
                ..MemberResponse::default()
            });
        }
        fx.now.push((asked.id, Response::LeaveGroup(response)));
    }

    /// The topics that members of a group read.
    ///
    /// # Errors
    /// If there is no such group, or if it has members of which only they know what they read.
    pub(crate) fn subscribed(&self, name: &Str) -> Result<BTreeSet<Str>, ErrorCode> {
        if let Some(group) = self.streams_groups.get(name) {
            return Ok(group.subscribed_topics());
        }
        if let Some(group) = self.consumer_groups.get(name) {
            return Ok(group.subscribed_topics().cloned().collect());
        }
        let Some(group) = self.groups.get(name) else {
            let known = self.has_offsets(name);
            return known.then(BTreeSet::new).ok_or(ErrorCode::GroupIdNotFound);
        };
        if group.members.is_empty() {
            return Ok(BTreeSet::new());
        }
        group.subscribed().ok_or(ErrorCode::NonEmptyGroup)
    }

    /// Forgets a group without members, and where it was.
    pub(crate) fn delete(&mut self, name: &Str, fx: &mut Effects) -> ErrorCode {
        if self.share_groups.contains_key(name) {
            return self
                .delete_share_group(name, fx)
                .err()
                .map_or(ErrorCode::None, |reject| reject.code);
        }
        if self.streams_groups.contains_key(name) {
            return self.delete_streams_group_with_offsets(name, fx);
        }
        let group = self.groups.get(name);
        let consumer_group = self.consumer_groups.get(name);
        if group.is_none() && consumer_group.is_none() && !self.has_offsets(name) {
            return ErrorCode::GroupIdNotFound;
        }
        if consumer_group.is_some_and(|group| !group.members().is_empty()) {
            return ErrorCode::NonEmptyGroup;
        }
        // Somebody who commits in a transaction is at work, if not a member.
        if group.is_some_and(|group| group.phase != Phase::Empty) || self.pending.has_group(name) {
            return ErrorCode::NonEmptyGroup;
        }
        let pending = group.into_iter().flat_map(|group| {
            let ids = group.pending.iter();
            ids.map(|id| group.session_timer(fx.log, id))
        });
        let timers: Vec<TimerId> = pending.collect();
        timers.into_iter().for_each(|timer| fx.disarm(timer));
        let is_known = group.is_some();
        self.forget_offsets(Some(name), |_, _, _| true, fx);
        self.delete_consumer_group(name, fx);
        if is_known {
            let (group, value) = (name.detach(), None);
            self.decide(Entry::Group { group, value }, fx);
        }
        ErrorCode::None
    }
}

fn check_sync(group: &Classic, member: &Str, request: &SyncGroupRequest) -> Result<(), ErrorCode> {
    group.check(member, request.group_instance_id.as_ref())?;
    let is_stale = request.generation_id != group.generation;
    mutant!(SyncOfAnyGeneration => is_stale = false);
    if is_stale {
        return Err(ErrorCode::IllegalGeneration);
    }
    let differs = |asked: &Option<Str>, is: &Option<Str>| asked.is_some() && asked != is;
    if differs(&request.protocol_type, &group.protocol_type)
        || differs(&request.protocol_name, &group.protocol)
    {
        return Err(ErrorCode::InconsistentGroupProtocol);
    }
    match group.phase {
        Phase::Empty => Err(ErrorCode::UnknownMemberId),
        Phase::Preparing => Err(ErrorCode::RebalanceInProgress),
        Phase::Completing | Phase::Stable => Ok(()),
    }
}

fn leave_one(
    group: &mut Classic,
    member: &Str,
    instance: Option<&Str>,
    fx: &mut Effects,
) -> ErrorCode {
    let id = match instance {
        // An administrator names a static member by its instance id alone.
        Some(instance) if member.is_empty() => match group.instance(instance) {
            Some(member) => member.id.clone(),
            None => return ErrorCode::UnknownMemberId,
        },
        Some(_) => match group.check(member, instance) {
            Ok(()) => member.detach(),
            Err(code) => return code,
        },
        None => member.detach(),
    };
    if !group.members.contains_key(&id) && !group.pending.contains(&id) {
        return ErrorCode::UnknownMemberId;
    }
    group.remove(&id, fx);
    ErrorCode::None
}
