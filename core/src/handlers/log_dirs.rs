//! DescribeLogDirs and AlterReplicaLogDirs: which partitions lie where. There is one directory, so none can move (KIP-113).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::error::ErrorCode;
use crate::protocol::Response;
use crate::replica::{Partition, ReplicaTable};
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use crate::wire::generated::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use crate::wire::generated::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DescribeLogDirsRequest,
    DescribeLogDirsResponse,
};

pub(crate) fn describe_log_dirs(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    request: &DescribeLogDirsRequest,
) -> Response {
    let named: Option<BTreeSet<(&Str, i32)>> = request.topics.as_ref().map(|topics| {
        let numbers = topics.iter().map(|topic| (&topic.topic, &topic.partitions));
        numbers
            .flat_map(|(name, numbers)| numbers.iter().map(move |&number| (name, number)))
            .collect()
    });
    let is_asked = |partition: &&Partition| {
        let row = (&partition.topic, partition.number);
        named.as_ref().is_none_or(|named| named.contains(&row))
    };
    let mut topics: BTreeMap<&Str, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for partition in replicas.iter().filter(is_asked) {
        let Some(log) = partition.log() else {
            continue;
        };
        let tiered = partition.tiered_sizes();
        let rows = topics.entry(&partition.topic).or_default();
        rows.push(DescribeLogDirsPartition {
            partition_index: partition.number,
            partition_size: log.segments.size() as i64,
            remote_size: tiered.map_or(-1, |tiered| tiered.remote_bytes as i64),
            upload_lag_bytes: tiered.map_or(-1, |tiered| tiered.upload_lag_bytes as i64),
            offset_lag: (partition.hw() - log.end()).max(0),
            ..DescribeLogDirsPartition::default()
        });
    }
    let topics = topics.into_iter().map(|(name, mut partitions)| {
        partitions.sort_by_key(|row| row.partition_index);
        DescribeLogDirsTopic {
            name: name.clone(),
            partitions,
            ..DescribeLogDirsTopic::default()
        }
    });
    let directory = DescribeLogDirsResult {
        log_dir: Str::from(turn.config.log_dir.as_str()),
        topics: topics.collect(),
        is_cordoned: turn.image.is_cordoned(turn.me()),
        ..DescribeLogDirsResult::default()
    };
    Response::DescribeLogDirs(DescribeLogDirsResponse {
        results: Vec::from([directory]),
        ..DescribeLogDirsResponse::default()
    })
}

/// A partition that is to go where it is stays there; all other directories are unknown.
pub(crate) fn alter_replica_log_dirs(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    request: &AlterReplicaLogDirsRequest,
) -> Response {
    let mut results: BTreeMap<Str, Vec<AlterReplicaLogDirPartitionResult>> = BTreeMap::new();
    for dir in &request.dirs {
        for topic in &dir.topics {
            let id = turn.image.topics.get(&topic.name).map(|topic| topic.id);
            let rows = topic.partitions.iter().map(|&number| {
                let is_here = id.is_some_and(|id| replicas.local(turn.image, id, number).is_ok());
                let code = if *dir.path != *turn.config.log_dir {
                    ErrorCode::LogDirNotFound
                } else if is_here {
                    ErrorCode::None
                } else {
                    ErrorCode::UnknownTopicOrPartition
                };
                AlterReplicaLogDirPartitionResult {
                    partition_index: number,
                    error_code: code.code(),
                    ..AlterReplicaLogDirPartitionResult::default()
                }
            });
            results.entry(topic.name.detach()).or_default().extend(rows);
        }
    }
    let results =
        results
            .into_iter()
            .map(|(topic_name, partitions)| AlterReplicaLogDirTopicResult {
                topic_name,
                partitions,
                ..AlterReplicaLogDirTopicResult::default()
            });
    Response::AlterReplicaLogDirs(AlterReplicaLogDirsResponse {
        results: results.collect(),
        ..AlterReplicaLogDirsResponse::default()
    })
}
