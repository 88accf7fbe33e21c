//! Lists groups completely, and reads and commits their offsets.

use std::collections::BTreeMap;

use highwater_core::coordinator::OFFSETS_TOPIC;
use highwater_core::mirror::{NOTES_GROUP, copied_offset_epoch};
use highwater_core::wire::Str;
use highwater_core::wire::generated::list_groups_response::ListedGroup;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_core::wire::generated::{
    DescribeClusterRequest, FindCoordinatorRequest, ListGroupsRequest, OffsetCommitRequest,
    OffsetFetchRequest,
};
use highwater_core::{ErrorCode, Offset};

use super::Filter;
use super::cluster::{Cluster, Place};
use super::error::{Error, Result, check};
use super::shares::Shares;
use crate::Whom;

const GROUPS_PER_REQUEST: usize = 50;
/// A coordinator stores one request's offsets in one batch.
pub(super) const OFFSETS_PER_REQUEST: usize = 200;
const DESCRIBE_OPERATION: i32 = 1 << 8;
/// The first versions that take several groups.
pub(super) const BATCHED_FIND_COORDINATOR: i16 = 4;
const BATCHED_OFFSET_FETCH: i16 = 8;

/// A group's committed offsets, each with its metadata.
pub type GroupOffsets = BTreeMap<Place, (Offset, Str)>;
pub type Groups = BTreeMap<Str, GroupOffsets>;

pub(super) fn is_active(group: &ListedGroup) -> bool {
    !matches!(&*group.group_state, "Empty" | "Dead")
}

pub(super) fn is_share(group: &ListedGroup) -> bool {
    group.protocol_type == "share"
}

impl Cluster {
    /// Returns all selected groups, or an error if the listing could be incomplete.
    pub async fn list_groups(
        &mut self,
        filter: Option<&Filter>,
    ) -> Result<BTreeMap<Str, ListedGroup>> {
        let mut groups = BTreeMap::new();
        let Some(filter) = filter else {
            return Ok(groups);
        };
        let request = DescribeClusterRequest {
            include_cluster_authorized_operations: true,
            ..Default::default()
        };
        let described = self.call(None, &request, None).await?;
        check(described.error_code, None, || self.role.to_owned())?;
        if described.cluster_authorized_operations & DESCRIBE_OPERATION == 0 {
            return Err(Error::fatal(format!(
                "ACLs may hide groups in {}: allow Describe on the cluster, or use --no-groups",
                self.role
            )));
        }
        for response in self
            .ask_coordinators(OFFSETS_TOPIC, &ListGroupsRequest::default(), |response| {
                response.groups.is_empty()
            })
            .await?
        {
            check(response.error_code, None, || {
                format!("the groups of {}", self.role)
            })?;
            for group in response.groups {
                let name = group
                    .group_id
                    .strip_prefix(&self.prefix)
                    .filter(|name| filter(name));
                if let Some(name) = name.filter(|_| !group.group_id.starts_with(NOTES_GROUP)) {
                    groups.insert(name.into(), group);
                }
            }
        }
        Ok(groups)
    }

    /// Returns the selected consumer groups' offsets in the selected topics.
    pub async fn all_group_offsets(
        &mut self,
        groups: Option<&Filter>,
        topics: &Filter,
    ) -> Result<Groups> {
        let listed = self.list_groups(groups).await?;
        self.consumer_offsets(listed, topics).await
    }

    /// Like [`Self::all_group_offsets`], with the share groups too.
    pub async fn offsets_and_shares(
        &mut self,
        groups: Option<&Filter>,
        topics: &Filter,
    ) -> Result<(Groups, Shares)> {
        let (listed, mut found, mut shares) = (
            self.list_groups(groups).await?,
            Groups::new(),
            Shares::new(),
        );
        for (name, _) in listed.iter().filter(|(_, group)| is_share(group)) {
            let offsets = self.share_offsets(name, topics).await?;
            if !offsets.is_empty() {
                shares.insert(name.clone(), self.share_configs(name).await?);
                found.insert(name.clone(), offsets);
            }
        }
        found.extend(self.consumer_offsets(listed, topics).await?);
        Ok((found, shares))
    }

    async fn consumer_offsets(
        &mut self,
        mut listed: BTreeMap<Str, ListedGroup>,
        topics: &Filter,
    ) -> Result<Groups> {
        listed.retain(|_, group| !is_share(group));
        let mut found = self
            .group_offsets(&Vec::from_iter(listed.into_keys()), topics)
            .await?;
        found.retain(|_, offsets| {
            offsets.retain(|_, (offset, _)| *offset >= 0);
            !offsets.is_empty()
        });
        Ok(found)
    }

    fn group_id(&self, group: &Str) -> Str {
        match group.starts_with(NOTES_GROUP) {
            true => group.clone(),
            false => self.prefixed(group),
        }
    }

    /// Returns an entry for each of `groups`.
    pub(super) async fn group_offsets(
        &mut self,
        groups: &[Str],
        topics: &Filter,
    ) -> Result<Groups> {
        self.fetch_offsets(groups, topics, false).await
    }

    /// With `require_stable`, fails while a transaction has offsets of one of the groups.
    pub(super) async fn fetch_offsets(
        &mut self,
        groups: &[Str],
        topics: &Filter,
        require_stable: bool,
    ) -> Result<Groups> {
        let (mut found, role) = (Groups::new(), self.role);
        for groups in groups.chunks(GROUPS_PER_REQUEST) {
            let mut names =
                BTreeMap::from_iter(groups.iter().map(|group| (self.group_id(group), group)));
            let request = FindCoordinatorRequest {
                coordinator_keys: names.keys().cloned().collect(),
                ..Default::default()
            };
            let mut coordinated = BTreeMap::<_, Vec<_>>::new();
            for row in self
                .call(None, &request, Some(BATCHED_FIND_COORDINATOR))
                .await?
                .coordinators
            {
                check(row.error_code, None, || {
                    format!("group {} in {role}", row.key)
                })?;
                coordinated
                    .entry(row.node_id)
                    .or_default()
                    .push(OffsetFetchRequestGroup {
                        group_id: row.key,
                        topics: None,
                        ..Default::default()
                    });
            }
            for (broker, groups) in coordinated {
                let request = OffsetFetchRequest {
                    groups,
                    require_stable,
                    ..Default::default()
                };
                for group in self
                    .call(Some(broker), &request, Some(BATCHED_OFFSET_FETCH))
                    .await?
                    .groups
                {
                    let what = || format!("the offsets of group {} in {role}", group.group_id);
                    if group.error_code != ErrorCode::GroupIdNotFound.code() {
                        check(group.error_code, None, what)?;
                    }
                    let mut offsets = GroupOffsets::new();
                    for topic in &group.topics {
                        let Some(name) = self.unprefixed(&topic.name).filter(|name| topics(name))
                        else {
                            continue;
                        };
                        for row in &topic.partitions {
                            check(row.error_code, None, what)?;
                            let metadata =
                                row.metadata.as_ref().map(Str::detach).unwrap_or_default();
                            offsets.insert(
                                Place(name.clone(), row.partition_index),
                                (row.committed_offset, metadata),
                            );
                        }
                    }
                    found.extend(
                        names
                            .remove(&group.group_id)
                            .map(|name| (name.clone(), offsets)),
                    );
                }
            }
            if let Some((group, _)) = names.pop_first() {
                return Err(Error::retriable(format!(
                    "{role} left group {group} out of its response"
                )));
            }
        }
        Ok(found)
    }

    /// Commits offsets in mirrors, each under its topic's `mirror.epoch`. Returns the partitions in which the coordinator has kept
    /// another offset: the group has members or has committed here, or the topic is being promoted.
    pub async fn commit_copied(
        &mut self,
        group: &Str,
        offsets: &GroupOffsets,
        epoch: &(dyn Fn(&Str) -> i32 + Sync),
    ) -> Result<Vec<Place>> {
        self.commit(group, offsets, &|topic| copied_offset_epoch(epoch(topic)))
            .await
    }

    pub(super) async fn commit(
        &mut self,
        group: &Str,
        offsets: &GroupOffsets,
        leader_epoch: &(dyn Fn(&Str) -> i32 + Sync),
    ) -> Result<Vec<Place>> {
        const KEPT: [ErrorCode; 5] = [
            ErrorCode::PolicyViolation,
            ErrorCode::UnknownMemberId,
            ErrorCode::IllegalGeneration,
            ErrorCode::StaleMemberEpoch,
            ErrorCode::GroupIdNotFound,
        ];
        let (group_id, mut kept) = (self.group_id(group), Vec::new());
        for rows in Vec::from_iter(offsets).chunks(OFFSETS_PER_REQUEST) {
            let mut request = OffsetCommitRequest {
                group_id: group_id.clone(),
                ..Default::default()
            };
            for rows in rows.chunk_by(|one, next| one.0.0 == next.0.0) {
                let partitions =
                    rows.iter()
                        .map(|(place, (offset, metadata))| OffsetCommitRequestPartition {
                            partition_index: place.1,
                            committed_offset: *offset,
                            committed_leader_epoch: leader_epoch(&place.0),
                            committed_metadata: Some(metadata.clone()),
                        });
                request.topics.push(OffsetCommitRequestTopic {
                    name: self.prefixed(&rows[0].0.0),
                    partitions: partitions.collect(),
                    ..Default::default()
                });
            }
            for topic in self
                .client
                .once(Whom::Coordinator(&group_id), &request)
                .await?
                .topics
            {
                for row in topic.partitions {
                    match KEPT.iter().any(|code| code.code() == row.error_code) {
                        true => kept.extend(
                            self.unprefixed(&topic.name)
                                .map(|name| Place(name, row.partition_index)),
                        ),
                        false => check(row.error_code, None, || {
                            format!(
                                "cannot commit the offsets of group {group_id} in {}",
                                self.role
                            )
                        })?,
                    }
                }
            }
        }
        Ok(kept)
    }

    /// Stores a short text for each partition. Notes expire like offsets, so no guarantee may depend on their presence.
    pub(super) async fn write_notes(
        &mut self,
        subject: &str,
        notes: Vec<(Place, String)>,
    ) -> Result<()> {
        let offsets = notes
            .into_iter()
            .map(|(place, note)| (place, (-1, note.into())))
            .collect();
        self.commit(
            &format!("{NOTES_GROUP}_{subject}").into(),
            &offsets,
            &|_| -1,
        )
        .await
        .map(drop)
    }

    pub(super) async fn read_notes(&mut self, subject: &str) -> Result<BTreeMap<Place, Str>> {
        let any: Filter = std::sync::Arc::new(|_| true);
        let found = self
            .group_offsets(&[format!("{NOTES_GROUP}_{subject}").into()], &any)
            .await?;
        Ok(found
            .into_values()
            .flatten()
            .map(|(place, (_, note))| (place, note))
            .collect())
    }
}
