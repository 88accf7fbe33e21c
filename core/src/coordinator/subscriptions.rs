//! The topics that the members of groups read, whatever their protocol.

use alloc::collections::BTreeSet;
use core::ops::Bound;

use super::Groups;
use crate::wire::Str;

impl Groups {
    /// Returns the first classic, consumer or Streams group after `after`, with the topics that its members subscribe to.
    pub(crate) fn next_subscription(&self, after: Option<&Str>) -> Option<(&Str, BTreeSet<Str>)> {
        let range = (
            after.map_or(Bound::Unbounded, Bound::Excluded),
            Bound::Unbounded,
        );
        let classic = self.groups.range::<Str, _>(range).next();
        let consumer = self.consumer_groups.range::<Str, _>(range).next();
        let streams = self.streams_groups.range::<Str, _>(range).next();
        let names = [
            classic.map(|one| one.0),
            consumer.map(|one| one.0),
            streams.map(|one| one.0),
        ];
        let name = names.into_iter().flatten().min()?;
        let topics = if let Some(group) = self.consumer_groups.get(name) {
            (!group.members().is_empty()).then(|| group.subscribed_topics().cloned().collect())
        } else if let Some(group) = self.streams_groups.get(name) {
            (!group.is_empty()).then(|| group.subscribed_topics())
        } else {
            self.groups.get(name)?.subscribed()
        };
        Some((name, topics.unwrap_or_default()))
    }
}
