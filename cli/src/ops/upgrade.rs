//! Whether an upgrade of the cluster is unfinished.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_client::health::ids;
use highwater_client::{Client, Whom};
use highwater_core::metadata::{
    METADATA_VERSION, MIN_METADATA_VERSION, OLDEST_PEER_METADATA_VERSION,
};
use highwater_io_real::clock;

use super::brokers::{Brokers, Feature, api_versions_request, version};
use super::quorum::Quorum;
use crate::out::warn;

/// For each broker. One that hangs must not hide the description of the cluster.
const TIMEOUT: Duration = Duration::from_secs(2);

/// After this many timeouts the other brokers are not asked, because this client may reach none of them.
const MAX_TIMEOUTS: usize = 2;

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Upgrade {
    Finished,
    /// The brokers run different releases.
    Rolling,
    /// The brokers support a higher level of the metadata than the cluster uses.
    LevelNotRaised {
        level: i16,
        supported: i16,
    },
    /// Nothing shows an unfinished upgrade, but the releases of these nodes are not known.
    Unknown(Vec<i32>),
}

impl Upgrade {
    pub(crate) fn is_unfinished(&self) -> Option<bool> {
        (!matches!(self, Self::Unknown(_))).then_some(*self != Self::Finished)
    }

    /// Describes an upgrade that may be unfinished, with the next step.
    pub(crate) fn notice(&self) -> Option<String> {
        Some(match self {
            Self::Finished => return None,
            Self::Rolling => "the upgrade is unfinished: the brokers run different releases. Restart the other nodes with the new release".to_owned(),
            Self::LevelNotRaised { level, supported } => {
                let when = match *level < MIN_METADATA_VERSION {
                    true => "Before you restart any node with a release after 0.5.0",
                    false => "Once all nodes run the new release",
                };
                format!(
                    "the upgrade is unfinished: {METADATA_VERSION} is {level}, and the brokers support {supported}. {when}, run `highwater cluster upgrade`"
                )
            }
            Self::Unknown(nodes) => format!(
                "the release of these nodes is not known: {}. Only live brokers report it, to a user with DescribeConfigs on the cluster",
                Vec::from_iter(nodes.iter().map(i32::to_string)).join(", ")
            ),
        })
    }
}

/// What one broker says about its release.
struct Release {
    broker: i32,
    max_level: i16,
    /// The cluster's level, if the broker knows it yet.
    level: Option<i16>,
    /// Missing for a user without DescribeConfigs on the cluster.
    version: Option<String>,
}

/// Compares the brokers' releases with each other, and with the cluster's level. Returns `None` if the cluster is not Highwater.
pub(crate) async fn check(
    client: &mut Client,
    brokers: &Brokers,
    quorum: &Quorum,
    features: &[Feature],
) -> Option<Upgrade> {
    let feature = features.iter().find(|it| it.name == METADATA_VERSION)?;
    let releases = releases(client, &ids(&brokers.live)).await;
    // A client cannot ask a controller that is not a broker.
    let voters = quorum.voters.iter().map(|voter| voter.replica_id);
    let brokers = brokers.live.iter().chain(&brokers.dead).map(|it| it.id);
    Some(compare(
        feature.level,
        &releases,
        brokers.chain(voters).collect(),
    ))
}

/// Warns if these brokers show that an upgrade is unfinished. It never fails, so it cannot change the result of a health check.
pub(crate) async fn warn_if_unfinished(client: &mut Client, brokers: &[i32]) {
    if let Some(warning) = warning(&releases(client, brokers).await) {
        warn(&warning);
    }
}

fn warning(releases: &[Release]) -> Option<String> {
    if let Some(old) = releases
        .iter()
        .find(|it| it.max_level < OLDEST_PEER_METADATA_VERSION)
    {
        return Some(format!(
            "broker {} runs a release before 0.5.0, from which there is no rolling upgrade to this one; see docs/upgrading.md#older-releases",
            old.broker
        ));
    }
    // A broker may not have applied the latest raise yet.
    let level = releases.iter().filter_map(|it| it.level).max()?;
    // With no nodes to account for, the result is never `Unknown`.
    compare(level, releases, BTreeSet::new()).notice()
}

/// Returns the releases of the Highwater brokers that respond.
async fn releases(client: &mut Client, brokers: &[i32]) -> Vec<Release> {
    let (mut releases, mut timeouts) = (Vec::new(), 0);
    for &broker in brokers {
        tokio::select! {
            biased;
            release = release(client, broker) => releases.extend(release),
            () = clock::sleep(TIMEOUT) => timeouts += 1,
        }
        if timeouts == MAX_TIMEOUTS {
            break;
        }
    }
    releases
}

async fn release(client: &mut Client, broker: i32) -> Option<Release> {
    let request = api_versions_request();
    let response = client.once(Whom::Broker(broker), &request).await.ok()?;
    let mut supported = response.supported_features.iter();
    let mut finalized = response.finalized_features.iter();
    Some(Release {
        broker,
        max_level: supported
            .find(|it| it.name == METADATA_VERSION)?
            .max_version,
        level: finalized
            .find(|it| it.name == METADATA_VERSION)
            .map(|it| it.max_version_level),
        version: version(client, broker).await,
    })
}

fn compare(level: i16, releases: &[Release], mut nodes: BTreeSet<i32>) -> Upgrade {
    let levels = BTreeSet::from_iter(releases.iter().map(|it| it.max_level));
    let versions = BTreeSet::from_iter(releases.iter().filter_map(|it| it.version.as_ref()));
    for known in releases.iter().filter(|it| it.version.is_some()) {
        nodes.remove(&known.broker);
    }
    match levels.first() {
        _ if levels.len() > 1 || versions.len() > 1 => Upgrade::Rolling,
        Some(&supported) if supported > level => Upgrade::LevelNotRaised { level, supported },
        Some(_) if nodes.is_empty() => Upgrade::Finished,
        _ => Upgrade::Unknown(Vec::from_iter(nodes)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first of `nodes` nodes give the responses.
    fn of(level: i16, responses: &[(i16, Option<&str>)], nodes: i32) -> Upgrade {
        let releases = responses
            .iter()
            .zip(1..)
            .map(|(&(max_level, version), broker)| Release {
                broker,
                max_level,
                level: Some(level),
                version: version.map(str::to_owned),
            });
        compare(level, &Vec::from_iter(releases), (1..=nodes).collect())
    }

    #[test]
    fn the_warning_names_the_step_that_comes_first() {
        let warning = |max_level, level| {
            warning(&[Release {
                broker: 1,
                max_level,
                level: Some(level),
                version: None,
            }])
        };
        assert_eq!(warning(5, 5), None);
        for (max_level, level, step) in [
            (5, 4, "Once all nodes run the new release, run"),
            (5, 3, "Before you restart any node"),
            (4, 4, "no rolling upgrade"),
        ] {
            let warning = warning(max_level, level).unwrap();
            assert!(warning.contains(step), "{warning}");
        }
    }

    #[test]
    fn an_upgrade_is_finished_only_if_every_node_shows_it() {
        let (older, old, new) = ((3, None), (4, Some("0.4.0")), (4, Some("0.5.0")));
        assert_eq!(of(4, &[new, new], 2), Upgrade::Finished);
        assert_eq!(of(3, &[older, new], 2), Upgrade::Rolling);
        assert_eq!(of(4, &[old, new], 3), Upgrade::Rolling);
        let (level, supported) = (3, 4);
        assert_eq!(
            of(3, &[new, new], 2),
            Upgrade::LevelNotRaised { level, supported }
        );
        assert_eq!(of(4, &[new], 3), Upgrade::Unknown(vec![2, 3]));
        assert_eq!(of(4, &[new, (4, None)], 2), Upgrade::Unknown(vec![2]));
    }
}
