//! Converts a group between the classic and the consumer protocol while its members keep consuming.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::edit::Edit;
use super::group::{
    Assignment, ClassicClient, ConsumerGroup, Held, MemberState, Partitions, Subscription, millis,
};
use super::records::Change;
use super::settings::Context;
use crate::coordinator::classic::{Classic, join_refused, sync_refused};
use crate::coordinator::records::{Entry, bytes, open};
use crate::coordinator::{Effects, Groups, Join, Member};
use crate::error::{ErrorCode, Reject};
use crate::image::Image;
use crate::notice::{GroupState, Phase};
use crate::protocol::by_topic;
use crate::wire::generated::consumer_protocol_assignment::TopicPartition;
use crate::wire::generated::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use crate::wire::{Message, Str};

/// The `protocol_type` of consumers.
pub(super) const CONSUMER: Str = Str::from_static("consumer");

impl Groups {
    /// Turns a classic group into a consumer group, and runs `join` on the result. If either fails, the classic group stays.
    pub(super) fn upgrade<T>(
        &mut self,
        context: Context<'_>,
        name: &Str,
        fx: &mut Effects,
        join: impl FnOnce(&mut Edit<'_>) -> Result<T, Reject>,
    ) -> Result<T, Reject> {
        let Some((name, classic)) = self.groups.remove_entry(name) else {
            return Err(self.no_consumer_group(name));
        };
        let result = Edit::run(self, &name, fx, |edit| {
            edit.import(context, &classic).map_err(|why| {
                let why =
                    format!("the classic group cannot become a consumer group, because {why}");
                Reject::new(ErrorCode::GroupIdNotFound, why)
            })?;
            join(edit)
        });
        if result.is_err() {
            self.groups.insert(name, classic);
            return result;
        }
        fx.disarm(classic.rebalance_timer(fx.log));
        fx.disarm(classic.sync_timer(fx.log));
        for id in &classic.pending {
            fx.disarm(classic.session_timer(fx.log, id));
        }
        for (id, member) in &classic.members {
            let code = ErrorCode::RebalanceInProgress;
            let join = member
                .join
                .map(|one| (one.id, join_refused(one.version, code, id.clone())));
            fx.now.extend(join);
            fx.now
                .extend(member.sync.map(|one| (one.id, sync_refused(code))));
            if let Some(group) = self.consumer_groups.get(&name) {
                group.arm_session(context, id, fx);
            }
        }
        let (group, value) = (name, None);
        self.decide(Entry::Group { group, value }, fx);
        result
    }

    /// Turns an empty consumer group into a classic group, unless `join` would be rejected. Generations continue from the group epoch.
    pub(super) fn downgrade_empty(&mut self, join: &Join<'_>, fx: &mut Effects) {
        let request = join.request;
        let Some(group) = self.consumer_groups.get(&request.group_id) else {
            return;
        };
        let mut classic = Classic::new(group.name.clone());
        (classic.generation, classic.protocol_type) = (group.epoch(), Some(CONSUMER));
        if let Some(emptied) = group.emptied()
            && request.member_id.is_empty()
            && join.has_valid_session_timeout()
            && classic.is_compatible(&request.protocol_type, &join.protocols)
        {
            self.decide(Entry::of(&classic, emptied), fx);
            self.delete_consumer_group(&classic.name, fx);
        }
    }

    /// Turns a consumer group into a classic group if only classic members are left.
    ///
    /// It waits until the group is stable. The stored classic group is then complete, even if a failover loses the rebalance that
    /// follows. That rebalance makes one member the leader, which watches the topics from then on.
    pub(super) fn maybe_downgrade(&mut self, context: Context<'_>, name: &Str, fx: &mut Effects) {
        let group = self.consumer_groups.get(name).filter(|group| {
            context.settings().migration_policy.allows_downgrade
                && group.expected.is_empty()
                && group.members().len() <= context.config.group_max_size as usize
                && group
                    .members()
                    .values()
                    .all(|member| member.classic.is_some())
                && group.state() == GroupState::Stable
        });
        let Some(mut classic) = group.map(|group| group.to_classic(context.image)) else {
            return;
        };
        let record = Entry::of(&classic, fx.wall).record(fx.wall);
        if classic.protocol.is_none() || !fx.fits(core::slice::from_ref(&record)) {
            return;
        }
        fx.records.push(record);
        self.delete_consumer_group(name, fx);
        for id in classic.members.keys() {
            classic.arm_session(id, fx);
        }
        classic.prepare_rebalance(Duration::ZERO, fx);
        self.groups.insert(classic.name.clone(), classic);
    }
}

impl Edit<'_> {
    /// Writes the members of a classic group with what they own. The generation becomes the group epoch and each member's epoch.
    fn import(&mut self, context: Context<'_>, classic: &Classic) -> Result<(), &'static str> {
        if !classic.members.is_empty() {
            if !context.settings().migration_policy.allows_upgrade {
                return Err("group.consumer.migration.policy forbids that while it has members");
            }
            if classic.protocol_type != Some(CONSUMER) {
                return Err("its members are not consumers");
            }
            if classic.members.len() > context.settings().max_size as usize {
                return Err("it has more members than group.consumer.max.size");
            }
        }
        let epoch = classic.generation;
        self.write(Change::Epoch(Some((epoch, self.wall))));
        let mut reported = Vec::new();
        for (id, member) in &classic.members {
            let (subscription, owned) = read_member(context.image, member)
                .ok_or("the subscription of a member cannot be read")?;
            let mut target = read_assignment(context.image, &member.assignment)?;
            target.retain(|partition| !self.group.is_owned_by_another(id, partition));
            let assignment = Assignment {
                epoch,
                previous_epoch: epoch,
                assigned: target.iter().map(|partition| (*partition, epoch)).collect(),
                ..Assignment::default()
            };
            self.write(Change::Member(id.clone(), Some(subscription)));
            self.write(Change::Target(id.clone(), Some(target)));
            self.write(Change::Assignment(id.clone(), Some(assignment)));
            reported.push((id, owned));
        }
        // In a cooperative rebalance, a member can still own partitions that the leader has left out of all assignments.
        for (id, owned) in reported {
            let mut assignment = self.group.assignment(id).clone();
            let revoking = owned.into_iter().filter(|partition| {
                !assignment.assigned.contains_key(partition)
                    && !self.group.is_owned_by_another(id, partition)
            });
            let revoking = Held::from_iter(revoking.map(|partition| (partition, epoch)));
            if !revoking.is_empty() {
                (assignment.revoking, assignment.state) = (revoking, MemberState::Unrevoked);
                self.write(Change::Assignment(id.clone(), Some(assignment)));
            }
        }
        self.write(Change::TargetEpoch(Some(epoch)));
        // Even if the joining member replaces a static one, the coordinator's assignor decides from now on.
        self.raise_epoch();
        Ok(())
    }
}

impl ConsumerGroup {
    fn to_classic(&self, image: &Image) -> Classic {
        let mut group = Classic::new(self.name.clone());
        for (id, member) in self.members() {
            let Some(classic) = &member.classic else {
                continue;
            };
            let member = Member {
                id: id.clone(),
                instance: member.instance.clone(),
                client_id: member.client_id.clone(),
                client_host: member.client_host.clone(),
                session_timeout: millis(classic.session_timeout_ms),
                rebalance_timeout: member.rebalance_timeout(),
                protocols: classic.protocols.clone(),
                assignment: self.classic_assignment(image, id),
                join: None,
                sync: None,
            };
            group.members.insert(id.clone(), member);
        }
        (group.phase, group.generation) = (Phase::Stable, self.epoch());
        group.protocol_type = Some(CONSUMER);
        group.protocol = group.elect_protocol();
        group.leader = group.members.keys().next().cloned();
        group
    }

    /// Returns a member's partitions as SyncGroup carries them. All versions have one layout, and every client reads version 0.
    pub(super) fn classic_assignment(&self, image: &Image, id: &Str) -> Bytes {
        let topics = by_topic(self.assignment(id).assigned.keys().copied()).into_iter();
        let topics = topics.filter_map(|(topic, partitions)| {
            let topic = image.names.get(&topic)?.clone();
            Some(TopicPartition { topic, partitions })
        });
        let assignment = ConsumerProtocolAssignment {
            assigned_partitions: topics.collect(),
            user_data: None,
        };
        bytes(0, &assignment, 0)
    }
}

/// Returns a classic member's subscription, and the partitions that it owned when it joined.
pub(super) fn read_member(image: &Image, member: &Member) -> Option<(Subscription, Partitions)> {
    let (_, metadata) = member.protocols.first()?;
    let read: ConsumerProtocolSubscription = decode(metadata)?;
    let subscription = Subscription {
        instance: member.instance.clone(),
        rack: read.rack_id.as_ref().map(Str::detach),
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        topics: read.topics.iter().map(Str::detach).collect(),
        regex: None,
        rebalance_timeout_ms: member.rebalance_timeout.as_millis() as i32,
        assignor: None,
        classic: Some(ClassicClient {
            session_timeout_ms: member.session_timeout.as_millis() as i32,
            protocols: member.protocols.clone(),
        }),
    };
    let owned = read.owned_partitions.iter();
    let owned = with_ids(image, owned.map(|one| (&one.topic, &one.partitions)));
    Some((subscription, owned))
}

fn read_assignment(image: &Image, assignment: &Bytes) -> Result<Partitions, &'static str> {
    if assignment.is_empty() {
        return Ok(Partitions::new());
    }
    let read: ConsumerProtocolAssignment =
        decode(assignment).ok_or("the assignment of a member cannot be read")?;
    if read.user_data.is_some_and(|data| !data.is_empty()) {
        return Err("its assignor sends user data, which the coordinator cannot produce");
    }
    let topics = read.assigned_partitions.iter();
    Ok(with_ids(
        image,
        topics.map(|one| (&one.topic, &one.partitions)),
    ))
}

/// Decodes a message of the embedded consumer protocol. Later versions only add fields at the end.
fn decode<M: Message>(bytes: &Bytes) -> Option<M> {
    let (version, mut reader) = open(bytes)?;
    M::decode(&mut reader, version.min(M::MAX_VERSION)).ok()
}

/// Replaces topic names by ids, and leaves out topics that do not exist.
fn with_ids<'a>(
    image: &Image,
    topics: impl Iterator<Item = (&'a Str, &'a Vec<i32>)>,
) -> Partitions {
    let known = topics.filter_map(|(name, numbers)| Some((image.topics.get(name)?.id, numbers)));
    known
        .flat_map(|(id, numbers)| numbers.iter().map(move |&number| (id, number)))
        .collect()
}
