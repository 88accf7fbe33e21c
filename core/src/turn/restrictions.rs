//! Completes the response to a restricted request: hides what the client may not see, and adds the denied rows.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::ids::{ConnId, ReqId};
use crate::image::Image;
use crate::protocol::{Asked, Client, FetchReply, Response, subtopology_topics};
use crate::security::Operation::{Describe, DescribeConfigs, Read};
use crate::security::Resource::{Cluster, Group, Topic, TransactionalId};
use crate::security::{Access, CLUSTER_NAME, Resource};
use crate::turn::Turn;
use crate::wire::generated::OffsetFetchResponse;
use crate::wire::generated::consumer_group_describe_response::DescribedGroup;
use crate::wire::generated::fetch_response::PartitionData;
use crate::wire::generated::streams_group_describe_response::DescribedGroup as StreamsGroup;
use crate::wire::{Records, Str};

/// The authorized operations of a client that did not ask for them.
const NOT_REQUESTED: i32 = i32::MIN;

const HIDDEN_TOPIC: &str = "the group has a topic that the client may not describe";

/// The requests whose responses must be completed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Admitted(BTreeMap<ReqId, Restriction>);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Restriction {
    client: Client,
    version: i16,
    pub(crate) denied: Vec<Response>,
    pub(crate) denies_partitions: bool,
}

impl Admitted {
    /// Returns true if a rule removed something from the request.
    pub(crate) fn has_denied_rows(&self, id: ReqId) -> bool {
        self.0
            .get(&id)
            .is_some_and(|restriction| !restriction.denied.is_empty())
    }

    pub(crate) fn remove(&mut self, id: ReqId) {
        self.0.remove(&id);
    }

    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.0
            .extract_if(
                ReqId { conn, seq: 0 }..=ReqId {
                    conn,
                    seq: u64::MAX,
                },
                |_, _| true,
            )
            .for_each(drop);
    }

    pub(crate) fn restrict(&mut self, asked: &Asked) -> &mut Restriction {
        self.0.entry(asked.id).or_insert_with(|| Restriction {
            client: asked.client.detach(),
            version: asked.version,
            denied: Vec::new(),
            denies_partitions: false,
        })
    }
}

impl Turn<'_> {
    /// Returns what a client may do, by this node's metadata.
    pub(crate) fn access<'a>(&'a self, client: &'a Client) -> Access<'a> {
        Access::new(
            self.config.authorizer.as_ref(),
            self.has_caught_up.then_some(&self.image.security),
            &client.identity,
            &client.host,
        )
    }
}

impl Turn<'_> {
    pub(crate) fn complete_response(&mut self, id: ReqId, response: &mut Response) {
        if let Some(restriction) = self.admitted.0.remove(&id) {
            hide(
                response,
                &self.access(&restriction.client),
                self.image,
                restriction.version,
            );
            for denied in restriction.denied {
                merge(response, denied);
            }
        }
    }

    /// Replaces the partitions of topics that the client may not read now.
    pub(crate) fn complete_fetch(&mut self, id: ReqId, reply: &mut FetchReply) {
        let Some(restriction) = self.admitted.0.remove(&id) else {
            return;
        };
        let access = self.access(&restriction.client);
        let mut plans = BTreeMap::new();
        for topic in &mut reply.response.responses {
            let name = if restriction.version >= 13 {
                self.image.names.get(&topic.topic_id)
            } else {
                Some(&topic.topic)
            };
            if !restriction.denies_partitions
                && name.is_none_or(|name| access.allows(Read, Topic, name))
            {
                continue;
            }
            for row in &mut topic.partitions {
                // `refuse` removes the plan that the records refer to.
                let records = match row.records.take() {
                    Some(records @ Records::External { token, .. }) => {
                        plans.insert(token as usize, Topic.denied());
                        records
                    }
                    _ => Records::Inline(Bytes::new()),
                };
                *row = PartitionData {
                    partition_index: row.partition_index,
                    error_code: Topic.denied().code(),
                    high_watermark: -1,
                    records: Some(records),
                    ..PartitionData::default()
                };
            }
        }
        reply.refuse(&plans);
    }
}

fn hide(response: &mut Response, access: &Access<'_>, image: &Image, version: i16) {
    let may_describe = |resource, name: &str| access.allows(Describe, resource, name);
    let restrict = |operations: &mut i32, resource: Resource, name: &str| {
        if *operations != NOT_REQUESTED {
            let is_hidden = resource == Cluster && !may_describe(resource, name);
            *operations = if is_hidden {
                0
            } else {
                access.operations(resource, name, *operations)
            };
        }
    };
    match response {
        Response::Metadata(body) => {
            body.topics.retain(|topic| {
                topic
                    .name
                    .as_ref()
                    .is_none_or(|name| may_describe(Topic, name))
            });
            for topic in &mut body.topics {
                restrict(
                    &mut topic.topic_authorized_operations,
                    Topic,
                    topic.name.as_deref().unwrap_or_default(),
                );
            }
            restrict(
                &mut body.cluster_authorized_operations,
                Cluster,
                CLUSTER_NAME,
            );
        }
        Response::DescribeTopicPartitions(body) => {
            for topic in &mut body.topics {
                restrict(
                    &mut topic.topic_authorized_operations,
                    Topic,
                    topic.name.as_deref().unwrap_or_default(),
                );
            }
        }
        Response::DescribeCluster(body) => restrict(
            &mut body.cluster_authorized_operations,
            Cluster,
            CLUSTER_NAME,
        ),
        Response::DescribeGroups(body) => {
            for group in &mut body.groups {
                restrict(&mut group.authorized_operations, Group, &group.group_id);
            }
        }
        Response::ConsumerGroupDescribe(body) => {
            for group in &mut body.groups {
                restrict(&mut group.authorized_operations, Group, &group.group_id);
                hide_consumer_group(group, access);
            }
        }
        Response::ShareGroupDescribe(body) => {
            for group in &mut body.groups {
                restrict(&mut group.authorized_operations, Group, &group.group_id);
                let mut topics = group
                    .members
                    .iter()
                    .flat_map(|member| &member.assignment.topic_partitions);
                if !topics.all(|topic| may_describe(Topic, &topic.topic_name)) {
                    (group.error_code, group.error_message) =
                        (Topic.denied().code(), Some(HIDDEN_TOPIC.into()));
                    group.members.clear();
                }
            }
        }
        Response::DescribeShareGroupOffsets(body) => {
            for group in &mut body.groups {
                group
                    .topics
                    .retain(|topic| may_describe(Topic, &topic.topic_name));
            }
        }
        Response::StreamsGroupDescribe(body) => {
            for group in &mut body.groups {
                restrict(&mut group.authorized_operations, Group, &group.group_id);
                hide_streams_group(group, access);
            }
        }
        Response::ListGroups(body) => body
            .groups
            .retain(|group| may_describe(Group, &group.group_id)),
        Response::OffsetFetch(body) => {
            body.topics.retain(|topic| may_describe(Topic, &topic.name));
            for group in &mut body.groups {
                group.topics.retain(|topic| match version {
                    ..10 => may_describe(Topic, &topic.name),
                    _ => image
                        .names
                        .get(&topic.topic_id)
                        .is_none_or(|name| may_describe(Topic, name)),
                });
            }
        }
        Response::ListTransactions(body) => body
            .transaction_states
            .retain(|one| may_describe(TransactionalId, &one.transactional_id)),
        Response::DescribeTransactions(body) => {
            for transaction in &mut body.transaction_states {
                transaction
                    .topics
                    .retain(|topic| may_describe(Topic, &topic.topic));
            }
        }
        Response::CreateTopics(body) => {
            let created = body.topics.iter_mut().filter(|topic| topic.error_code == 0);
            for topic in created.filter(|topic| !access.allows(DescribeConfigs, Topic, &topic.name))
            {
                (topic.num_partitions, topic.replication_factor) = (-1, -1);
                topic.configs = Some(Default::default());
                topic.topic_config_error_code = Topic.denied().code();
            }
        }
        _ => {}
    }
}

/// Replaces a group by an error if its assignments name a topic that the client may not describe.
fn hide_consumer_group(group: &mut DescribedGroup, access: &Access<'_>) {
    let members = group.members.iter();
    let assignments = members.flat_map(|member| [&member.assignment, &member.target_assignment]);
    let is_allowed = assignments
        .flat_map(|assignment| &assignment.topic_partitions)
        .all(|topic| access.allows(Describe, Topic, &topic.topic_name));
    if !is_allowed {
        *group = DescribedGroup {
            group_id: group.group_id.clone(),
            error_code: Topic.denied().code(),
            error_message: Some(HIDDEN_TOPIC.into()),
            ..DescribedGroup::default()
        };
    }
}

fn merge(response: &mut Response, denied: Response) {
    macro_rules! append {
        ($($api:ident.$rows:ident)+) => {
            match (response, denied) {
                $((Response::$api(body), Response::$api(denied)) => body.$rows.extend(denied.$rows),)+
                (Response::OffsetFetch(body), Response::OffsetFetch(denied)) => merge_offsets(body, denied),
                (Response::DescribeShareGroupOffsets(body), Response::DescribeShareGroupOffsets(denied)) => {
                    merge_groups(&mut body.groups, denied.groups, |group| &group.group_id, |group, denied| group.topics.extend(denied.topics));
                }
                _ => debug_assert!(false, "a rule denies rows that no response takes"),
            }
        };
    }
    append! {
        AlterShareGroupOffsets.responses DeleteShareGroupOffsets.responses ShareGroupDescribe.groups
        ConsumerGroupDescribe.groups
        AlterConfigs.responses CreatePartitions.results CreateTopics.topics DeleteGroups.results DeleteRecords.topics
        DeleteTopics.responses DescribeConfigs.results DescribeGroups.groups DescribeProducers.topics DescribeTopicPartitions.topics
        DescribeTransactions.transaction_states FindCoordinator.coordinators IncrementalAlterConfigs.responses ListOffsets.topics
        Metadata.topics OffsetCommit.topics OffsetDelete.topics OffsetForLeaderEpoch.topics Produce.responses TxnOffsetCommit.topics
        StreamsGroupDescribe.groups
    }
}

fn merge_offsets(body: &mut OffsetFetchResponse, denied: OffsetFetchResponse) {
    body.topics.extend(denied.topics);
    merge_groups(
        &mut body.groups,
        denied.groups,
        |group| &group.group_id,
        |group, denied| group.topics.extend(denied.topics),
    );
}

/// Adds each denied row to the row of the same group, or else to the list.
fn merge_groups<T>(groups: &mut Vec<T>, denied: Vec<T>, id: fn(&T) -> &Str, merge: fn(&mut T, T)) {
    let places = BTreeMap::from_iter(
        groups
            .iter()
            .enumerate()
            .map(|(at, group)| (id(group).clone(), at)),
    );
    for group in denied {
        match places.get(id(&group)) {
            Some(&at) => merge(&mut groups[at], group),
            None => groups.push(group),
        }
    }
}

/// Replaces a group by an error if its topology has a topic that the client may not describe.
fn hide_streams_group(group: &mut StreamsGroup, access: &Access<'_>) {
    let subtopologies = group.topology.iter().flat_map(|one| &one.subtopologies);
    let is_allowed = subtopologies
        .flatten()
        .flat_map(|one| subtopology_topics!(one))
        .all(|topic| access.allows(Describe, Topic, topic));
    if !is_allowed {
        *group = StreamsGroup {
            group_id: group.group_id.clone(),
            error_code: Topic.denied().code(),
            error_message: Some(HIDDEN_TOPIC.into()),
            ..StreamsGroup::default()
        };
    }
}
