//! `highwater cluster upgrade`.

mod defaults;

use clap::Args;
use highwater_client::{Client, Whom};
use highwater_core::metadata::{
    LATEST_METADATA_VERSION, METADATA_VERSION, SAFE_DEFAULTS_METADATA_VERSION,
};
use highwater_core::wire::generated::UpdateFeaturesRequest;
use highwater_core::wire::generated::update_features_request::FeatureUpdateKey;
use serde_json::json;

use crate::ops::brokers::features;
use crate::out::{Failure, Out};
use defaults::Effects;

#[derive(Args, Debug)]
pub(crate) struct Options {
    /// Show what the new level changes, and check that it can be raised. Change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Do not add replicas to existing topics.
    #[arg(long)]
    keep_replicas: bool,
}

pub(super) async fn run(
    client: &mut Client,
    out: &mut Out,
    options: &Options,
) -> Result<(), Failure> {
    let features = features(client).await?;
    let level = features.iter().find(|it| it.name == METADATA_VERSION);
    // At the new level, a topic with few replicas was created so on purpose.
    let effects = match level {
        Some(it) if it.level < SAFE_DEFAULTS_METADATA_VERSION => {
            raise(client, &Effects::default(), true).await?;
            Effects::read(client, options.keep_replicas).await?
        }
        _ => Effects::default(),
    };
    effects.print(out)?;
    raise(client, &effects, options.dry_run).await?;
    let verb = if options.dry_run { "would be" } else { "is" };
    out.say(
        &format!("{METADATA_VERSION} {verb} {LATEST_METADATA_VERSION}"),
        &json!({
            "feature": METADATA_VERSION,
            "level": LATEST_METADATA_VERSION,
            "topics_with_too_few_replicas": effects.short,
            "topics_without_spare_replica": effects.without_spare,
        }),
    )?;
    out.flush()
}

/// Raises the level. The same command records the topics that get replicas, so an interruption cannot separate the two.
async fn raise(client: &mut Client, effects: &Effects, validate_only: bool) -> Result<(), Failure> {
    let update = FeatureUpdateKey {
        feature: METADATA_VERSION.into(),
        max_version_level: LATEST_METADATA_VERSION,
        ..FeatureUpdateKey::default()
    };
    let request = UpdateFeaturesRequest {
        feature_updates: vec![update],
        growing_topics: effects.growing.clone(),
        validate_only,
        ..UpdateFeaturesRequest::default()
    };
    client
        .ask(
            Whom::Anyone,
            "cannot finish the upgrade",
            &request,
            |response| (response.error_code, response.error_message.clone()),
        )
        .await?;
    Ok(())
}
