//! DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use crate::coordinator::{Coordinators, Effects, Groups, StoredPartition};
use crate::error::{ErrorCode, Reject};
use crate::handlers::once::once;
use crate::handlers::share_groups::check_group;
use crate::ids::ReqId;
use crate::protocol::{Asked, Response, by_topic};
use crate::replica::ReplicaTable;
use crate::turn::{Call, Describing, LagRow, Parked, Turn};
use crate::wire::generated::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use crate::wire::generated::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use crate::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use crate::wire::generated::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as DescribedGroup,
    DescribeShareGroupOffsetsResponsePartition as DescribedPartition,
    DescribeShareGroupOffsetsResponseTopic as DescribedTopic,
};
use crate::wire::generated::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest, ListOffsetsResponse,
    ListShareRecordsRequest, ListShareRecordsResponse, ShareProgress,
};
use crate::wire::{Str, Uuid};

/// How long a description waits for the partitions' leaders. After that their lag is unknown.
const LAG_TIMEOUT: Duration = Duration::from_secs(5);

/// The message of Kafka's share coordinator.
const NEGATIVE_PARTITION: &str = "The partition id cannot be a negative number.";

pub(crate) fn describe_share_group_offsets(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    asked: &Asked,
    request: &DescribeShareGroupOffsetsRequest,
) {
    let mut describing = Describing::default();
    for group in once(&request.groups, |group| &group.group_id) {
        let mut row = DescribedGroup {
            group_id: group.group_id.detach(),
            ..Default::default()
        };
        let found = check_group(&group.group_id).and_then(|()| {
            coordinators
                .of(turn, replicas, &group.group_id)
                .map_err(|code| Reject::new(code, ""))
        });
        match found {
            Ok(coordinator) => row.topics = describing.topics(turn, &coordinator.state, group),
            Err(reject) => {
                (row.error_code, row.error_message) = (reject.code.code(), reject.into_message())
            }
        }
        describing.response.groups.push(row);
    }
    let wanted = describing
        .rows
        .keys()
        .filter(|_| asked.version >= 1)
        .cloned();
    describing.calls = turn.list_offsets(wanted, (-1, false), |_| Call::ShareLag(asked.id));
    if describing.calls == 0 {
        return turn.reply(
            asked.id,
            Response::DescribeShareGroupOffsets(describing.response),
        );
    }
    turn.park_for(
        asked.id,
        Parked::ShareLag(Box::new(describing)),
        LAG_TIMEOUT,
    );
}

/// Takes a leader's high watermarks, or `None` if it did not respond.
pub(crate) fn on_high_watermarks(
    turn: &mut Turn<'_>,
    id: ReqId,
    response: Option<&ListOffsetsResponse>,
) {
    let Some(Parked::ShareLag(describing)) = turn.park.get_mut(id) else {
        return;
    };
    for topic in response.iter().flat_map(|response| &response.topics) {
        for end in topic.partitions.iter().filter(|row| row.error_code == 0) {
            for LagRow {
                place: [group, topic, row],
                progress,
            } in describing
                .rows
                .remove(&(topic.name.clone(), end.partition_index))
                .unwrap_or_default()
            {
                let unread = end.offset.saturating_sub(progress.end_offset).max(0);
                let row = &mut describing.response.groups[group].topics[topic].partitions[row];
                row.lag = unread + i64::from(progress.unfinished);
                // The log has lost records, and the start offset may not show that the group would skip their successors.
                if progress.end_offset > end.offset {
                    row.read_beyond_end_to = progress.end_offset;
                }
            }
        }
    }
    describing.calls -= 1;
    if describing.calls == 0 {
        respond_with_known_lag(turn, id);
    }
}

pub(crate) fn respond_with_known_lag(turn: &mut Turn<'_>, id: ReqId) {
    if let Some(Parked::ShareLag(describing)) = turn.unpark(id) {
        turn.reply(id, Response::DescribeShareGroupOffsets(describing.response));
    }
}

impl Describing {
    /// Describes the next group. As in Kafka, a group or a partition that does not exist has no offsets, and is no error.
    fn topics(
        &mut self,
        turn: &Turn<'_>,
        groups: &Groups,
        asked: &DescribeShareGroupOffsetsRequestGroup,
    ) -> Vec<DescribedTopic> {
        let image = turn.image;
        let group = groups.share_groups.get(&asked.group_id);
        let stored = group.map(|group| &group.partitions);
        let wanted: Vec<(Str, Vec<i32>)> = match &asked.topics {
            Some(topics) => topics
                .iter()
                .map(|topic| (topic.topic_name.detach(), topic.partitions.clone()))
                .collect(),
            None => {
                let topics = by_topic(group.iter().flat_map(|group| group.known_partitions(image)))
                    .into_iter();
                topics
                    .filter_map(|(id, numbers)| Some((image.names.get(&id)?.clone(), numbers)))
                    .collect()
            }
        };
        let topics = once(wanted, |(name, _)| name.clone()).enumerate().map(
            |(topic_at, (topic_name, numbers))| {
                let topic = image.topics.get(&topic_name);
                let topic_id = topic.map_or(Uuid::ZERO, |topic| topic.id);
                let is_paused = group.zip(topic).is_some_and(|(group, topic)| {
                    group.is_paused_in(topic, image, turn.config, turn.now.wall)
                });
                let rows = once(numbers, |number| *number)
                    .enumerate()
                    .map(|(row_at, number)| {
                        if number < 0 {
                            return DescribedPartition {
                                partition_index: number,
                                start_offset: -1,
                                error_code: ErrorCode::InvalidRequest.code(),
                                error_message: Some(NEGATIVE_PARTITION.into()),
                                ..Default::default()
                            };
                        }
                        let stored = stored.and_then(|stored| stored.get(&(topic_id, number)));
                        let Some(progress) = stored
                            .map(StoredPartition::progress)
                            .or_else(|| {
                                group?
                                    .is_added(image, topic_id, number)
                                    .then(|| ShareProgress {
                                        start_offset: 0,
                                        end_offset: 0,
                                        ..Default::default()
                                    })
                            })
                            .filter(|progress| progress.start_offset >= 0)
                        else {
                            return DescribedPartition {
                                partition_index: number,
                                start_offset: -1,
                                ..Default::default()
                            };
                        };
                        let row = described_partition(
                            number,
                            stored.map_or(0, StoredPartition::leader_epoch),
                            &progress,
                        );
                        let place = [self.response.groups.len(), topic_at, row_at];
                        self.rows
                            .entry((topic_name.clone(), number))
                            .or_default()
                            .push(LagRow { place, progress });
                        DescribedPartition { is_paused, ..row }
                    });
                DescribedTopic {
                    partitions: rows.collect(),
                    topic_name,
                    topic_id,
                }
            },
        );
        topics.collect()
    }
}

/// ListShareRecords, which is Highwater's own. `highwater queues peek` uses it.
pub(crate) fn list_share_records(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    request: &ListShareRecordsRequest,
) -> Response {
    let list = || {
        check_group(&request.group_id)?;
        let coordinator = coordinators
            .of(turn, replicas, &request.group_id)
            .map_err(|code| Reject::new(code, ""))?;
        let topic = turn.image.topics.get(&request.topic_name);
        let topic = topic.ok_or_else(|| Reject::new(ErrorCode::UnknownTopicOrPartition, ""))?;
        let group = coordinator.state.share_groups.get(&request.group_id);
        let row = |&index| {
            Some(
                group?
                    .partitions
                    .get(&(topic.id, index))?
                    .list_unfinished(index),
            )
        };
        Ok::<_, Reject>(
            once(&request.partitions, |index| **index)
                .filter_map(row)
                .collect(),
        )
    };
    let mut response = ListShareRecordsResponse::default();
    match list() {
        Ok(partitions) => response.partitions = partitions,
        Err(reject) => {
            (response.error_code, response.error_message) =
                (reject.code.code(), reject.into_message())
        }
    }
    Response::ListShareRecords(response)
}

fn described_partition(
    partition_index: i32,
    leader_epoch: i32,
    progress: &ShareProgress,
) -> DescribedPartition {
    DescribedPartition {
        partition_index,
        start_offset: progress.start_offset,
        leader_epoch: leader_epoch.max(0),
        in_flight: progress.in_flight.into(),
        delayed: progress.delayed.into(),
        pending_dead_letters: progress.pending_dead_letters.into(),
        redeliveries: progress.redeliveries,
        dead_letters: progress.dead_letters,
        ..Default::default()
    }
}

/// Lets a group's coordinator make a change, and responds once that is committed.
fn change(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    (asked, group): (&Asked, &Str),
    refused: fn(i16, Option<Str>) -> Response,
    decide: impl FnOnce(&mut Groups, &mut Effects) -> Result<Response, Reject>,
) {
    let refused = |reject: Reject| refused(reject.code.code(), reject.into_message());
    let decided = check_group(group).and_then(|()| {
        let decided = coordinators.decide(turn, replicas, group, |groups, fx| {
            let response = decide(groups, fx).unwrap_or_else(refused);
            fx.committed.push((asked.id, response));
        });
        decided.map_err(|code| Reject::new(code, ""))
    });
    if let Err(reject) = decided {
        turn.reply(asked.id, refused(reject));
    }
}

pub(crate) fn alter_share_group_offsets(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &AlterShareGroupOffsetsRequest,
) {
    let mut offsets = BTreeMap::new();
    let topics = request.topics.iter().map(|topic| {
        let topic_id = turn
            .image
            .topics
            .get(&topic.topic_name)
            .map_or(Uuid::ZERO, |topic| topic.id);
        let rows = topic.partitions.iter().map(|row| {
            // With -1, the group starts where `share.auto.offset.reset` says.
            let code = match turn.image.partition(topic_id, row.partition_index) {
                None => ErrorCode::UnknownTopicOrPartition,
                Some(_) if row.start_offset < -1 => ErrorCode::InvalidRequest,
                Some(_) => {
                    offsets.insert((topic_id, row.partition_index), row.start_offset);
                    ErrorCode::None
                }
            };
            AlterShareGroupOffsetsResponsePartition {
                partition_index: row.partition_index,
                error_code: code.code(),
                error_message: None,
            }
        });
        AlterShareGroupOffsetsResponseTopic {
            topic_name: topic.topic_name.detach(),
            topic_id,
            partitions: rows.collect(),
        }
    });
    let response = Response::AlterShareGroupOffsets(AlterShareGroupOffsetsResponse {
        responses: topics.collect(),
        ..Default::default()
    });
    let refused = |error_code, error_message| {
        Response::AlterShareGroupOffsets(AlterShareGroupOffsetsResponse {
            error_code,
            error_message,
            ..Default::default()
        })
    };
    let image = turn.image;
    change(
        turn,
        replicas,
        coordinators,
        (asked, &request.group_id),
        refused,
        |groups, fx| {
            groups
                .reset_share_offsets(image, &request.group_id, &offsets, fx)
                .map(|()| response)
        },
    );
}

pub(crate) fn delete_share_group_offsets(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &DeleteShareGroupOffsetsRequest,
) {
    let (image, name) = (turn.image, &request.group_id);
    let refused = |error_code, error_message| {
        Response::DeleteShareGroupOffsets(DeleteShareGroupOffsetsResponse {
            error_code,
            error_message,
            ..Default::default()
        })
    };
    change(
        turn,
        replicas,
        coordinators,
        (asked, name),
        refused,
        |groups, fx| {
            let known = BTreeSet::from_iter(
                groups
                    .empty_share_group(name)?
                    .partitions
                    .keys()
                    .map(|(topic, _)| *topic),
            );
            let responses = Vec::from_iter(request.topics.iter().map(|topic| {
                let topic_id = image
                    .topics
                    .get(&topic.topic_name)
                    .map_or(Uuid::ZERO, |topic| topic.id);
                let mut row = DeleteShareGroupOffsetsResponseTopic {
                    topic_name: topic.topic_name.detach(),
                    topic_id,
                    ..Default::default()
                };
                if !known.contains(&topic_id) {
                    (row.error_code, row.error_message) = (
                        ErrorCode::UnknownTopicOrPartition.code(),
                        Some("the group has no offsets in this topic".into()),
                    );
                }
                row
            }));
            let deleted = BTreeSet::from_iter(responses.iter().map(|row| row.topic_id));
            groups.end_subscriptions(image, name, &deleted, fx);
            groups.delete_share_state(name, |topic| deleted.contains(topic), fx);
            Ok(Response::DeleteShareGroupOffsets(
                DeleteShareGroupOffsetsResponse {
                    responses,
                    ..Default::default()
                },
            ))
        },
    );
}
