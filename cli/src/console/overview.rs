//! The views of the whole cluster.

use std::sync::Arc;

use highwater::http::StatusCode;
use highwater_io_real::task;
use serde_json::{Map, Value, json};

use super::api::{ApiError, Outcome, PAGE_ROWS};
use super::routes::{Call, State};
use crate::sandbox_api::Request;

pub(super) async fn overview(call: Call<'_>) -> Outcome {
    let (health, survey) = tokio::join!(call.session.health(), call.session.survey());
    let (health, survey) = (health?, survey?);
    let (mut document, mut counts) = (Map::new(), Map::new());
    let mut fields = json!(*health.value);
    fields["problems"] = json!(health.value.report.problems);
    // With a broker down, a list can name every partition of the cluster.
    for (name, value) in fields.as_object().into_iter().flatten() {
        let shown = match value.as_array() {
            Some(items) if name != "brokers" => {
                counts.insert(name.clone(), items.len().into());
                items.iter().take(PAGE_ROWS).cloned().collect()
            }
            _ => value.clone(),
        };
        document.insert(name.clone(), shown);
    }
    // Without a quorum the check takes long, and the last verdict must not stand in for it.
    let is_unknown = health.is_overdue && health.value.report.healthy;
    document.insert("is_unknown".to_owned(), is_unknown.into());
    if is_unknown {
        document.insert("healthy".to_owned(), false.into());
    }
    let topics = survey
        .value
        .topics
        .iter()
        .filter(|topic| !topic.is_internal);
    Ok(json!({
        "health": document,
        "counts": counts,
        "topics": topics.clone().count(),
        "partitions": topics.map(|topic| topic.partitions).sum::<usize>(),
        "groups": survey.value.groups.len(),
        "has_all_groups": survey.value.has_all_groups,
        "rate": survey.value.rate().filter(|_| !survey.is_overdue),
        "is_rate_partial": survey.value.is_rate_partial(),
        "history": call.session.history.borrow().throughput.to_json(),
        "data_age_ms": health.age.max(survey.age).as_millis() as u64,
    }))
}

pub(super) async fn sandbox(call: Call<'_>) -> Outcome {
    let mut status = call_sandbox(call.state, "GET", "/status", Vec::new()).await?;
    // The topics have their own, paged view.
    status["topics"].take();
    Ok(status)
}

/// Calls a route of the sandbox's API, within this process.
pub(super) async fn call_sandbox(
    state: &State,
    method: &str,
    path: &str,
    query: Vec<(String, String)>,
) -> Outcome {
    let missing = || {
        ApiError::new(
            StatusCode::NOT_FOUND,
            "faults need `highwater sandbox --console ADDRESS`",
        )
    };
    let handler = Arc::clone(state.sandbox.as_ref().ok_or_else(missing)?);
    let (method, path) = (method.to_owned(), path.to_owned());
    let response = task::compute(move || {
        handler(&Request {
            method,
            path,
            query,
        })
    })
    .await;
    match response.body.get("error").and_then(Value::as_str) {
        Some(message) => Err(ApiError::new(response.status, message)),
        None => Ok(response.body),
    }
}
