//! Keeps a node out of a running cluster from which no rolling upgrade starts. docs/upgrading.md has the rule.

use std::collections::BTreeSet;
use std::io;

use highwater_core::metadata::{
    METADATA_VERSION, MIN_METADATA_VERSION, OLDEST_PEER_METADATA_VERSION,
};
use highwater_core::wire::generated::ApiVersionsResponse;

use super::journal::{FOLDER, read_intact};
use crate::config::settings::Settings;
use crate::peers::Addresses;
use crate::storage::data_format;

const STEP: &str = "stop all nodes, and then start this release on each. For a rolling upgrade, first take every node to 0.5.0 and run \
                    `highwater cluster upgrade`; see docs/upgrading.md#older-releases";

/// Asks the other nodes that the settings and the stored membership name. Reads the data directory, and changes nothing.
///
/// # Errors
/// If they are a running older cluster.
pub(crate) async fn check(settings: &Settings, peers: &Addresses) -> io::Result<()> {
    // This saves a large broker a second read of its metadata log.
    if data_format::check(&settings.data).await? >= Some(data_format::INDEX_FILES_FORMAT) {
        return Ok(());
    }
    // An unreadable log is reported when it is opened.
    let (saved, _) = (read_intact(&settings.data.join(FOLDER)).await).unwrap_or_default();
    let stored_level = saved.latest_image().metadata_version();
    // No older node can run in such a cluster.
    if stored_level >= OLDEST_PEER_METADATA_VERSION {
        return Ok(());
    }
    let members = saved.members();
    // As for every other connection, a configured address takes precedence over the membership's.
    let stored = (members.iter().map(|member| (&member.id.0, &member.address)))
        .filter(|(id, address)| !address.is_empty() && !settings.voters.contains_key(id));
    let others =
        (stored.chain(&settings.voters)).filter(|(id, _)| **id != settings.config.broker.0);
    let addresses = others
        .map(|(_, address)| address)
        .chain(&settings.bootstrap_servers);
    let responses = peers
        .api_versions(BTreeSet::from_iter(addresses.cloned()))
        .await;
    match obstacle(stored_level, &responses) {
        Some(why) => Err(io::Error::other(format!(
            "{why}. Nothing was changed. To upgrade, {STEP}"
        ))),
        None => Ok(()),
    }
}

/// Returns the error of a node that [`check`] has let pass, because the older cluster was out of reach until its controller rejected
/// the registration.
pub(crate) fn rejected() -> String {
    format!(
        "the active controller runs an older release, at a feature level below {MIN_METADATA_VERSION}. To upgrade, {STEP}"
    )
}

/// Returns why the nodes that have sent these responses are an older cluster, if they are.
fn obstacle(stored_level: i16, responses: &[(String, ApiVersionsResponse)]) -> Option<String> {
    let supported = |response: &ApiVersionsResponse| {
        let mut features = response.supported_features.iter();
        // Format 0 has no features.
        (features.find(|feature| &*feature.name == METADATA_VERSION))
            .map_or(0..=0, |feature| feature.min_version..=feature.max_version)
    };
    // The upgrade has begun. An old binary that was started by mistake must not keep the upgraded nodes from restarting.
    if (responses.iter()).any(|(_, response)| *supported(response).start() >= MIN_METADATA_VERSION)
    {
        return None;
    }
    let mut all = responses.iter();
    if let Some((address, _)) =
        all.find(|(_, response)| *supported(response).end() < OLDEST_PEER_METADATA_VERSION)
    {
        return Some(format!("the node at {address} runs a release before 0.5.0"));
    }
    // A node that is still replaying its log reports too low a level, or none.
    let finalized = (responses
        .iter()
        .flat_map(|(_, response)| &response.finalized_features))
    .filter(|feature| &*feature.name == METADATA_VERSION);
    let level = finalized.fold(stored_level, |level, feature| {
        level.max(feature.max_version_level)
    });
    let (address, _) = responses.first()?;
    (1..MIN_METADATA_VERSION)
        .contains(&level)
        .then(|| format!("the node at {address} runs 0.5.0 at feature level {level}"))
}

#[cfg(test)]
mod tests {
    use highwater_core::wire::generated::api_versions_response::{
        FinalizedFeatureKey, SupportedFeatureKey,
    };

    use super::*;

    /// A node that supports the levels `min` to `max`, and has applied `level`.
    fn node(&(min_version, max_version, level): &(i16, i16, i16)) -> (String, ApiVersionsResponse) {
        let name = || METADATA_VERSION.into();
        let supported = SupportedFeatureKey {
            name: name(),
            min_version,
            max_version,
        };
        let finalized = FinalizedFeatureKey {
            name: name(),
            min_version_level: level,
            max_version_level: level,
        };
        let response = ApiVersionsResponse {
            supported_features: Vec::from_iter((max_version > 0).then_some(supported)),
            finalized_features: Vec::from_iter((level > 0).then_some(finalized)),
            ..Default::default()
        };
        ("host:9093".to_owned(), response)
    }

    #[test]
    fn only_0_5_0_at_a_supported_level_may_run_beside_this_release() {
        let (old_release, old_level) = (
            Some("a release before 0.5.0"),
            Some("0.5.0 at feature level 3"),
        );
        for (stored_level, nodes, expected) in [
            (2, &[][..], None),
            (0, &[(0, 0, 0)], old_release),
            (1, &[(1, 1, 1)], old_release),
            (4, &[(1, 5, 4), (1, 4, 4)], old_release),
            (3, &[(1, 5, 3)], old_level),
            // A new node, and a peer that has no quorum yet.
            (0, &[(1, 5, 3)], old_level),
            (3, &[(1, 5, 0)], old_level),
            (0, &[(1, 5, 0)], None),
            // Either side may lag behind the raise.
            (4, &[(1, 5, 3)], None),
            (3, &[(1, 5, 3), (1, 5, 4)], None),
            (3, &[(4, 5, 3)], None),
            (4, &[(4, 5, 4), (1, 4, 4)], None),
        ] {
            let expected = expected.map(|what| format!("the node at host:9093 runs {what}"));
            let responses = Vec::from_iter(nodes.iter().map(node));
            assert_eq!(
                obstacle(stored_level, &responses),
                expected,
                "{stored_level} {nodes:?}"
            );
        }
    }
}
