//! An operator who raises the feature level while the faults last.

use std::time::Duration;

use highwater_core::metadata::{LATEST_METADATA_VERSION, METADATA_VERSION};
use highwater_core::wire::generated::UpdateFeaturesRequest;
use highwater_core::wire::generated::update_features_request::FeatureUpdateKey;
use highwater_io_sim::clock;

use super::Signal;
use crate::client::Client;
use crate::events::{self, Kind};

/// Retries until the controller accepts, which it does only while it knows the release of every broker.
pub(crate) async fn run(mut client: Client, after: Duration, finish: Signal) {
    clock::sleep(after).await;
    let request = UpdateFeaturesRequest {
        timeout_ms: 1_000,
        feature_updates: vec![FeatureUpdateKey {
            feature: METADATA_VERSION.into(),
            max_version_level: LATEST_METADATA_VERSION,
            ..FeatureUpdateKey::default()
        }],
        ..UpdateFeaturesRequest::default()
    };
    while !finish.is_told() {
        if (client.call(&request).await).is_ok_and(|response| response.error_code == 0) {
            return events::cover(Kind::LevelRaised);
        }
        client.back_off().await;
    }
}
