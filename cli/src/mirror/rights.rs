//! Finds the rights that a user lacks, by requests that change nothing. Only the broker knows which ACLs apply to a login.

use std::collections::BTreeMap;

use highwater_client::mirror::{Cluster, WayBack};
use highwater_core::ErrorCode;
use highwater_core::mirror::NOTES_GROUP;
use highwater_core::wire::Str;
use highwater_core::wire::generated::create_partitions_request::CreatePartitionsTopic;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::describe_producers_request::TopicRequest;
use highwater_core::wire::generated::incremental_alter_configs_request::AlterConfigsResource;
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::{
    CreatePartitionsRequest, CreateTopicsRequest, DescribeClusterRequest, DescribeProducersRequest,
    EndTxnRequest, HeartbeatRequest, IncrementalAlterConfigsRequest, MetadataRequest,
};

use super::selection::{ANY_TOPIC, denied};
use crate::out::Failure;

const TOPICS_PER_REQUEST: usize = 100;
const TOPIC_RESOURCE: i8 = 2;
/// Bits of `authorized_operations` (KIP-430).
const WRITE: i32 = 1 << 4;
const DELETE: i32 = 1 << 6;
const ALTER: i32 = 1 << 7;

/// Each missing right, such as "Read on topic", with the names that lack it.
#[derive(Default)]
pub(super) struct Missing(BTreeMap<&'static str, Vec<Str>>);

impl Missing {
    fn add(&mut self, right: &'static str, name: &str) {
        self.0.entry(right).or_default().push(name.into());
    }

    fn add_if_denied(&mut self, right: &'static str, name: &str, code: i16) {
        let denials = [
            ErrorCode::TopicAuthorizationFailed,
            ErrorCode::GroupAuthorizationFailed,
            ErrorCode::TransactionalIdAuthorizationFailed,
        ];
        if denials.map(ErrorCode::code).contains(&code) {
            self.add(right, name);
        }
    }

    pub(super) fn phrases(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(right, names)| match names.len() - 1 {
            0 => format!("{right} {}", names[0]),
            more => format!("{right} {} and {more} more", names[0]),
        })
    }

    /// A heartbeat needs Read on the group, and that of an unknown member is rejected after the authorization.
    async fn try_groups(&mut self, cluster: &mut Cluster, groups: &[Str]) -> Result<(), Failure> {
        for group in groups {
            let request = HeartbeatRequest {
                group_id: group.clone(),
                member_id: "highwater-mirror-check".into(),
                ..Default::default()
            };
            self.add_if_denied(
                "Read on group",
                group,
                cluster.call(None, &request, None).await?.error_code,
            );
        }
        Ok(())
    }

    /// Metadata has no authorized operations for a topic that does not exist yet, but a broker authorizes before it looks a topic up.
    async fn try_mirrors(&mut self, cluster: &mut Cluster, topics: &[Str]) -> Result<(), Failure> {
        let (names, timeout_ms, validate_only) = (|| topics.iter().cloned(), 5000, true);
        let rows = names().map(|name| CreatableTopic {
            name,
            num_partitions: 1,
            replication_factor: 1,
            ..Default::default()
        });
        let request = CreateTopicsRequest {
            topics: rows.collect(),
            timeout_ms,
            validate_only,
        };
        for row in cluster.call(None, &request, None).await?.topics {
            self.add_if_denied("Create on topic", &row.name, row.error_code);
        }
        let rows = names().map(|name| CreatePartitionsTopic {
            name,
            count: 1,
            assignments: None,
        });
        let request = CreatePartitionsRequest {
            topics: rows.collect(),
            timeout_ms,
            validate_only,
        };
        for row in cluster.call(None, &request, None).await?.results {
            self.add_if_denied("Alter on topic", &row.name, row.error_code);
        }
        let rows = names().map(|resource_name| AlterConfigsResource {
            resource_type: TOPIC_RESOURCE,
            resource_name,
            configs: Vec::new(),
        });
        let request = IncrementalAlterConfigsRequest {
            resources: rows.collect(),
            validate_only,
        };
        for row in cluster.call(None, &request, None).await?.responses {
            self.add_if_denied("AlterConfigs on topic", &row.resource_name, row.error_code);
        }
        let rows = names().map(|name| TopicRequest {
            name,
            partition_indexes: vec![0],
        });
        let request = DescribeProducersRequest {
            topics: rows.collect(),
        };
        for topic in cluster.call(None, &request, None).await?.topics {
            for row in topic.partitions {
                self.add_if_denied("Read on topic", &topic.name, row.error_code);
            }
        }
        Ok(())
    }
}

pub(super) async fn in_destination(
    cluster: &mut Cluster,
    topics: &[Str],
    groups: &[Str],
) -> Result<Missing, Failure> {
    let mut missing = Missing::default();
    let request = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..Default::default()
    };
    if cluster
        .call(None, &request, None)
        .await?
        .cluster_authorized_operations
        & ALTER
        == 0
    {
        missing.add("Alter on", "the cluster");
    }
    if !denied(&mut cluster.client, [ANY_TOPIC.to_owned()].iter())
        .await?
        .is_empty()
    {
        missing.add("Describe on", "all topics");
    }
    for topics in topics.chunks(TOPICS_PER_REQUEST) {
        missing.try_mirrors(cluster, topics).await?;
    }
    missing
        .try_groups(cluster, &[format!("{NOTES_GROUP}*").into()])
        .await?;
    missing.try_groups(cluster, groups).await?;
    Ok(missing)
}

/// Returns the rights in the source that only the way back needs.
pub(super) async fn for_way_back(
    source: &mut Cluster,
    destination_id: &str,
    topics: &[Str],
    groups: &[Str],
) -> Result<Missing, Failure> {
    let mut missing = Missing::default();
    let rows = topics.iter().map(|name| MetadataRequestTopic {
        name: Some(name.clone()),
        ..Default::default()
    });
    let request = MetadataRequest {
        topics: Some(rows.collect()),
        allow_auto_topic_creation: false,
        include_topic_authorized_operations: true,
        ..Default::default()
    };
    for row in source.call(None, &request, None).await?.topics {
        for (bit, right) in [
            (WRITE, "Write on topic"),
            (DELETE, "Delete on topic"),
            (ALTER, "Alter on topic"),
        ] {
            if row.topic_authorized_operations & bit == 0 {
                missing.add(right, row.name.as_deref().unwrap_or_default());
            }
        }
    }
    missing.try_groups(source, groups).await?;
    // No producer has this id, so the request cannot end a running copier's transaction.
    let request = EndTxnRequest {
        transactional_id: WayBack::transactional_id(destination_id),
        producer_id: i64::MAX,
        producer_epoch: 0,
        committed: false,
    };
    let code = source.call(None, &request, None).await?.error_code;
    missing.add_if_denied("Write on transactional ID", &request.transactional_id, code);
    Ok(missing)
}
