//! Where `share.auto.offset.reset=latest` starts a group: where the log ended at the subscription, and not at the first fetch.
//!
//! The coordinator stores the time of a group's first subscription to a topic, and then the log ends that the leaders report. If a leader
//! does not respond at once, the group starts at the first record with that time or a later one. A topic that is created later has no end
//! to skip.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::records::Change;
use super::{ShareGroup, StoredPartition};
use crate::coordinator::{Context, Effects, Groups};
use crate::ids::Offset;
use crate::image::{Image, Topic};
use crate::mutant;
use crate::time::Wall;
use crate::wire::generated::{ListOffsetsResponse, ShareProgress};
use crate::wire::{Str, Uuid};

/// A later response may count records that were written after the subscription.
const MAX_RESPONSE_DELAY_MS: i64 = 1_000;

/// The partitions whose log ends a subscription needs.
pub(crate) type Subscribed = Vec<(Str, i32)>;

fn is_enabled(context: Context<'_>) -> bool {
    let is_enabled = context.config.share_groups.starts_at_subscription;
    mutant!(LatestAtFirstFetch => is_enabled = false);
    is_enabled && context.image.has_safe_defaults()
}

impl ShareGroup {
    fn has_state_in(&self, topic: Uuid) -> bool {
        let mut states = self.partitions.range((topic, 0)..=(topic, i32::MAX));
        states.next().is_some()
    }

    /// Returns the changes for those of `topics` that have no subscriber yet, and the partitions that they concern.
    pub(super) fn first_subscriptions(
        &self,
        context: Context<'_>,
        topics: &BTreeSet<Str>,
        now: Wall,
    ) -> (Vec<Change>, Subscribed) {
        let (mut changes, mut subscribed) = (Vec::new(), Vec::new());
        let is_new = |name: &&Str| is_enabled(context) && !self.subscribers.contains_key(*name);
        let topics = topics.iter().filter(is_new);
        for (name, topic) in topics.filter_map(|name| context.image.topics.get_key_value(name)) {
            let progress = ShareProgress {
                subscribed_at: now.0,
                ..ShareProgress::default()
            };
            // The highest is written first, because a partition above all stored ones counts as added.
            for number in (0..topic.partitions.len() as i32).rev() {
                let stored = self.partitions.get(&(topic.id, number));
                if !self.is_added(context.image, topic.id, number)
                    && stored.is_none_or(StoredPartition::is_untouched)
                {
                    changes.push(Change::unloaded((topic.id, number), &progress));
                    subscribed.push((name.clone(), number));
                }
            }
        }
        (changes, subscribed)
    }

    /// Returns the changes for the topics that were created after their subscription. All others got a state with it.
    fn later_topics(&self, image: &Image) -> Vec<Change> {
        let progress = ShareProgress {
            subscription_offset: 0,
            ..ShareProgress::default()
        };
        let all_of = |topic: &Topic| {
            let (id, progress) = (topic.id, &progress);
            (0..topic.partitions.len() as i32).map(move |it| Change::unloaded((id, it), progress))
        };
        (self.subscribers.keys().chain(&self.last_member.topics))
            .filter_map(|name| image.topics.get(name))
            .filter(|topic| !self.has_state_in(topic.id))
            .flat_map(|topic| all_of(topic))
            .collect()
    }
}

impl StoredPartition {
    /// Returns true if no leader has loaded the state, and nothing says where the group starts.
    fn is_untouched(&self) -> bool {
        self.leader_epoch() < 0 && self.progress() == ShareProgress::default()
    }
}

impl Groups {
    /// Lets the share groups that wait for a topic start at its first offset. Call it after a load, and after topics were created.
    pub(in crate::coordinator) fn on_new_topics(&mut self, context: Context<'_>, fx: &mut Effects) {
        let groups = self.share_groups.iter().filter(|_| is_enabled(context));
        let changes = groups.map(|(name, group)| (name.clone(), group.later_topics(context.image)));
        for (name, changes) in Vec::from_iter(changes.filter(|(_, it)| !it.is_empty())) {
            // These records are smaller than those that the members joined with.
            _ = self.write_share(&name, changes, fx);
        }
    }

    /// Ends an empty group's subscription to the topics whose state an administrator deletes. They would otherwise count as created later.
    pub(crate) fn end_subscriptions(
        &mut self,
        image: &Image,
        name: &Str,
        topics: &BTreeSet<Uuid>,
        fx: &mut Effects,
    ) {
        let Some(group) = self.share_groups.get(name) else {
            return;
        };
        let mut last = group.last_member.clone();
        for topic in topics.iter().filter_map(|id| image.names.get(id)) {
            last.topics.remove(topic);
        }
        if last != group.last_member {
            _ = self.write_share(
                name,
                Vec::from([Change::Epoch(Some((group.epoch, last)))]),
                fx,
            );
        }
    }

    /// Stores the log ends that a leader has reported for the subscription at `subscribed_at`.
    pub(crate) fn on_subscription_ends(
        &mut self,
        image: &Image,
        (name, subscribed_at): (&Str, Wall),
        response: &ListOffsetsResponse,
        fx: &mut Effects,
    ) {
        let is_in_time = fx.wall.0 - subscribed_at.0 <= MAX_RESPONSE_DELAY_MS;
        let Some(group) = self.share_groups.get(name).filter(|_| is_in_time) else {
            return;
        };
        let change = |topic: &Str, number: i32, end: Offset| {
            let key = (image.topics.get(topic)?.id, number);
            let stored = group.partitions.get(&key)?;
            let progress = ShareProgress {
                subscription_offset: end,
                ..stored.progress()
            };
            (stored.leader_epoch() < 0 && progress.subscribed_at == subscribed_at.0)
                .then(|| Change::unloaded(key, &progress))
        };
        let changes = response.topics.iter().flat_map(|topic| {
            let rows = topic.partitions.iter().filter(|row| row.error_code == 0);
            rows.filter_map(|row| change(&topic.name, row.partition_index, row.offset))
        });
        let changes = changes.collect();
        _ = self.write_share(name, changes, fx);
    }
}
