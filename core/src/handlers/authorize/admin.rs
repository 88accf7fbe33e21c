//! The rules of the APIs that administer topics, configs and the cluster.

use alloc::vec::Vec;

use super::{Guard, Verdict, refused};
use crate::error::ErrorCode;
use crate::handlers::once::{once, repeated};
use crate::image::ResourceType;
use crate::protocol::{Decided, Origin};
use crate::security::Operation;
use crate::security::Operation::{Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs};
use crate::security::Resource::{Cluster, Group, Topic};
use crate::wire::generated::alter_configs_response::AlterConfigsResourceResponse as ReplacedConfigs;
use crate::wire::generated::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use crate::wire::generated::create_partitions_response::CreatePartitionsTopicResult;
use crate::wire::generated::create_topics_request::CreatableTopic;
use crate::wire::generated::create_topics_response::CreatableTopicResult;
use crate::wire::generated::delete_topics_response::DeletableTopicResult;
use crate::wire::generated::describe_configs_response::DescribeConfigsResult;
use crate::wire::generated::describe_user_scram_credentials_response::DescribeUserScramCredentialsResult;
use crate::wire::generated::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use crate::wire::generated::incremental_alter_configs_response::AlterConfigsResourceResponse;
use crate::wire::generated::{
    AlterConfigsRequest, AlterConfigsResponse, AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse, AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse,
    CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse,
    DeleteTopicsRequest, DeleteTopicsResponse, DescribeClusterRequest, DescribeClusterResponse,
    DescribeConfigsRequest, DescribeConfigsResponse, DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse, ElectLeadersRequest, ElectLeadersResponse,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use crate::wire::{Str, Uuid};

const WHY: Option<Str> = Some(Str::from_static("Authorization failed."));

fn config_error(
    guard: &mut Guard<'_>,
    operation: Operation,
    resource_type: i8,
    name: &Str,
) -> Option<ErrorCode> {
    let (is_allowed, resource) = match ResourceType::of(resource_type) {
        Some(ResourceType::Topic) => (guard.check(operation, Topic, name), Topic),
        Some(ResourceType::Group) => (guard.check(operation, Group, name), Group),
        _ => (guard.check_cluster(operation), Cluster),
    };
    (!is_allowed).then_some(resource.denied())
}

/// DescribeConfigs on each topic or group, and on the cluster for the other resources.
pub(in crate::handlers) fn describe_configs(
    guard: &mut Guard<'_>,
    request: &mut DescribeConfigsRequest,
) -> Verdict<DescribeConfigsResponse> {
    let mut rows = Vec::new();
    request.resources.retain(|one| {
        let code = config_error(
            guard,
            DescribeConfigs,
            one.resource_type,
            &one.resource_name,
        );
        rows.extend(code.map(|code| DescribeConfigsResult {
            error_code: code.code(),
            error_message: WHY,
            resource_type: one.resource_type,
            resource_name: one.resource_name.detach(),
            ..Default::default()
        }));
        code.is_none()
    });
    Verdict::unless(rows, |results| DescribeConfigsResponse {
        results,
        ..Default::default()
    })
}

/// AlterConfigs on each topic or group, and on the cluster for the other resources.
pub(in crate::handlers) fn alter_configs(
    guard: &mut Guard<'_>,
    request: &mut AlterConfigsRequest,
) -> Verdict<AlterConfigsResponse> {
    let mut rows = Vec::new();
    request.resources.retain(|one| {
        let code = config_error(guard, AlterConfigs, one.resource_type, &one.resource_name);
        rows.extend(code.map(|code| ReplacedConfigs {
            error_code: code.code(),
            error_message: WHY,
            resource_type: one.resource_type,
            resource_name: one.resource_name.detach(),
            ..Default::default()
        }));
        code.is_none()
    });
    Verdict::unless(rows, |responses| AlterConfigsResponse {
        responses,
        ..Default::default()
    })
}

/// AlterConfigs on each topic or group, and on the cluster for the other resources.
pub(in crate::handlers) fn incremental_alter_configs(
    guard: &mut Guard<'_>,
    request: &mut IncrementalAlterConfigsRequest,
) -> Verdict<IncrementalAlterConfigsResponse> {
    let mut rows = Vec::new();
    request.resources.retain(|one| {
        let code = config_error(guard, AlterConfigs, one.resource_type, &one.resource_name);
        rows.extend(code.map(|code| AlterConfigsResourceResponse {
            error_code: code.code(),
            error_message: WHY,
            resource_type: one.resource_type,
            resource_name: one.resource_name.detach(),
            ..Default::default()
        }));
        code.is_none()
    });
    Verdict::unless(rows, |responses| IncrementalAlterConfigsResponse {
        responses,
        ..Default::default()
    })
}

/// Create on the cluster or on each topic. The response describes a new topic only with DescribeConfigs on it.
pub(in crate::handlers) fn create_topics(
    guard: &mut Guard<'_>,
    request: &mut CreateTopicsRequest,
) -> Verdict<CreateTopicsResponse> {
    // A restore can expose any topic in the bucket, so it is for those who could grant themselves that anyway.
    let restores = |topic: &CreatableTopic| !topic.restore_source.is_empty();
    let may_restore = !request.topics.iter().any(restores) || guard.check_cluster(Alter);
    let mut denied = Vec::from_iter(
        request
            .topics
            .extract_if(.., |topic| !may_restore && restores(topic)),
    );
    if !guard.access.allows_cluster(Create) {
        denied.extend(guard.remove_denied(&mut request.topics, Create, Topic, |topic| &topic.name));
    } else if denied.is_empty() {
        return Verdict::Restrict(None);
    }
    let duplicates = repeated(denied.iter().map(|topic| &topic.name));
    let rows = once(&denied, |topic| &topic.name).map(|topic| {
        let code = if duplicates.contains(&topic.name) {
            ErrorCode::InvalidRequest
        } else {
            Topic.denied()
        };
        CreatableTopicResult {
            name: topic.name.detach(),
            error_code: code.code(),
            error_message: WHY,
            ..Default::default()
        }
    });
    Verdict::unless(rows.collect(), |topics| CreateTopicsResponse {
        topics,
        ..Default::default()
    })
    .filtered()
}

/// Delete on the cluster or on each topic. Only Describe shows that a topic is missing, or the name that an id has.
pub(in crate::handlers) fn delete_topics(
    guard: &mut Guard<'_>,
    request: &mut DeleteTopicsRequest,
) -> Verdict<DeleteTopicsResponse> {
    if guard.access.allows_cluster(Delete) {
        return Verdict::Allow;
    }
    let mut rows = Vec::new();
    let mut is_allowed =
        |name: Option<&Str>, topic_id: Uuid| {
            // A request that has both must not pass on the strength of one of them.
            let names = [name, guard.image.names.get(&topic_id)];
            let Some(forbidden) = names.into_iter().flatten().find(|name| {
                !guard.check(Describe, Topic, name) || !guard.check(Delete, Topic, name)
            }) else {
                return true;
            };
            let may_describe = guard.access.allows(Describe, Topic, forbidden);
            let code = if may_describe && !guard.image.topics.contains_key(forbidden) {
                ErrorCode::UnknownTopicOrPartition
            } else {
                Topic.denied()
            };
            let name = name
                .or_else(|| may_describe.then_some(forbidden))
                .map(Str::detach);
            rows.push(DeletableTopicResult {
                name,
                topic_id,
                error_code: code.code(),
                ..Default::default()
            });
            false
        };
    request
        .topic_names
        .retain(|name| is_allowed(Some(name), Uuid::ZERO));
    request
        .topics
        .retain(|topic| is_allowed(topic.name.as_ref(), topic.topic_id));
    Verdict::unless(rows, |responses| DeleteTopicsResponse {
        responses,
        ..Default::default()
    })
}

/// Alter on each topic.
pub(in crate::handlers) fn create_partitions(
    guard: &mut Guard<'_>,
    request: &mut CreatePartitionsRequest,
) -> Verdict<CreatePartitionsResponse> {
    let denied = guard.remove_denied(&mut request.topics, Alter, Topic, |topic| &topic.name);
    let rows = denied.iter().map(|topic| CreatePartitionsTopicResult {
        name: topic.name.detach(),
        error_message: WHY,
        error_code: Topic.denied().code(),
        ..Default::default()
    });
    Verdict::unless(rows.collect(), |results| CreatePartitionsResponse {
        results,
        ..Default::default()
    })
}

/// Any client may list the brokers. The controller listener needs Alter on the cluster, as in Kafka.
pub(in crate::handlers) fn describe_cluster(
    guard: &mut Guard<'_>,
    _: &mut DescribeClusterRequest,
) -> Verdict<DescribeClusterResponse> {
    if guard.origin == Origin::Broker && !guard.check_cluster(Alter) {
        return Verdict::Deny(refused(Cluster.denied()));
    }
    Verdict::Restrict(None)
}

/// Alter on the cluster.
pub(in crate::handlers) fn alter_replica_log_dirs(
    guard: &mut Guard<'_>,
    request: &mut AlterReplicaLogDirsRequest,
) -> Verdict<AlterReplicaLogDirsResponse> {
    if guard.check_cluster(Alter) {
        return Verdict::Allow;
    }
    let results =
        request
            .dirs
            .iter()
            .flat_map(|dir| &dir.topics)
            .map(|topic| {
                let rows = topic.partitions.iter().map(|&partition_index| {
                    AlterReplicaLogDirPartitionResult {
                        partition_index,
                        error_code: Cluster.denied().code(),
                        ..Default::default()
                    }
                });
                AlterReplicaLogDirTopicResult {
                    topic_name: topic.name.detach(),
                    partitions: rows.collect(),
                    ..Default::default()
                }
            });
    Verdict::Deny(AlterReplicaLogDirsResponse {
        results: results.collect(),
        ..Default::default()
    })
}

/// Alter on the cluster.
pub(in crate::handlers) fn elect_leaders(
    guard: &mut Guard<'_>,
    request: &mut ElectLeadersRequest,
) -> Verdict<ElectLeadersResponse> {
    if guard.check_cluster(Alter) {
        return Verdict::Allow;
    }
    let error_code = Cluster.denied().code();
    let results = request.topic_partitions.iter().flatten().map(|topic| {
        let rows = topic
            .partitions
            .iter()
            .map(|&partition_id| PartitionResult {
                partition_id,
                error_code,
                ..Default::default()
            });
        ReplicaElectionResult {
            topic: topic.topic.detach(),
            partition_result: rows.collect(),
            ..Default::default()
        }
    });
    // Version 0 has no error code of its own.
    Verdict::Deny(ElectLeadersResponse {
        error_code: if guard.version > 0 { error_code } else { 0 },
        replica_election_results: results.collect(),
        ..Default::default()
    })
}

/// Alter on the cluster.
pub(in crate::handlers) fn alter_partition_reassignments(
    guard: &mut Guard<'_>,
    request: &mut AlterPartitionReassignmentsRequest,
) -> Verdict<AlterPartitionReassignmentsResponse> {
    if guard.check_cluster(Alter) {
        return Verdict::Allow;
    }
    let mut response = request.unanswered(guard.version);
    response.error_code = Cluster.denied().code();
    for row in response
        .responses
        .iter_mut()
        .flat_map(|topic| &mut topic.partitions)
    {
        row.error_code = Cluster.denied().code();
    }
    Verdict::Deny(response)
}

/// Describe on the cluster.
pub(in crate::handlers) fn describe_user_scram_credentials(
    guard: &mut Guard<'_>,
    request: &mut DescribeUserScramCredentialsRequest,
) -> Verdict<DescribeUserScramCredentialsResponse> {
    if guard.check_cluster(Describe) {
        return Verdict::Allow;
    }
    let rows = request
        .users
        .iter()
        .flatten()
        .map(|_| DescribeUserScramCredentialsResult {
            error_code: Cluster.denied().code(),
            ..Default::default()
        });
    Verdict::Deny(DescribeUserScramCredentialsResponse {
        results: rows.collect(),
        ..refused(Cluster.denied())
    })
}
