//! `highwater cluster upgrade`.

use highwater_client::{Client, Whom};
use highwater_core::metadata::{LATEST_METADATA_VERSION, METADATA_VERSION};
use highwater_core::wire::generated::UpdateFeaturesRequest;
use highwater_core::wire::generated::update_features_request::FeatureUpdateKey;
use serde_json::json;

use crate::ops::upgrade::Upgrade;
use crate::out::{Failure, Out};

/// Returns the line of `highwater cluster` about an upgrade that may be unfinished.
pub(super) fn notice(upgrade: &Upgrade) -> Option<String> {
    let next_step = "Once all nodes run the new release, run `highwater cluster upgrade`";
    Some(match upgrade {
        Upgrade::Finished => return None,
        Upgrade::Rolling => {
            format!("the upgrade is unfinished: the brokers run different releases. {next_step}")
        }
        Upgrade::LevelNotRaised { level, supported } => format!(
            "the upgrade is unfinished: {METADATA_VERSION} is {level}, and the brokers support {supported}. {next_step}"
        ),
        Upgrade::Unknown(nodes) => format!(
            "the release of these nodes is not known: {}. Only live brokers report it, to a user with DescribeConfigs on the cluster",
            Vec::from_iter(nodes.iter().map(i32::to_string)).join(", ")
        ),
    })
}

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
