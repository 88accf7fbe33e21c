//! Copies group offsets to the former source, in which some groups may still run.

use std::sync::Arc;

use super::WayBack;
use super::verified::PROMOTED;
use crate::mirror::cluster::Place;
use crate::mirror::error::Result;
use crate::mirror::groups::{Groups, is_active};
use crate::mirror::quiet::only;
use crate::mirror::{Filter, State, Survey};

impl WayBack {
    /// Sends each offset once, and none that may be a mere copy from before the promotion. A group that runs in the source and is
    /// reset there would otherwise be moved forward again.
    pub(super) async fn commit_changes(&mut self, mut groups: Groups) -> Result<Vec<String>> {
        let promoted = self.mirror.destination.read_notes(PROMOTED).await?;
        self.settled.retain(|group, _| groups.contains_key(group));
        groups.retain(|group, offsets| {
            let settled = self.settled.entry(group.clone()).or_default();
            offsets.retain(|place, _| self.topics.contains_key(&place.0));
            offsets.retain(|place, new| {
                if Some(new.0) <= promoted.get(place).and_then(|note| note.parse().ok()) {
                    settled.entry(place.clone()).or_insert_with(|| new.clone());
                }
                settled.get(place) != Some(new)
            });
            !offsets.is_empty()
        });
        self.commit(&groups).await
    }

    /// Returns a sentence for each group of the source that has read on in a mirror. Started in the source, it would repeat that input,
    /// whose output has just gone back. For a topic outside the selection, the sentence is only reported.
    pub(super) async fn groups_left_behind(&mut self, survey: &Survey) -> Result<Vec<String>> {
        let (promoted, mirror, mut left) = (only(&self.topics()), &mut self.mirror, Vec::new());
        let others: Filter = Arc::new(move |topic| !promoted(topic));
        let here = mirror
            .destination
            .all_group_offsets(mirror.options.groups.as_ref(), &others)
            .await?;
        for (group, mut behind) in mirror
            .source
            .group_offsets(&Vec::from_iter(here.keys().cloned()), &others)
            .await?
        {
            behind.retain(|place, (there, _)| {
                here[&group]
                    .get(place)
                    .is_some_and(|(offset, _)| offset > there)
            });
            let sentence = |place| {
                format!(
                    "group {group} has read on in {place} in the destination: use `highwater mirror move-group --back`, or --exclude-groups if it stays"
                )
            };
            let is_mirror = |place: &&Place| {
                survey
                    .0
                    .get(&place.0)
                    .is_some_and(|pair| pair.state == State::Mirroring)
            };
            if let Some(place) = behind.keys().find(is_mirror) {
                left.push(sentence(place));
            } else if let Some(place) = behind.keys().next() {
                mirror.report(sentence(place));
            }
        }
        Ok(left)
    }

    /// Advances the source's groups. Returns a sentence for each group that it leaves at other offsets.
    pub(super) async fn commit(&mut self, groups: &Groups) -> Result<Vec<String>> {
        let (topics, filter) = (only(&self.topics()), self.mirror.group_filter());
        let (source, mut left) = (&mut self.mirror.source, Vec::new());
        let listed = source.list_groups(filter.as_ref()).await?;
        for (group, current) in source
            .group_offsets(&Vec::from_iter(groups.keys().cloned()), &topics)
            .await?
        {
            let there = |place: &Place| current.get(place).map(|(offset, _)| *offset);
            let mut offsets = groups[&group].clone();
            // The group may never have left the source, so its offsets there are not lowered.
            if let Some((place, _)) = offsets
                .iter()
                .find(|(place, (offset, _))| there(place) > Some(*offset))
            {
                left.push(format!("group {group} is further in {place} in the source than in the destination, and keeps its offsets; if it still runs in the source, leave it out with --exclude-groups"));
            }
            offsets.retain(|place, new| {
                topics(&place.0) && there(place) <= Some(new.0) && current.get(place) != Some(new)
            });
            if !offsets.is_empty() {
                if listed.get(&group).is_some_and(is_active) {
                    left.push(format!(
                        "group {group} has members in the source, so its offsets are not copied"
                    ));
                    continue;
                }
                self.transactions.commit(source, &group, &offsets).await?;
            }
            self.settled
                .entry(group.clone())
                .or_default()
                .extend(groups[&group].clone());
        }
        Ok(left)
    }
}
