//! The view of a topic's, a group's or a broker's configs, and their change.

use clap::ValueEnum;
use highwater_client::Client;
use serde_json::{Value, json};

use super::actions::{check_unchanged, done, preview};
use super::api::{ApiError, Outcome, Params};
use super::routes::Call;
use crate::ops::configs::{self, DELETE, Kind, SET, Setting, effects};
use crate::out::warn;

/// A broker describes these only while they are set.
const THROTTLES: [&str; 2] = [
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
];

/// Returns the resource that the parameters `kind` and `name` select.
fn resource(params: &Params) -> Result<(Kind, &str), ApiError> {
    let kind = Kind::from_str(params.required("kind")?, false);
    let kind = kind.map_err(|_| ApiError::invalid("the kind must be topic, group or broker"))?;
    Ok((kind, params.required("name")?))
}

fn not_set(name: &str, description: Option<String>) -> Setting {
    Setting {
        name: name.to_owned(),
        value: None,
        source: "not set",
        is_own: false,
        inherited: None,
        description,
        is_read_only: false,
    }
}

/// Adds the configs that a broker, or all brokers, can have although they are not described.
async fn add_settable(
    client: &mut Client,
    broker: &str,
    settings: &mut Vec<Setting>,
) -> Result<(), ApiError> {
    let description = || Some("The bytes per second for throttled replicas.".to_owned());
    let mut settable = Vec::from(THROTTLES.map(|name| not_set(name, description())));
    if broker == "all"
        && let Some(any) = client.brokers().await?.first()
    {
        let of_any = configs::read_described(client, Kind::Broker, &any.to_string()).await?;
        let dynamic = of_any.into_iter().filter(|one| !one.is_read_only);
        settable.extend(dynamic.map(|one| not_set(&one.name, one.description)));
    }
    settings.extend(settable);
    // The sort is stable, so a described config stays.
    settings.sort_by(|a, b| a.name.cmp(&b.name));
    settings.dedup_by(|a, b| a.name == b.name);
    Ok(())
}

pub(super) async fn list(Call { client, params, .. }: Call<'_>) -> Outcome {
    let (kind, name) = resource(params)?;
    let mut settings = configs::read_described(client, kind, name).await?;
    if kind == Kind::Broker {
        add_settable(client, name, &mut settings).await?;
    }
    let rows = settings.iter().map(|setting| {
        let description = setting.description.as_deref().unwrap_or_default();
        let is_useless = description.starts_with("Has no effect") && !setting.is_own;
        let mut row = crate::configs::row(setting);
        row["description"] = json!(setting.description);
        row["is_read_only"] = json!(setting.is_read_only || is_useless);
        row["is_own"] = json!(setting.is_own);
        row
    });
    Ok(json!({"rows": Value::from_iter(rows)}))
}

/// A config change counts as destructive, because a shorter retention deletes records.
pub(super) async fn change(Call { client, params, .. }: Call<'_>) -> Outcome {
    let ((kind, name), config) = (resource(params)?, params.required("config")?);
    let typed = (!params.flag("unset")?).then(|| params.get("value").unwrap_or_default());
    let value = typed.map(|value| configs::in_plain_unit(config, value));
    let value = value.transpose()?;
    let (value, confirm) = (value.as_deref(), params.get("confirm"));
    let operation = if value.is_some() { SET } else { DELETE };
    if let Some(harm) = effects::harm((kind, name), config, operation, value) {
        return Err(ApiError::invalid(harm));
    }
    let settings = configs::read(client, kind, name, true).await?;
    let current = settings.iter().find(|one| one.name == config);
    if value.is_none() && !current.is_some_and(|one| one.is_own) {
        let source = current.map_or("not set", |one| one.source);
        return Err(ApiError::invalid(format!(
            "{name} has no override of {config} to remove (source: {source})"
        )));
    }
    let before = json!(current.and_then(|one| one.value.as_ref()));
    if let Some(confirm) = confirm {
        check_unchanged(confirm, &before.to_string())?;
    }
    configs::change(client, (kind, name), (config, value), confirm.is_none()).await?;
    let owner = match (kind, name) {
        (Kind::Broker, "all") => "all brokers".to_owned(),
        (Kind::Broker, id) => format!("broker {id}"),
        _ => name.to_owned(),
    };
    if confirm.is_some() {
        return done(format!("changed {config} of {owner}"));
    }
    if config.contains("retention") || config.contains("cleanup.policy") {
        warn("brokers permanently delete the records that the new value does not retain");
    }
    let after = value.or_else(|| current?.inherited.as_deref());
    let after = after.unwrap_or("a default that the broker does not report");
    let row = json!({"config": config, "before": before, "after": after});
    preview(
        format!("a config of {owner} will change"),
        &["config", "before", "after"],
        &[row],
        &before.to_string(),
    )
}
