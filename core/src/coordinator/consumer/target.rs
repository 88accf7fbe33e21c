//! Keeps a group's target assignment up to date with its members and their topics.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::edit::Edit;
use super::group::{ConsumerGroup, Partitions};
use super::racks::RackBits;
use super::records::Change;
use super::settings::Context;
use crate::config::{Assignor, ConsumerGroupSettings};
use crate::coordinator::assignor::{Candidate, Event, RackSet, Racks};
use crate::image::Image;
use crate::mutant;
use crate::wire::{Str, Uuid};

impl Edit<'_> {
    /// Runs the assignor if the group epoch has risen or a subscribed topic has changed.
    ///
    /// It also runs once after the group is loaded, because topics can change while no coordinator watches. If the result is the
    /// stored target, nothing is written and no epoch rises.
    pub(super) fn update_target(&mut self, context: Context<'_>) {
        let (group, image) = (&mut *self.group, context.image);
        group.checked.departures = None;
        let is_current = group.epoch() == group.target_epoch();
        let checked = group.checked.topics.as_ref().filter(|_| is_current);
        let is_checked = |index| {
            let is_current = index == image.index;
            mutant!(ConsumerTopicChangeIgnored => is_current = true);
            is_current
        };
        if checked.is_some_and(|(index, _)| is_checked(*index)) {
            return;
        }
        let known = group
            .subscribed_topics()
            .filter_map(|name| image.topics.get(name));
        let topics = Vec::from_iter(known.map(|topic| (topic.id, topic.partitions.len() as i32)));
        let bits = RackBits::of(group, image);
        let replica_racks = bits.of_replicas(group, image);
        let have_replicas_moved = group.checked.replica_racks != replica_racks;
        if have_replicas_moved || checked.is_none_or(|(_, before)| *before != topics) {
            let mut targets = group.compute_targets(context, &topics, &bits, &replica_racks);
            targets.retain(|(id, target)| group.target(id) != target);
            if is_current && !targets.is_empty() {
                self.raise_epoch();
            }
            for (id, target) in targets {
                self.write(Change::Target(id, Some(target)));
            }
            if self.group.epoch() != self.group.target_epoch() {
                self.write(Change::TargetEpoch(Some(self.group.epoch())));
            }
        }
        self.group.checked.topics = Some((image.index, topics));
        self.group.checked.replica_racks = replica_racks;
    }
}

impl ConsumerGroup {
    /// Returns the assignor that most members name. The order of `group.consumer.assignors` breaks ties.
    pub(crate) fn assignor(&self, settings: &ConsumerGroupSettings) -> Assignor {
        let votes = |assignor: &Assignor| {
            let members = self.members().values();
            let voters = members.filter(|one| one.assignor.as_deref() == Some(assignor.name()));
            voters.count()
        };
        let last_first = settings.assignors.iter().copied().rev();
        last_first.max_by_key(votes).unwrap_or(Assignor::Uniform)
    }

    fn compute_targets(
        &self,
        context: Context<'_>,
        topics: &[(Uuid, i32)],
        bits: &RackBits,
        replica_racks: &[Vec<RackSet>],
    ) -> Vec<(Str, Partitions)> {
        let indexes = BTreeMap::from_iter(topics.iter().zip(0..).map(|((id, _), at)| (*id, at)));
        // Static members are ordered by instance id, so that a restart does not change their ranges.
        let mut members = Vec::from_iter(self.members());
        members.sort_by_key(|(_, member)| (member.instance.is_none(), &member.instance));
        let mut input = Event {
            partition_counts: topics.iter().map(|(_, count)| *count).collect(),
            subscriptions: Vec::new(),
            members: Vec::with_capacity(members.len()),
        };
        let mut subscriptions = BTreeMap::new();
        for (id, member) in &members {
            let key = (&member.topics, &member.regex);
            let subscription = *subscriptions.entry(key).or_insert_with(|| {
                let matches = member
                    .regex
                    .iter()
                    .filter_map(|one| self.stored.regexes.get(one));
                let names = member
                    .topics
                    .iter()
                    .chain(matches.flat_map(|one| &one.topics));
                input
                    .subscriptions
                    .push(topic_indexes(context.image, &indexes, names));
                input.subscriptions.len() - 1
            });
            let previous = self.target(id).iter();
            let previous =
                previous.filter_map(|(topic, number)| Some((*indexes.get(topic)?, *number)));
            input.members.push(Candidate {
                subscription,
                previous: previous.collect(),
            });
        }
        let racks = Racks {
            members: members.iter().map(|(_, one)| bits.of_member(one)).collect(),
            replicas: replica_racks.into(),
        };
        let assignor = self.assignor(context.settings());
        let result = assignor.assign_in_racks(&input, &racks);
        let targets = members
            .into_iter()
            .zip(result)
            .map(|((id, _), partitions)| {
                let partitions = partitions
                    .into_iter()
                    .map(|(at, number)| (topics[at].0, number));
                (id.clone(), partitions.collect())
            });
        targets.collect()
    }
}

fn topic_indexes<'a>(
    image: &Image,
    indexes: &BTreeMap<Uuid, usize>,
    names: impl Iterator<Item = &'a Str>,
) -> BTreeSet<usize> {
    names
        .filter_map(|name| indexes.get(&image.topics.get(name)?.id).copied())
        .collect()
}
