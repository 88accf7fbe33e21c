//! OffsetCommit and OffsetFetch: where a group is.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use crate::coordinator::{
    Committed, Committer, Coordinators, Effects, Groups, Members, reply_committed,
};
use crate::error::ErrorCode;
use crate::handlers::deleted_records::check_log_starts;
use crate::handlers::once::once;
use crate::ids::LogId;
use crate::image::Image;
use crate::mirror::is_copied_offset;
use crate::mutant;
use crate::protocol::{Asked, Response};
use crate::replica::ReplicaTable;
use crate::time::Wall;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::offset_commit_request::OffsetCommitRequestTopic;
use crate::wire::generated::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use crate::wire::generated::offset_delete_response::{
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use crate::wire::generated::offset_fetch_request::OffsetFetchRequestGroup;
use crate::wire::generated::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use crate::wire::generated::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse,
    OffsetFetchRequest, OffsetFetchResponse,
};

pub(crate) fn offset_commit(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &OffsetCommitRequest,
) {
    let image = turn.image;
    let most = turn.config.offset_metadata_max_bytes as usize;
    let response = |topics| {
        Response::OffsetCommit(OffsetCommitResponse {
            topics,
            ..OffsetCommitResponse::default()
        })
    };
    let by = Committer {
        group: &request.group_id,
        member: &request.member_id,
        instance: request.group_instance_id.as_ref(),
        generation: request.generation_id_or_member_epoch,
        in_transaction: false,
    };
    let group = &request.group_id;
    let decided = (coordinators.check_in_sync(turn, replicas, group))
        .and_then(|()| check_copy(turn, request));
    let decide = |groups: &mut Groups, fx: &mut Effects| {
        let code = check_committer(groups, image, &by, asked.version, &request.topics, fx);
        let (mut topics, mut offsets) = (Vec::with_capacity(request.topics.len()), Vec::new());
        for topic in &request.topics {
            topics.push(match code {
                ErrorCode::None => {
                    check_topic(image, asked.version, topic, most, fx.wall, &mut offsets)
                }
                code => refused_topic(topic, code),
            });
        }
        remove_rejected_copies(groups, image, group, &mut offsets, &mut topics);
        // -1 selects the broker's retention, and is the default in versions without the field.
        if request.retention_time_ms != -1 {
            let expires_at = fx.wall.0.saturating_add(request.retention_time_ms).max(0);
            for (_, committed) in &mut offsets {
                committed.expires_at = Some(expires_at);
            }
        }
        if !groups.commit(&request.group_id.detach(), offsets, fx) {
            refuse_all(&mut topics, ErrorCode::InvalidCommitOffsetSize);
        }
        let wait = if fx.records.is_empty() {
            &mut fx.now
        } else {
            &mut fx.committed
        };
        wait.push((asked.id, response(topics)));
    };
    let decided = decided.and_then(|()| coordinators.decide(turn, replicas, group, decide));
    if let Err(code) = decided {
        let topics = request.topics.iter();
        let topics = topics.map(|topic| refused_topic(topic, code)).collect();
        turn.reply(asked.id, response(topics));
    }
}

/// Makes the copier retry its offsets while a mirror is suspended. Its notes have no offset.
fn check_copy(turn: &Turn<'_>, request: &OffsetCommitRequest) -> Result<(), ErrorCode> {
    let is_suspended = |topic: &OffsetCommitRequestTopic| {
        (topic.partitions.iter())
            .any(|it| is_copied_offset(it.committed_leader_epoch) && it.committed_offset >= 0)
            && turn.is_copy_suspended(
                turn.image
                    .topic_by_id(topic.topic_id)
                    .map_or(&topic.name, |(name, _)| name),
            )
    };
    match request.topics.iter().any(is_suspended) {
        true => Err(ErrorCode::CoordinatorLoadInProgress),
        false => Ok(()),
    }
}

/// Rejects the copier's offsets for a topic that is no longer a mirror, and those that would replace an offset of the group's own or of
/// a later `mirror.epoch`. The copier cannot check this itself, because its request may be delayed.
fn remove_rejected_copies(
    groups: &Groups,
    image: &Image,
    group: &Str,
    offsets: &mut Vec<((Str, i32), Committed)>,
    topics: &mut [OffsetCommitResponseTopic],
) {
    let rejected = offsets.extract_if(.., |((topic, partition), new)| {
        is_copied_offset(new.leader_epoch)
            && (!image.is_mirror(topic)
                || groups.pending.has(group, topic, *partition)
                || committed(image, groups, group, topic, *partition)
                    .is_some_and(|old| old.leader_epoch > new.leader_epoch))
    });
    let rejected =
        BTreeSet::from_iter(rejected.map(|((_, partition), new)| (new.topic_id, partition)));
    for topic in topics.iter_mut().filter(|_| !rejected.is_empty()) {
        let id = image
            .topics
            .get(&topic.name)
            .map_or(topic.topic_id, |known| known.id);
        for row in &mut topic.partitions {
            if rejected.contains(&(id, row.partition_index)) {
                row.error_code = ErrorCode::PolicyViolation.code();
            }
        }
    }
}

/// Checks a commit against the members of a group of either type. `version` is the request's.
pub(super) fn check_committer(
    groups: &Groups,
    image: &Image,
    by: &Committer<'_>,
    version: i16,
    topics: &[OffsetCommitRequestTopic],
    fx: &mut Effects,
) -> ErrorCode {
    if let Some(group) = groups.streams_groups.get(by.group) {
        let known = topics.iter().filter_map(|topic| {
            let id = image.resolve(topic.name.is_empty(), &topic.name, topic.topic_id);
            Some((image.names.get(&id.ok()?)?, &topic.partitions))
        });
        let partitions =
            known.flat_map(|(name, rows)| rows.iter().map(move |row| (name, row.partition_index)));
        let checked = group.check_commit(by, version, partitions);
        return checked.err().unwrap_or(ErrorCode::None);
    }
    let Some(group) = groups.consumer_groups.get(by.group) else {
        return groups.may_commit(by, fx);
    };
    // A request has either names or ids. Unknown topics are rejected later, each with its own code.
    let known = topics.iter().filter_map(|topic| {
        let id = image.resolve(topic.name.is_empty(), &topic.name, topic.topic_id);
        Some((id.ok()?, &topic.partitions))
    });
    let partitions =
        known.flat_map(|(id, rows)| rows.iter().map(move |row| (id, row.partition_index)));
    group
        .check_commit(by, version, partitions)
        .err()
        .unwrap_or(ErrorCode::None)
}

/// Refuses what was about to be granted.
pub(super) fn refuse_all(topics: &mut [OffsetCommitResponseTopic], code: ErrorCode) {
    let rows = topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    for row in rows.filter(|row| row.error_code == 0) {
        row.error_code = code.code();
    }
}

pub(crate) fn offset_fetch(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    asked: &Asked,
    request: &OffsetFetchRequest,
) {
    // What is read is told once it is committed.
    let mut logs: BTreeSet<LogId> = BTreeSet::new();
    let mut state = |group: &Str| {
        let coordinator = coordinators
            .of(turn, replicas, group)
            .map_err(ErrorCode::for_offset_fetch)?;
        logs.insert(coordinator.log);
        Ok(&coordinator.state)
    };
    let response = if asked.version >= 8 {
        let how = (asked.version, request.require_stable);
        let groups = once(&request.groups, |group| &group.group_id);
        let rows = groups.map(|group| fetch_group(turn, how, group, state(&group.group_id)));
        OffsetFetchResponse {
            groups: rows.collect(),
            ..OffsetFetchResponse::default()
        }
    } else {
        fetch_single(turn.image, asked.version, request, state(&request.group_id))
    };
    // Consumers name their partitions, and most tools do not.
    let named = request
        .groups
        .iter()
        .filter(|group| group.topics.is_some())
        .map(|group| &group.group_id);
    let single = (asked.version < 8 && request.topics.is_some()).then_some(&request.group_id);
    for name in BTreeSet::from_iter(named.chain(single)) {
        if let Ok(coordinator) = coordinators.of(turn, replicas, name) {
            check_log_starts(turn, &coordinator.state, name);
        }
    }
    let response = Response::OffsetFetch(response);
    reply_committed(turn, replicas, asked.id, logs, response);
}

fn fetch_group(
    turn: &Turn<'_>,
    (version, require_stable): (i16, bool),
    asked: &OffsetFetchRequestGroup,
    state: Result<&Groups, ErrorCode>,
) -> OffsetFetchResponseGroup {
    let mut row = OffsetFetchResponseGroup {
        group_id: asked.group_id.detach(),
        ..Default::default()
    };
    let state = state.and_then(|state| match state.consumer_groups.get(&asked.group_id) {
        Some(group) => group
            .check_fetch(asked.member_id.as_ref(), asked.member_epoch)
            .map(|()| state),
        None => Ok(state),
    });
    let state = state.and_then(|state| match state.streams_groups.get(&asked.group_id) {
        Some(group) => group
            .check_fetch(asked.member_id.as_ref(), asked.member_epoch)
            .map(|()| state),
        None => Ok(state),
    });
    let state = match state {
        Ok(state) => state,
        Err(code) => {
            row.error_code = code.code();
            return row;
        }
    };
    let (image, by_id) = (turn.image, version >= 10);
    match &asked.topics {
        None => {
            let is_unused = state.unused_by(&asked.group_id, turn.config, turn.now.wall);
            for (topic, partition, committed) in all(image, state, &asked.group_id) {
                if row.topics.last().is_none_or(|last| last.name != *topic) {
                    let name = topic.clone();
                    row.topics.push(OffsetFetchResponseTopics {
                        name,
                        topic_id: committed.topic_id,
                        ..Default::default()
                    });
                }
                if let Some(last) = row.topics.last_mut() {
                    last.partitions.push(OffsetFetchResponsePartitions {
                        is_unused: is_unused(topic, committed),
                        ..partition_row(partition, Some(committed), ErrorCode::None)
                    });
                }
            }
        }
        Some(topics) => {
            for topic in once(topics, |topic| (&topic.name, topic.topic_id)) {
                let name = if by_id {
                    image.names.get(&topic.topic_id)
                } else {
                    Some(&topic.name)
                };
                let found =
                    |partition: i32| committed(image, state, &asked.group_id, name?, partition);
                let code = if name.is_some() {
                    ErrorCode::None
                } else {
                    ErrorCode::UnknownTopicId
                };
                let rows = once(&topic.partition_indexes, |at| **at)
                    .map(|&at| partition_row(at, found(at), code));
                row.topics.push(OffsetFetchResponseTopics {
                    name: topic.name.detach(),
                    topic_id: topic.topic_id,
                    partitions: rows.collect(),
                    ..Default::default()
                });
            }
        }
    }
    for topic in row.topics.iter_mut().filter(|_| require_stable) {
        let name = if by_id {
            image.names.get(&topic.topic_id)
        } else {
            Some(&topic.name)
        };
        for row in &mut topic.partitions {
            let is_open = |name| {
                state
                    .pending
                    .has(&asked.group_id, name, row.partition_index)
            };
            if name.is_some_and(is_open) {
                *row = partition_row(row.partition_index, None, ErrorCode::UnstableOffsetCommit);
            }
        }
    }
    row
}

/// Versions below 8 name one group; those below 2 have no room for an error but at each partition.
fn fetch_single(
    image: &Image,
    version: i16,
    request: &OffsetFetchRequest,
    state: Result<&Groups, ErrorCode>,
) -> OffsetFetchResponse {
    let mut response = OffsetFetchResponse::default();
    let code = state.err().unwrap_or(ErrorCode::None);
    let state = state.ok();
    if version >= 2 {
        response.error_code = code.code();
    }
    let row = |topic: &Str, partition: i32, found: Option<&Committed>| {
        let pending = state.map(|state| &state.pending);
        let pending = pending.filter(|_| request.require_stable);
        let is_open = pending.is_some_and(|all| all.has(&request.group_id, topic, partition));
        let (found, code) = if is_open {
            (None, ErrorCode::UnstableOffsetCommit)
        } else {
            (found, code)
        };
        let row = partition_row(partition, found, code);
        OffsetFetchResponsePartition {
            partition_index: row.partition_index,
            committed_offset: row.committed_offset,
            committed_leader_epoch: row.committed_leader_epoch,
            metadata: row.metadata,
            error_code: row.error_code,
            ..OffsetFetchResponsePartition::default()
        }
    };
    let Some(topics) = &request.topics else {
        let all = state
            .into_iter()
            .flat_map(|state| all(image, state, &request.group_id));
        for (topic, partition, found) in all {
            if response
                .topics
                .last()
                .is_none_or(|last| last.name != *topic)
            {
                response.topics.push(OffsetFetchResponseTopic {
                    name: topic.clone(),
                    ..Default::default()
                });
            }
            if let Some(last) = response.topics.last_mut() {
                last.partitions.push(row(topic, partition, Some(found)));
            }
        }
        return response;
    };
    for topic in once(topics, |topic| &topic.name) {
        let found =
            |partition: i32| committed(image, state?, &request.group_id, &topic.name, partition);
        response.topics.push(OffsetFetchResponseTopic {
            name: topic.name.detach(),
            partitions: once(&topic.partition_indexes, |at| **at)
                .map(|&at| row(&topic.name, at, found(at)))
                .collect(),
            ..OffsetFetchResponseTopic::default()
        });
    }
    response
}

/// Forgets where a group is in partitions that none of its members reads (KIP-496).
pub(crate) fn offset_delete(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &OffsetDeleteRequest,
) {
    let mut response = OffsetDeleteResponse::default();
    let mut logs = BTreeSet::new();
    let image = turn.image;
    let decided = coordinators.decide(turn, replicas, &request.group_id, |groups, fx| {
        logs.insert(fx.log);
        let subscribed = match groups.subscribed(&request.group_id) {
            Ok(subscribed) => subscribed,
            Err(code) => {
                response.error_code = code.code();
                return;
            }
        };
        for topic in &request.topics {
            let known = image.topics.get(&topic.name);
            let rows = topic.partitions.iter().map(|row| {
                let number = row.partition_index;
                let exists = known.is_some_and(|known| (number as usize) < known.partitions.len());
                let code = if subscribed.contains(&topic.name) {
                    ErrorCode::GroupSubscribedToTopic
                } else if !exists {
                    ErrorCode::UnknownTopicOrPartition
                } else {
                    groups.forget_offset(&request.group_id, &topic.name, number, fx);
                    ErrorCode::None
                };
                OffsetDeleteResponsePartition {
                    partition_index: number,
                    error_code: code.code(),
                    ..OffsetDeleteResponsePartition::default()
                }
            });
            let partitions = rows.collect();
            response.topics.push(OffsetDeleteResponseTopic {
                name: topic.name.detach(),
                partitions,
                ..OffsetDeleteResponseTopic::default()
            });
        }
    });
    if let Err(code) = decided {
        response.error_code = code.code();
    }
    let response = Response::OffsetDelete(response);
    reply_committed(turn, replicas, asked.id, logs, response);
}

fn all<'a>(
    image: &Image,
    state: &'a Groups,
    group: &str,
) -> impl Iterator<Item = (&'a Str, i32, &'a Committed)> {
    let offsets = state.offsets.get(group).into_iter().flatten();
    offsets
        .filter(|(_, committed)| committed.is_visible(image))
        .map(|((topic, partition), committed)| (topic, *partition, committed))
}

fn committed<'a>(
    image: &Image,
    state: &'a Groups,
    group: &str,
    topic: &Str,
    partition: i32,
) -> Option<&'a Committed> {
    state
        .offsets
        .get(group)?
        .get(&(topic.clone(), partition))
        .filter(|committed| committed.is_visible(image))
}

fn partition_row(
    partition: i32,
    found: Option<&Committed>,
    code: ErrorCode,
) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions {
        partition_index: partition,
        committed_offset: found.map_or(-1, |found| {
            mutant!(CommittedOffsetTooHigh => return found.offset + 1);
            found.offset
        }),
        committed_leader_epoch: found
            .map(|found| found.leader_epoch)
            .filter(|epoch| !is_copied_offset(*epoch))
            .unwrap_or(-1),
        metadata: Some(
            found
                .map(|found| found.metadata.clone())
                .unwrap_or_default(),
        ),
        error_code: code.code(),
        ..OffsetFetchResponsePartitions::default()
    }
}

/// Adds to `offsets` what can be committed of `topic`, and says what cannot.
pub(super) fn check_topic(
    image: &Image,
    version: i16,
    topic: &OffsetCommitRequestTopic,
    most: usize,
    wall: Wall,
    offsets: &mut Vec<((Str, i32), Committed)>,
) -> OffsetCommitResponseTopic {
    let known = if version >= 10 {
        image
            .topic_by_id(topic.topic_id)
            .ok_or(ErrorCode::UnknownTopicId)
    } else {
        image
            .topics
            .get_key_value(&topic.name)
            .ok_or(ErrorCode::UnknownTopicOrPartition)
    };
    let mut rows = Vec::with_capacity(topic.partitions.len());
    for asked in &topic.partitions {
        let metadata = asked
            .committed_metadata
            .as_ref()
            .map(Str::detach)
            .unwrap_or_default();
        let code = match known {
            Err(code) => code,
            Ok((_, topic))
                if asked.partition_index < 0
                    || asked.partition_index as usize >= topic.partitions.len() =>
            {
                ErrorCode::UnknownTopicOrPartition
            }
            // Characters as Java counts them: most texts are not that long in bytes, either.
            Ok(_) if metadata.len() > most && metadata.encode_utf16().count() > most => {
                ErrorCode::OffsetMetadataTooLarge
            }
            Ok((name, known)) => {
                let committed = Committed {
                    topic_id: known.id,
                    offset: asked.committed_offset,
                    leader_epoch: asked.committed_leader_epoch,
                    metadata,
                    timestamp: wall.0,
                    expires_at: None,
                };
                offsets.push(((name.clone(), asked.partition_index), committed));
                ErrorCode::None
            }
        };
        rows.push(OffsetCommitResponsePartition {
            partition_index: asked.partition_index,
            error_code: code.code(),
            ..OffsetCommitResponsePartition::default()
        });
    }
    OffsetCommitResponseTopic {
        name: topic.name.detach(),
        topic_id: topic.topic_id,
        partitions: rows,
        ..OffsetCommitResponseTopic::default()
    }
}

pub(super) fn refused_topic(
    topic: &OffsetCommitRequestTopic,
    code: ErrorCode,
) -> OffsetCommitResponseTopic {
    let rows = topic
        .partitions
        .iter()
        .map(|asked| OffsetCommitResponsePartition {
            partition_index: asked.partition_index,
            error_code: code.code(),
            ..OffsetCommitResponsePartition::default()
        });
    OffsetCommitResponseTopic {
        name: topic.name.detach(),
        topic_id: topic.topic_id,
        partitions: rows.collect(),
        ..OffsetCommitResponseTopic::default()
    }
}
