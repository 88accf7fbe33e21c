//! Moves one stopped group between the clusters, and finds the groups that have read on in one of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use highwater_core::wire::Str;
use highwater_core::wire::generated::OffsetDeleteRequest;
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};

use super::back::verified::{COPIED, note};
use super::cluster::{Cluster, Edge, Offsets};
use super::error::{Error, Result};
use super::groups::{GroupOffsets, Groups, is_active, is_share};
use super::quiet::only;
use super::survey::{State, Survey};
use super::{Filter, Mirror};
use crate::io::clock;
use crate::{Whom, mirror_retry};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Direction {
    ToDestination,
    ToSource,
}

/// By topic, the groups that are further in one cluster than in the other.
#[derive(Default, Debug)]
pub struct GroupsAhead {
    /// Only for promoted topics, because the copier follows the others.
    pub in_source: BTreeMap<Str, BTreeSet<Str>>,
    pub in_destination: BTreeMap<Str, BTreeSet<Str>>,
}

/// Returns the subject of the notes that have a group's offsets at its move. With them, a promotion tells a move from a trial run.
pub(super) fn moved_subject(group: &str) -> String {
    format!("moved_{group}")
}

fn ahead(one: &Groups, other: &Groups) -> BTreeMap<Str, BTreeSet<Str>> {
    let mut found = BTreeMap::<_, BTreeSet<_>>::new();
    for (group, offsets) in one {
        for (place, (offset, _)) in offsets {
            let there = other.get(group).and_then(|offsets| offsets.get(place));
            if there.is_none_or(|(there, _)| there < offset) {
                found
                    .entry(place.0.clone())
                    .or_default()
                    .insert(group.clone());
            }
        }
    }
    found
}

/// Returns all offsets of a group, or an error if it is running.
async fn stopped_offsets(cluster: &mut Cluster, group: &Str) -> Result<GroupOffsets> {
    let (groups, any): (_, Filter) = ([group.clone()], Arc::new(|_| true));
    mirror_retry!(cluster.retry_timeout(), {
        cluster.refresh().await?;
        if let Some(listed) = cluster.list_groups(Some(&only(&groups))).await?.get(group) {
            if is_share(listed) {
                return Err(Error::fatal(format!(
                    "{group} is a share group, which moves only with the promotion of its topics"
                )));
            }
            if is_active(listed) {
                return Err(has_members(group, cluster));
            }
        }
        let found = cluster.fetch_offsets(&groups, &any, true).await?;
        Ok(found
            .into_values()
            .flatten()
            .filter(|(_, (offset, _))| *offset >= 0)
            .collect())
    })
}

fn has_members(group: &Str, cluster: &Cluster) -> Error {
    Error::fatal(format!(
        "group {group} has members in {}: stop them, and try again",
        cluster.role
    ))
}

/// Fails unless the logs reach these offsets.
async fn check_reached(cluster: &mut Cluster, offsets: &Offsets, advice: &str) -> Result<()> {
    cluster.refresh().await?;
    let ends = cluster
        .offsets(
            &Vec::from_iter(offsets.keys().cloned()),
            Edge::HighWatermark,
        )
        .await?;
    match offsets
        .iter()
        .find(|(place, offset)| ends[*place] < **offset)
    {
        Some((place, offset)) => Err(Error::retriable(format!(
            "{place} ends at offset {} in {}, before {offset}: {advice}",
            ends[place], cluster.role
        ))),
        None => Ok(()),
    }
}

/// Fails if the group is further in the cluster that it moves to, unless `may_rewind`. Then it deletes the offsets in those partitions
/// of its topics for which it brings none.
async fn prepare_target(
    to: &mut Cluster,
    group: &Str,
    offsets: &Offsets,
    may_rewind: bool,
) -> Result<()> {
    let topics = BTreeSet::from_iter(offsets.keys().map(|place| &place.0));
    let mut further = stopped_offsets(to, group).await?;
    further.retain(|place, (there, _)| {
        topics.contains(&place.0) && *there > offsets.get(place).copied().unwrap_or(0)
    });
    if let Some((place, (there, _))) = further.first_key_value().filter(|_| !may_rewind) {
        return Err(Error::fatal(format!(
            "group {group} is further in {}, at offset {there} of {place}, so it may have moved already; --rewind makes it read those records again",
            to.role
        )));
    }
    further.retain(|place, _| !offsets.contains_key(place));
    delete_offsets(to, group, &further).await
}

async fn delete_offsets(cluster: &mut Cluster, group: &Str, offsets: &GroupOffsets) -> Result<()> {
    let places = Vec::from_iter(offsets.keys());
    for places in places.chunk_by(|one, next| one.0 == next.0) {
        let partitions = places.iter().map(|place| OffsetDeleteRequestPartition {
            partition_index: place.1,
        });
        let request = OffsetDeleteRequest {
            group_id: cluster.prefixed(group),
            topics: vec![OffsetDeleteRequestTopic {
                name: cluster.prefixed(&places[0].0),
                partitions: partitions.collect(),
            }],
        };
        let what = format!(
            "cannot delete the offsets of group {group} in {}",
            cluster.role
        );
        let deleted = cluster.client.ask(
            Whom::Coordinator(&request.group_id),
            &what,
            &request,
            |response| {
                let rows = response.topics.iter().flat_map(|topic| &topic.partitions);
                (
                    rows.map(|row| row.error_code)
                        .find(|code| *code != 0)
                        .unwrap_or(response.error_code),
                    None,
                )
            },
        );
        deleted.await?;
    }
    Ok(())
}

impl Mirror {
    pub async fn groups_ahead(&mut self, survey: &Survey) -> Result<GroupsAhead> {
        let promoted = survey.topics(&State::Promoted);
        let topics = only(&[survey.topics(&State::Mirroring), promoted.clone()].concat());
        // The destination first, so that a copied offset is never ahead of its original.
        let here = self
            .destination
            .all_group_offsets(self.options.groups.as_ref(), &topics)
            .await?;
        let there = self
            .source
            .all_group_offsets(self.group_filter().as_ref(), &topics)
            .await?;
        let mut in_source = ahead(&there, &here);
        in_source.retain(|topic, _| promoted.contains(topic));
        Ok(GroupsAhead {
            in_source,
            in_destination: ahead(&here, &there),
        })
    }

    fn sides(&mut self, direction: Direction) -> (&mut Cluster, &mut Cluster) {
        match direction {
            Direction::ToDestination => (&mut self.source, &mut self.destination),
            Direction::ToSource => (&mut self.destination, &mut self.source),
        }
    }

    /// Commits a stopped group's offsets in the other cluster, and returns them. It lowers an offset there only if `may_rewind`.
    pub async fn move_group(
        &mut self,
        group: &Str,
        direction: Direction,
        quiet_period: Duration,
        may_rewind: bool,
    ) -> Result<Offsets> {
        let (from, _) = self.sides(direction);
        let before = stopped_offsets(from, group).await?;
        let (role, timeout) = (from.role, from.retry_timeout());
        let moved = self.movable(before.clone()).await?;
        if moved.is_empty() {
            return Err(Error::fatal(format!(
                "group {group} has no offsets in the selected topics in {role}"
            )));
        }
        let offsets = Offsets::from_iter(
            moved
                .iter()
                .map(|(place, (offset, _))| (place.clone(), *offset)),
        );
        let outputs = match direction {
            Direction::ToSource => mirror_retry!(timeout, self.promoted_ends().await)?,
            // The group cannot write to a mirror before its promotion, which checks that it is complete.
            Direction::ToDestination => Offsets::new(),
        };
        let (from, to) = self.sides(direction);
        // A consumer that assigns its own partitions, as Flink does, is no member.
        clock::sleep(quiet_period).await;
        mirror_retry!(timeout, {
            // A consumer beyond a log's end would fall back to `auto.offset.reset`.
            check_reached(
                to,
                &offsets,
                "the group has read that far, so let the copier catch up",
            )
            .await?;
            check_reached(to, &outputs, "it may have the group's output, so run `highwater mirror back`, or use --exclude-topics").await
        })?;
        if stopped_offsets(from, group).await? != before {
            return Err(Error::fatal(format!(
                "group {group} still commits offsets in {role}: stop it, and try again"
            )));
        }
        prepare_target(to, group, &offsets, may_rewind).await?;
        mirror_retry!(timeout, {
            to.refresh().await?;
            // As the group's own offsets, so that no older cut replaces them.
            match to.commit(group, &moved, &|_| -1).await?.is_empty() {
                true => Ok(()),
                false => Err(has_members(group, to)),
            }
        })?;
        mirror_retry!(timeout, {
            self.destination.refresh().await?;
            let mut noted = offsets.clone();
            if direction == Direction::ToSource {
                noted.values_mut().for_each(|offset| *offset = -1);
            }
            note(&mut self.destination, &moved_subject(group), &noted).await
        })?;
        if direction == Direction::ToSource
            && let Err(error) = self.return_to_copier(group, moved).await
        {
            self.report(format!(
                "group {group} has moved, but its later offsets may not be copied: {error}"
            ));
        }
        Ok(offsets)
    }

    async fn promoted_ends(&mut self) -> Result<Offsets> {
        let promoted = self.survey().await?.topics(&State::Promoted);
        self.destination
            .offsets(&self.destination.places(&promoted), Edge::Stable)
            .await
    }

    /// Turns a group's own offsets in mirrors into copied ones, which the copier may replace.
    async fn return_to_copier(&mut self, group: &Str, mut offsets: GroupOffsets) -> Result<()> {
        let survey = mirror_retry!(self.source.retry_timeout(), self.survey().await)?;
        offsets.retain(|place, _| {
            survey
                .0
                .get(&place.0)
                .is_some_and(|pair| pair.state == State::Mirroring)
        });
        delete_offsets(&mut self.destination, group, &offsets).await?;
        self.destination
            .commit_copied(group, &offsets, &|topic| survey.0[topic].epoch)
            .await
            .map(drop)
    }

    /// Returns the offsets in the selected topics, or an error if one may mean another record in the other cluster.
    async fn movable(&mut self, mut offsets: GroupOffsets) -> Result<GroupOffsets> {
        let timeout = self.source.retry_timeout();
        let (survey, mut promoted) = (mirror_retry!(timeout, self.survey().await)?, Vec::new());
        for topic in BTreeSet::from_iter(offsets.keys().map(|place| place.0.clone())) {
            let pair = survey
                .0
                .get(&topic)
                .filter(|pair| self.source.identity(&topic).as_ref() == Some(&pair.source));
            match pair.map(|pair| &pair.state) {
                _ if !(self.options.topics)(&topic) => {
                    self.report(format!("the group's offsets in {topic} are left out"))
                }
                Some(State::Mirroring) => {}
                Some(State::Promoted) => promoted.push(topic),
                _ => {
                    return Err(Error::fatal(format!(
                        "the group reads {topic}, which is neither being mirrored nor promoted with a way back; --exclude-topics {topic} moves it without those offsets"
                    )));
                }
            }
        }
        if !promoted.is_empty() {
            mirror_retry!(timeout, self.verify_since(COPIED, &promoted).await)?;
        }
        offsets.retain(|place, _| (self.options.topics)(&place.0));
        Ok(offsets)
    }
}
