//! Reads and writes what a copy has of a share group: its configs, and the offset of each partition's first unfinished record.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::ErrorCode;
use highwater_core::wire::Str;
use highwater_core::wire::generated::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use highwater_core::wire::generated::{
    AlterShareGroupOffsetsRequest, DescribeConfigsRequest, DescribeShareGroupOffsetsRequest,
};

use super::Filter;
use super::cluster::{Cluster, Edge, Place};
use super::configs::{Changes, Configs};
use super::error::{Error, Result, check};
use super::groups::GroupOffsets;
use crate::Whom;

const GROUP_RESOURCE: i8 = 32;
const SET_ON_GROUP: i8 = 8;
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// The own configs of each share group, or `None` if the user may not read them.
pub type Shares = BTreeMap<Str, Option<Configs>>;

/// Returns a warning for each share group whose copy lacks its configs or its dead letters.
pub fn share_warnings(shares: &Shares, is_copied: impl Fn(&str) -> bool) -> Vec<String> {
    let warning = |(group, configs): (&Str, &Option<Configs>)| {
        let Some(configs) = configs else {
            return Some(format!(
                "the configs of share group {group} are left out: allow DescribeConfigs on the group"
            ));
        };
        let topic = configs.get(DEAD_LETTER_TOPIC)?;
        (!topic.is_empty() && !is_copied(topic))
            .then(|| format!("the dead letters of share group {group} are left out, because {topic} is not selected"))
    };
    shares.iter().filter_map(warning).collect()
}

impl Cluster {
    /// Returns a share group's start offsets in all partitions of those selected topics that it reads.
    pub(super) async fn share_offsets(
        &mut self,
        group: &Str,
        topics: &Filter,
    ) -> Result<GroupOffsets> {
        let (group_id, role) = (self.prefixed(group), self.role);
        let request = DescribeShareGroupOffsetsRequest {
            groups: vec![DescribeShareGroupOffsetsRequestGroup {
                group_id: group_id.clone(),
                topics: None,
            }],
        };
        let what = || format!("the offsets of share group {group_id} in {role}");
        let mut response = self
            .client
            .once(Whom::Coordinator(&group_id), &request)
            .await?;
        let described = response.groups.pop();
        let described =
            described.ok_or_else(|| Error::retriable(format!("{} are missing", what())))?;
        if described.error_code != ErrorCode::GroupIdNotFound.code() {
            check(
                described.error_code,
                described.error_message.as_deref(),
                what,
            )?;
        }
        let mut offsets = GroupOffsets::new();
        for topic in &described.topics {
            let Some(name) = self
                .unprefixed(&topic.topic_name)
                .filter(|name| topics(name))
            else {
                continue;
            };
            for row in &topic.partitions {
                check(row.error_code, row.error_message.as_deref(), what)?;
                let place = Place(name.clone(), row.partition_index);
                offsets.insert(place, (row.start_offset, Str::default()));
            }
        }
        self.add_log_starts(&mut offsets).await?;
        Ok(offsets)
    }

    /// Gives each partition without an offset its log start. `share.auto.offset.reset=latest` would skip its waiting records in a copy.
    async fn add_log_starts(&mut self, offsets: &mut GroupOffsets) -> Result<()> {
        let topics = BTreeSet::from_iter(offsets.keys().map(|place| place.0.clone()));
        offsets.retain(|_, (offset, _)| *offset >= 0);
        let mut unset = self.places(&Vec::from_iter(topics));
        unset.retain(|place| !offsets.contains_key(place));
        let starts = self.offsets(&unset, Edge::Start).await?.into_iter();
        offsets.extend(starts.map(|(place, start)| (place, (start, Str::default()))));
        Ok(())
    }

    pub(super) async fn share_configs(&mut self, group: &Str) -> Result<Option<Configs>> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: GROUP_RESOURCE,
                resource_name: self.prefixed(group),
                configuration_keys: None,
            }],
            ..Default::default()
        };
        let what = format!("the configs of share group {group} in {}", self.role);
        let result = self.call(None, &request, None).await?.results.pop();
        let result = result.ok_or_else(|| Error::retriable(format!("{what} are missing")))?;
        if result.error_code == ErrorCode::GroupAuthorizationFailed.code() {
            return Ok(None);
        }
        check(result.error_code, result.error_message.as_deref(), || what)?;
        let own = result
            .configs
            .iter()
            .filter(|one| one.config_source == SET_ON_GROUP);
        let own =
            own.filter_map(|one| Some((one.name.to_string(), one.value.as_ref()?.to_string())));
        Ok(Some(own.collect()))
    }

    /// Gives a share group the configs of its original. Unless `replaces`, a group that has configs of its own keeps them.
    pub async fn copy_share_configs(
        &mut self,
        group: &Str,
        original: &Configs,
        replaces: bool,
    ) -> Result<()> {
        let mut wanted = original.clone();
        // With a prefix, the name would be the original's topic. The broker creates a default topic, but never a configured one.
        let is_usable = |topic: &String| {
            topic.is_empty() || self.prefix.is_empty() && self.topics.contains_key(topic.as_str())
        };
        wanted.retain(|name, value| name != DEAD_LETTER_TOPIC || is_usable(value));
        let current = self.share_configs(group).await?.ok_or_else(|| {
            Error::fatal(format!(
                "allow AlterConfigs on group {} in {}",
                self.prefixed(group),
                self.role
            ))
        })?;
        if current == wanted || !(replaces || current.is_empty()) {
            return Ok(());
        }
        let removed = current
            .into_keys()
            .filter(|name| !wanted.contains_key(name));
        let mut changes = Changes::from_iter(removed.map(|name| (name, None)));
        changes.extend(wanted.into_iter().map(|(name, value)| (name, Some(value))));
        self.alter_resources(GROUP_RESOURCE, &[(group.clone(), changes)])
            .await
    }

    /// Makes a share group start at these offsets. Returns false if it has members, or is a group of another type.
    pub async fn copy_share_offsets(
        &mut self,
        group: &Str,
        offsets: &GroupOffsets,
    ) -> Result<bool> {
        const IN_USE: [ErrorCode; 2] = [ErrorCode::NonEmptyGroup, ErrorCode::GroupIdNotFound];
        let mut offsets = offsets.clone();
        self.add_log_starts(&mut offsets).await?;
        let rows = Vec::from_iter(&offsets);
        let topics = rows.chunk_by(|one, next| one.0.0 == next.0.0).map(|rows| {
            let partitions =
                rows.iter().map(
                    |(place, (offset, _))| AlterShareGroupOffsetsRequestPartition {
                        partition_index: place.1,
                        start_offset: *offset,
                    },
                );
            AlterShareGroupOffsetsRequestTopic {
                topic_name: self.prefixed(&rows[0].0.0),
                partitions: partitions.collect(),
            }
        });
        let request = AlterShareGroupOffsetsRequest {
            group_id: self.prefixed(group),
            topics: topics.collect(),
        };
        let response = self
            .client
            .once(Whom::Coordinator(&request.group_id), &request)
            .await?;
        if IN_USE.iter().any(|code| code.code() == response.error_code) {
            return Ok(false);
        }
        let what = || {
            format!(
                "cannot set the offsets of share group {} in {}",
                request.group_id, self.role
            )
        };
        check(response.error_code, response.error_message.as_deref(), what)?;
        for row in response
            .responses
            .iter()
            .flat_map(|topic| &topic.partitions)
        {
            check(row.error_code, row.error_message.as_deref(), what)?;
        }
        Ok(true)
    }

    /// Makes a share group in mirrors equal to its original. Returns false if the group is in use here.
    pub(super) async fn follow_share(
        &mut self,
        group: &Str,
        offsets: &GroupOffsets,
        configs: Option<&Configs>,
    ) -> Result<bool> {
        let any: Filter = std::sync::Arc::new(|_| true);
        let current = self.share_offsets(group, &any).await?;
        // Before the offsets, so that the group never exists without its configs. One that also reads other topics keeps its own.
        if let Some(configs) = configs {
            let is_copy = current
                .keys()
                .all(|place| offsets.contains_key(&Place(place.0.clone(), 0)));
            self.copy_share_configs(group, configs, is_copy).await?;
        }
        let is_equal = offsets
            .iter()
            .all(|(place, offset)| current.get(place) == Some(offset));
        Ok(is_equal || self.copy_share_offsets(group, offsets).await?)
    }
}
