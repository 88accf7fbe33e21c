//! The view of one broker.

use highwater::http::StatusCode;
use serde_json::json;

use super::api::{ApiError, Outcome};
use super::routes::Call;
use crate::ops::brokers::{self, version};
use crate::ops::{log_dirs, topics};
use crate::out::warn;

pub(super) async fn describe(Call { client, params, .. }: Call<'_>) -> Outcome {
    let id: i32 = params
        .parsed("name")?
        .ok_or_else(|| ApiError::invalid("a broker needs its ID"))?;
    let topics = topics::every(client).await?;
    let known = brokers::list(client, &topics).await?;
    if !known.live.iter().chain(&known.dead).any(|one| one.id == id) {
        let message = format!("the cluster has no broker {id}");
        return Err(ApiError::new(StatusCode::NOT_FOUND, message));
    }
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
