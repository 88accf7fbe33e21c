//! Offsets that nobody needs any more, and groups that are gone (KIP-211): a group that reads keeps its offsets, however old they
//! are.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::classic::Classic;
use super::records::Entry;
use super::{Committed, ConsumerGroup, Effects, Groups, StreamsGroup};
use crate::config::Config;
use crate::mutant;
use crate::notice::Phase;
use crate::time::{TimerId, Wall};
use crate::wire::Str;

/// Such a group has the progress of `highwater groups redrive`. Without it, the command would send all old dead letters again.
const REDRIVE_SUFFIX: &str = ".highwater-redrive";

impl Groups {
    /// It is to be looked, from now on, whether something has expired.
    pub(super) fn await_expiry(config: &Config, fx: &mut Effects) {
        if config.offsets_retention_check_ms > 0 {
            let every = Duration::from_millis(config.offsets_retention_check_ms.into());
            fx.arm(TimerId::Expiry(fx.log), every);
        }
    }

    /// Forgets offsets that have expired, and then groups of which nothing is left.
    pub(super) fn expire(&mut self, config: &Config, fx: &mut Effects) {
        let since = Wall(fx.wall.0.saturating_sub(config.offsets_retention_ms));
        let needs = |name: &Str| match self.consumer_groups.get(name) {
            _ if name.ends_with(REDRIVE_SUFFIX) => Needs::All,
            Some(group) => Needs::of_consumer_group(group),
            None => match self.streams_groups.get(name) {
                Some(group) => Needs::of_streams_group(group),
                None => Needs::of(self.groups.get(name)),
            },
        };
        let needs: BTreeMap<Str, Needs> = self
            .offsets
            .keys()
            .map(|name| (name.clone(), needs(name)))
            .collect();
        let now = fx.wall;
        self.forget_offsets(
            None,
            |group, topic, committed| needs[group].are_over(topic, committed, now, since),
            fx,
        );
        let gone = self.groups.values().filter(|group| {
            let is_empty = group.phase == Phase::Empty && group.pending.is_empty();
            // A successor counts its generations anew: nobody of this one must be left who could be taken for one of them.
            let long_ago = group.emptied.is_none_or(|emptied| emptied < since);
            let has_offsets = self.offsets.contains_key(&group.name);
            is_empty && long_ago && !has_offsets && !self.pending.has_group(&group.name)
        });
        let gone: Vec<Str> = gone.map(|group| group.name.clone()).collect();
        for group in gone {
            self.decide(Entry::Group { group, value: None }, fx);
        }
        self.expire_streams_groups(since, fx);
        let unused = self.consumer_groups.iter().filter(|(name, group)| {
            group.emptied().is_some_and(|emptied| emptied < since) && !self.has_offsets(name)
        });
        for name in Vec::from_iter(unused.map(|(name, _)| name.clone())) {
            self.delete_consumer_group(&name, fx);
        }
    }
}

/// Which offsets a group needs.
enum Needs {
    /// Those that it committed lately: it never had members, or has none since.
    Since(Wall),
    /// Those in topics that its members read, and what was committed lately.
    Topics(BTreeSet<Str>),
    /// All of them.
    All,
}

impl Needs {
    fn of(group: Option<&Classic>) -> Self {
        let Some(group) = group else {
            return Self::Since(Wall(i64::MIN));
        };
        mutant!(ExpireInUse => return Self::Since(Wall(i64::MIN)));
        match (group.phase, group.emptied) {
            (Phase::Empty, emptied) => Self::Since(emptied.unwrap_or(Wall(i64::MIN))),
            (Phase::Stable, _) => group.subscribed().map_or(Self::All, Self::Topics),
            (Phase::Preparing | Phase::Completing, _) => Self::All,
        }
    }

    fn of_consumer_group(group: &ConsumerGroup) -> Self {
        let topics = || Self::Topics(group.subscribed_topics().cloned().collect());
        group.emptied().map_or_else(topics, Self::Since)
    }

    fn of_streams_group(group: &StreamsGroup) -> Self {
        let topics = || Self::Topics(group.subscribed_topics());
        group.emptied().map_or_else(topics, Self::Since)
    }

    fn are_over(&self, topic: &Str, committed: &Committed, now: Wall, since: Wall) -> bool {
        let has_expired = |last_used: Wall| match committed.expires_at {
            Some(expires_at) => now.0 >= expires_at,
            None => Wall(committed.timestamp).max(last_used) < since,
        };
        match self {
            Self::Since(emptied) => has_expired(*emptied),
            Self::Topics(topics) => !topics.contains(topic) && has_expired(Wall(i64::MIN)),
            Self::All => false,
        }
    }
}
