//! Clusters with separate controllers and brokers.

use std::time::Duration;

use highwater_client_sim::{Client, Config, Whom};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::describe_quorum_request::{PartitionData, TopicData};
use highwater_core::wire::generated::metadata_response::MetadataResponsePartition;
use highwater_core::wire::generated::{
    AddRaftVoterRequest, DescribeQuorumRequest, RemoveRaftVoterRequest, describe_quorum_response,
};
use highwater_sim::{Cluster, Settings, sleep};

pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// Makes nodes 1 to `controllers` controllers and bootstrap servers, and the others brokers.
pub(crate) fn separate_roles(settings: &mut Settings, controllers: i32) {
    let voters = std::mem::take(&mut settings.voters);
    settings.bootstrap_servers = voters.into_values().take(controllers as usize).collect();
    settings.is_controller = settings.config.broker.0 <= controllers;
    settings.config.is_broker = !settings.is_controller;
    if settings.is_controller {
        settings.listeners.clear();
    }
}

pub(crate) fn client(cluster: &Cluster) -> Client {
    let mut config = Config::new(&cluster.bootstrap_servers());
    config.request_timeout = 12 * SECOND;
    config.client().unwrap()
}

/// Waits until `holds`. The simulation's time limit fails the test otherwise.
pub(crate) async fn until(holds: impl AsyncFn() -> bool) {
    while !holds().await {
        sleep(SECOND).await;
    }
}

pub(crate) async fn partitions(cluster: &Cluster, topic: &str) -> Vec<MetadataResponsePartition> {
    client(cluster)
        .topic(topic, false)
        .await
        .unwrap()
        .partitions
}

pub(crate) async fn quorum(cluster: &Cluster) -> describe_quorum_response::PartitionData {
    let topic = TopicData {
        topic_name: "__cluster_metadata".into(),
        partitions: vec![PartitionData { partition_index: 0 }],
    };
    let request = DescribeQuorumRequest {
        topics: vec![topic],
    };
    let response = client(cluster)
        .ask(Whom::Anyone, "describe", &request, |response| {
            (response.error_code, None)
        })
        .await;
    response.unwrap().topics.remove(0).partitions.remove(0)
}

/// Returns the leader and the voters.
pub(crate) async fn voters(cluster: &Cluster) -> (i32, Vec<i32>) {
    let quorum = quorum(cluster).await;
    (
        quorum.leader_id,
        quorum
            .current_voters
            .iter()
            .map(|voter| voter.replica_id)
            .collect(),
    )
}

/// Returns the error code.
pub(crate) async fn change_voter(cluster: &Cluster, voter_id: i32, should_vote: bool) -> i16 {
    let quorum = quorum(cluster).await;
    let node = quorum
        .current_voters
        .iter()
        .chain(&quorum.observers)
        .find(|node| node.replica_id == voter_id);
    let voter_directory_id = node.map_or(Uuid::ZERO, |node| node.replica_directory_id);
    let mut client = client(cluster);
    if should_vote {
        let request = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: 2_000,
            voter_id,
            voter_directory_id,
            ..Default::default()
        };
        client
            .ask(Whom::Anyone, "add", &request, |_| (0, None))
            .await
            .unwrap()
            .error_code
    } else {
        let request = RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id,
            voter_directory_id,
        };
        client
            .ask(Whom::Anyone, "remove", &request, |_| (0, None))
            .await
            .unwrap()
            .error_code
    }
}
