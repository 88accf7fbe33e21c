//! The cluster's brokers.

use std::collections::BTreeSet;

use highwater_core::wire::generated::{ApiVersionsRequest, DescribeClusterRequest};

use crate::{Client, Error, Topic, Whom};

/// The resource type of a broker's configs.
pub const BROKER_RESOURCE: i8 = 4;

pub struct Brokers {
    pub cluster_id: String,
    pub controller: Option<i32>,
    pub live: Vec<Broker>,
    pub dead: Vec<Broker>,
}

#[derive(Clone)]
pub struct Broker {
    pub id: i32,
    pub address: Option<String>,
    pub rack: Option<String>,
    pub state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum State {
    Up,
    Fenced,
    /// It has replicas, but the cluster does not list it.
    Down,
}

pub async fn list(client: &mut Client, topics: &[Topic]) -> Result<Brokers, Error> {
    let mut request = DescribeClusterRequest {
        endpoint_type: 1,
        include_fenced_brokers: true,
        ..DescribeClusterRequest::default()
    };
    let mut response = loop {
        let asked = client.ask(
            Whom::Anyone,
            "cannot describe the cluster",
            &request,
            |response| (response.error_code, response.error_message.clone()),
        );
        match asked.await {
            // Before Kafka 4.0 the request has no such field (KIP-1073).
            Err(Error::Protocol(_)) if request.include_fenced_brokers => {
                request.include_fenced_brokers = false
            }
            other => break other?,
        }
    };
    response.brokers.sort_by_key(|broker| broker.broker_id);
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let mut unlisted: BTreeSet<i32> = partitions
        .flat_map(|partition| partition.replica_nodes.iter().copied())
        .collect();
    let (mut live, mut dead) = (Vec::new(), Vec::new());
    for broker in &response.brokers {
        unlisted.remove(&broker.broker_id);
        let rows = if broker.is_fenced {
            &mut dead
        } else {
            &mut live
        };
        rows.push(Broker {
            id: broker.broker_id,
            address: Some(format!("{}:{}", broker.host, broker.port)),
            rack: broker.rack.as_deref().map(str::to_owned),
            state: if broker.is_fenced {
                State::Fenced
            } else {
                State::Up
            },
        });
    }
    dead.extend(unlisted.iter().map(|&id| Broker {
        id,
        address: None,
        rack: None,
        state: State::Down,
    }));
    Ok(Brokers {
        cluster_id: response.cluster_id.to_string(),
        controller: (response.controller_id >= 0).then_some(response.controller_id),
        live,
        dead,
    })
}

pub fn api_versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "highwater".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    }
}
