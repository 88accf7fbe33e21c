//! The cluster's brokers and feature levels.

use std::time::Duration;

pub(crate) use highwater_client::admin::brokers::{
    BROKER_RESOURCE, Broker, Brokers, State, api_versions_request, list,
};
use highwater_client::health::ids;
use highwater_client::{Client, Whom};
use highwater_core::health::VERSION;
use highwater_core::wire::generated::DescribeConfigsRequest;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use serde::Serialize;
use serde_json::{Value, json};

use crate::out::{Failure, warn};

/// Several times the default of `broker.session.timeout.ms`, also Kafka's.
const MAX_SESSION: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Serialize)]
pub(crate) struct Feature {
    #[serde(rename = "feature")]
    pub(crate) name: String,
    pub(crate) level: i16,
}

/// Returns the JSON output for these brokers.
pub(crate) fn rows(brokers: &[Broker]) -> Vec<Value> {
    let row = |it: &Broker| {
        let state = match it.state {
            State::Up => "up",
            State::Fenced => "fenced",
            State::Down => "down",
        };
        json!({"broker": it.id, "address": it.address, "rack": it.rack, "state": state})
    };
    brokers.iter().map(row).collect()
}

/// Waits until the controller has fenced those of the chosen brokers that do not respond. A broker that has just stopped counts as running
/// until its session ends. One that is only unreachable from here is never fenced, so the wait has a limit.
pub(crate) async fn await_stopped(
    client: &mut Client,
    is_chosen: impl Fn(i32) -> bool,
) -> Result<(), Failure> {
    let registered =
        async |client: &mut Client| list(client, &[]).await.map(|brokers| ids(&brokers.live));
    let mut silent = Vec::new();
    for id in registered(client)
        .await?
        .into_iter()
        .filter(|id| is_chosen(*id))
    {
        silent.extend(
            client
                .once(Whom::Broker(id), &api_versions_request())
                .await
                .err()
                .map(|_| id),
        );
    }
    for poll in 0..MAX_SESSION.as_millis() / POLL_INTERVAL.as_millis() {
        let live = registered(client).await?;
        let Some(id) = silent.iter().find(|id| live.contains(id)) else {
            break;
        };
        if poll == 0 {
            warn(&format!(
                "broker {id} does not respond; waiting up to {MAX_SESSION:?} for its session to end"
            ));
        }
        highwater_client::sleep(POLL_INTERVAL).await;
    }
    Ok(())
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

/// Returns a broker's release. Apache Kafka does not report one.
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
