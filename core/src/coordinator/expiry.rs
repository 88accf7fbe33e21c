//! Expires offsets and groups (KIP-211). A group that reads keeps its offsets, however old they are.
//!
//! A group without offsets skips its backlog. So unless `offsets.retention.minutes` is set, unused offsets stay too, and only a limit on the
//! number of empty groups removes them.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::classic::Classic;
use super::records::Entry;
use super::{Committed, ConsumerGroup, Effects, Groups, StreamsGroup};
use crate::config::Config;
use crate::mutant;
use crate::notice::{Notice, Phase};
use crate::time::{TimerId, Wall};
use crate::wire::Str;

/// Such a group has the progress of `highwater groups redrive`. Without it, the command would send all old dead letters again.
const REDRIVE_SUFFIX: &str = ".highwater-redrive";

/// The limit for a cluster, of which each partition of the offsets topic has its share.
const MAX_EMPTY_GROUPS: usize = 100_000;

impl Groups {
    /// It is to be looked, from now on, whether something has expired.
    pub(super) fn await_expiry(config: &Config, fx: &mut Effects) {
        if config.offsets_retention_check_ms > 0 {
            let every = Duration::from_millis(config.offsets_retention_check_ms.into());
            fx.arm(TimerId::Expiry(fx.log), every);
        }
    }

    fn needs(&self, name: &Str) -> Needs {
        match self.consumer_groups.get(name) {
            _ if name.ends_with(REDRIVE_SUFFIX) => Needs::All,
            Some(group) => Needs::of_consumer_group(group),
            None => match self.streams_groups.get(name) {
                Some(group) => Needs::of_streams_group(group),
                None => Needs::of(self.groups.get(name)),
            },
        }
    }

    /// Returns true if a group has members.
    pub(crate) fn is_running(&self, name: &Str) -> bool {
        !matches!(self.needs(name), Needs::Since(_))
    }

    /// Returns a test for the offsets that a group has not used within the retention time. It takes the topic and the offset.
    pub(crate) fn unused_by(
        &self,
        name: &Str,
        config: &Config,
        now: Wall,
    ) -> impl Fn(&Str, &Committed) -> bool + use<> {
        let (needs, since) = (self.needs(name), unused_since(config, now));
        move |topic, committed| needs.are_over(topic, committed, now, since)
    }

    /// Returns the groups beyond the limit that have been empty longest, and for at least the retention time.
    fn excess_groups(&self, config: &Config, now: Wall) -> BTreeSet<Str> {
        let empty = self.offsets.iter().filter_map(|(name, offsets)| {
            let Needs::Since(emptied) = self.needs(name) else {
                return None;
            };
            let commits = offsets.values().map(|it| Wall(it.timestamp));
            (!self.pending.has_group(name)).then(|| (commits.fold(emptied, Wall::max), name))
        });
        let mut empty = Vec::from_iter(empty);
        empty.sort_unstable();
        let limit = MAX_EMPTY_GROUPS / config.offsets_partitions.max(1) as usize;
        empty.truncate(empty.len().saturating_sub(limit));
        empty.retain(|(last_used, _)| *last_used < unused_since(config, now));
        empty.into_iter().map(|(_, name)| name.clone()).collect()
    }

    /// Forgets offsets that have expired, and then groups of which nothing is left.
    pub(super) fn expire(&mut self, config: &Config, fx: &mut Effects) {
        let (now, since) = (fx.expiry_time, unused_since(config, fx.expiry_time));
        let names = self.offsets.keys();
        let unused = BTreeMap::from_iter(
            names.map(|name| (name.clone(), self.unused_by(name, config, now))),
        );
        let evicted = match config.keeps_offsets {
            true => self.excess_groups(config, now),
            false => BTreeSet::new(),
        };
        let is_gone = |group: &Str, topic: &Str, committed: &Committed| {
            let expires = !config.keeps_offsets || committed.expires_at.is_some();
            evicted.contains(group) || expires && unused[group](topic, committed)
        };
        self.forget_offsets(None, is_gone, fx);
        (fx.notes).extend(
            evicted
                .into_iter()
                .map(|group| Notice::GroupEvicted { group }),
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

pub(super) fn unused_since(config: &Config, now: Wall) -> Wall {
    Wall(now.0.saturating_sub(config.offsets_retention_ms))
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{BrokerId, LogId};

    #[test]
    fn the_limit_evicts_the_longest_empty_groups_but_none_within_a_week() {
        let config = Config {
            offsets_partitions: (MAX_EMPTY_GROUPS / 2).try_into().expect("it fits"),
            ..Config::new(BrokerId(1), "h", 1)
        };
        let mut groups = Groups::default();
        for (timestamp, name) in (0..).zip(["d", "c", "b", "a"]) {
            let committed = Committed {
                timestamp,
                ..Committed::default()
            };
            groups
                .offsets
                .insert(name.into(), [(("t".into(), 0), committed)].into());
        }
        for (after_week, expected) in [(0, None), (1, Some("d")), (9, Some("c")), (9, None)] {
            let now = Wall(config.offsets_retention_ms + after_week);
            let mut fx = Effects::new(LogId(0), now, 0, usize::MAX);
            groups.expire(&config, &mut fx);
            let evicted = expected.map(|name| Notice::GroupEvicted { group: name.into() });
            assert_eq!(fx.notes, Vec::from_iter(evicted));
        }
        assert!(groups.offsets.keys().map(Str::as_str).eq(["a", "b"]));
    }
}
