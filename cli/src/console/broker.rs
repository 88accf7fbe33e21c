//! The view of one broker.

use highwater_client::{Client, Whom};
use highwater_core::health::VERSION;
use highwater_core::metadata::ResourceType;
use highwater_core::wire::generated::DescribeConfigsRequest;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use serde_json::json;

use super::api::{ApiError, Outcome};
use super::routes::Call;
use crate::cluster::log_dirs;
use crate::out::warn;
use crate::topics;

pub(super) async fn describe(Call { client, params, .. }: Call<'_>) -> Outcome {
    let id: i32 = params
        .parsed("name")?
        .ok_or_else(|| ApiError::invalid("a broker needs its ID"))?;
    let topics = topics::every(client).await?;
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let replicas = partitions.filter(|one| one.replica_nodes.contains(&id));
    let directories = log_dirs::read(client, id).await;
    let directories = directories.inspect_err(|error| warn(&error.to_string()));
    let directories = directories.iter().flatten().map(|one| {
        let known = |bytes: i64| (bytes >= 0 && one.error_code == 0).then_some(bytes);
        json!({
            "directory": one.log_dir.as_str(),
            "log_bytes": known(log_dirs::replicas(one).map(|replica| replica.2).sum()),
            "total_bytes": known(one.total_bytes),
            "free_bytes": known(one.usable_bytes),
        })
    });
    Ok(json!({
        "version": version(client, id).await,
        "leaders": replicas.clone().filter(|one| one.leader_id == id).count(),
        "out_of_sync": replicas.clone().filter(|one| !one.isr_nodes.contains(&id)).count(),
        "replicas": replicas.count(),
        "directories": Vec::from_iter(directories),
    }))
}

/// Apache Kafka and releases before 0.4.0 do not report one.
async fn version(client: &mut Client, broker: i32) -> Option<String> {
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ResourceType::Broker as i8,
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
