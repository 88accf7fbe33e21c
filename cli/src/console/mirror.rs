//! The state of a mirror topic. The console cannot reach the source, so the lag is the one that the copier has last published.

use highwater_client::mirror::Published;
use highwater_client::{Client, Whom};
use highwater_core::metadata::ResourceType;
use highwater_core::mirror::{BACKUP_SOURCE, SOURCE, STOPPED, WAY_BACK};
use highwater_core::wire::Str;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::offset_fetch_request::OffsetFetchRequestTopic;
use highwater_core::wire::generated::{DescribeConfigsRequest, OffsetFetchRequest};
use serde_json::{Value, json};

use super::api::Outcome;
use super::routes::Call;
use crate::ops::configs::{self, Kind};
use crate::time;

pub(super) async fn view(Call { client, params, .. }: Call<'_>) -> Outcome {
    Ok(json!({"mirror": describe(client, params.required("name")?).await}))
}

/// Returns `None` for an ordinary topic, and for a user who may not read its configs.
pub(super) async fn describe(client: &mut Client, topic: &str) -> Option<Value> {
    let settings = configs::read(client, Kind::Topic, topic, false)
        .await
        .ok()?;
    let config = |name: &str| {
        settings
            .iter()
            .find(|one| one.name == name)?
            .value
            .as_deref()
    };
    let identity = config(SOURCE).or_else(|| config(WAY_BACK))?;
    let source = match identity.strip_prefix(BACKUP_SOURCE) {
        Some(cut) => format!("backup {cut}"),
        None => format!(
            "cluster {}",
            identity
                .rsplit_once('/')
                .map_or(identity, |(cluster, _)| cluster)
        ),
    };
    if config(SOURCE).is_none() {
        return Some(json!({"state": "promoted", "source": source}));
    }
    if let Some(why) = config(STOPPED) {
        return Some(json!({"state": "stopped", "source": source, "problem": why}));
    }
    let note = published(client, topic).await.unwrap_or_default();
    Some(json!({
        "state": "mirroring",
        "source": source,
        "lag_records": note.lag.records,
        "lag_ms": note.lag.ms,
        "problem": note.problem.map(|problem| problem.text),
        "offsets_age_ms": note.offsets_time_ms.map(|at| (time::now() - at).max(0)),
        "offsets_problem": note.offsets_problem.map(|problem| problem.text),
    }))
}

async fn published(client: &mut Client, topic: &str) -> Option<Published> {
    let topics = Some(vec![OffsetFetchRequestTopic {
        name: topic.into(),
        partition_indexes: vec![0],
    }]);
    let request = OffsetFetchRequest {
        group_id: Published::GROUP.into(),
        topics,
        ..Default::default()
    };
    let response = client
        .ask(
            Whom::Coordinator(Published::GROUP),
            "the mirror's lag",
            &request,
            |response| (response.error_code, None),
        )
        .await
        .ok()?;
    let row = response.topics.first()?.partitions.first()?;
    Some(Published::parse(row.metadata.as_ref()?, time::now()))
}

/// Returns whether each topic is a mirror, without those whose configs cannot be read.
pub(super) async fn classify(client: &mut Client, topics: &[&str]) -> Vec<(Str, bool)> {
    let mut found = Vec::new();
    for topics in topics.chunks(500) {
        let resources = topics.iter().map(|topic| DescribeConfigsResource {
            resource_type: ResourceType::Topic as i8,
            resource_name: (*topic).into(),
            configuration_keys: Some(vec![SOURCE.into()]),
        });
        let request = DescribeConfigsRequest {
            resources: resources.collect(),
            ..Default::default()
        };
        let Ok(response) = client.once(Whom::Anyone, &request).await else {
            break;
        };
        let results = response
            .results
            .into_iter()
            .filter(|result| result.error_code == 0);
        found.extend(results.map(|result| {
            (
                result.resource_name,
                result.configs.iter().any(|one| one.name == SOURCE),
            )
        }));
    }
    found
}
