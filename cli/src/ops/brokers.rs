//! The cluster's brokers and feature levels.

use std::collections::BTreeSet;

use highwater_client::{Client, Error, Topic, Whom};
use highwater_core::health::VERSION;
use highwater_core::wire::generated::DescribeConfigsRequest;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::{ApiVersionsRequest, DescribeClusterRequest};
use serde::Serialize;

use crate::out::Failure;

/// The resource type of a broker's configs.
pub(crate) const BROKER_RESOURCE: i8 = 4;

pub(crate) struct Brokers {
    pub(crate) cluster_id: String,
    pub(crate) controller: Option<i32>,
    pub(crate) live: Vec<Broker>,
    pub(crate) dead: Vec<Broker>,
}

#[derive(Clone, Serialize)]
pub(crate) struct Broker {
    #[serde(rename = "broker")]
    pub(crate) id: i32,
    address: Option<String>,
    pub(crate) rack: Option<String>,
    pub(crate) state: State,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum State {
    Up,
    Fenced,
    /// It has replicas, but the cluster does not list it.
    Down,
}

#[derive(Serialize)]
pub(crate) struct Feature {
    #[serde(rename = "feature")]
    pub(crate) name: String,
    pub(crate) level: i16,
}

pub(crate) async fn list(client: &mut Client, topics: &[Topic]) -> Result<Brokers, Failure> {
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

pub(crate) fn api_versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "highwater".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    }
}

/// Returns the finalized feature levels (KIP-584).
pub(crate) async fn features(client: &mut Client) -> Result<Vec<Feature>, Failure> {
    let request = api_versions_request();
    let answer = client
        .ask(
            Whom::Anyone,
            "cannot read the feature levels",
            &request,
            |answer| (answer.error_code, None),
        )
        .await?;
    let mut features = answer.finalized_features;
    features.sort_by(|a, b| a.name.cmp(&b.name));
    let features = features.iter().map(|one| Feature {
        name: one.name.to_string(),
        level: one.max_version_level,
    });
    Ok(features.collect())
}

/// Apache Kafka and releases before 0.4.0 do not report one.
pub(crate) async fn version(client: &mut Client, broker: i32) -> Option<String> {
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: BROKER_RESOURCE,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(vec![VERSION.into()]),
        }],
        ..DescribeConfigsRequest::default()
    };
    let response = client.once(Whom::Broker(broker), &request).await.ok()?;
    Some(
        response
            .results
            .first()?
            .configs
            .first()?
            .value
            .as_ref()?
            .to_string(),
    )
}
