//! `highwater cluster upgrade`.

use highwater_client::{Client, Whom};
use highwater_core::metadata::{LATEST_METADATA_VERSION, METADATA_VERSION};
use highwater_core::wire::generated::UpdateFeaturesRequest;
use highwater_core::wire::generated::update_features_request::FeatureUpdateKey;
use serde_json::json;

use crate::out::{Failure, Out};

pub(super) async fn run(client: &mut Client, out: &mut Out) -> Result<(), Failure> {
    let update = FeatureUpdateKey {
        feature: METADATA_VERSION.into(),
        max_version_level: LATEST_METADATA_VERSION,
        ..FeatureUpdateKey::default()
    };
    let request = UpdateFeaturesRequest {
        feature_updates: vec![update],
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
    let text = format!("{METADATA_VERSION} is {LATEST_METADATA_VERSION}");
    out.say(
        &text,
        &json!({"feature": METADATA_VERSION, "level": LATEST_METADATA_VERSION}),
    )?;
    out.flush()
}
