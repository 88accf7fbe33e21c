//! Whether an upgrade of the cluster is unfinished.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_client::{Client, Whom};
use highwater_core::metadata::METADATA_VERSION;
use highwater_io_real::clock;

use super::brokers::{Broker, Feature, api_versions_request, version};

/// For all brokers together. A broker that hangs must not hide the description of the cluster.
const TIMEOUT: Duration = Duration::from_secs(3);

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Upgrade {
    Finished,
    /// The live brokers run different releases.
    Rolling,
    /// The brokers support a higher level of the metadata than the cluster uses.
    LevelNotRaised {
        level: i16,
        supported: i16,
    },
    /// The release of a live broker is not known, or the cluster is not Highwater.
    Unknown,
}

impl Upgrade {
    pub(crate) fn is_unfinished(&self) -> Option<bool> {
        (*self != Self::Unknown).then_some(*self != Self::Finished)
    }
}

/// What one broker says about its release.
struct Release {
    max_level: i16,
    /// Missing before 0.4.0, and for a user without DescribeConfigs on the cluster.
    version: Option<String>,
}

/// Compares the releases of the live brokers with each other, and with the cluster's level.
pub(crate) async fn check(client: &mut Client, live: &[Broker], features: &[Feature]) -> Upgrade {
    let Some(feature) = features.iter().find(|it| it.name == METADATA_VERSION) else {
        return Upgrade::Unknown;
    };
    let mut releases = Vec::new();
    let ask_all = async {
        for broker in live {
            releases.extend(release(client, broker.id).await);
        }
    };
    // After a timeout, the responses so far can still show an unfinished upgrade.
    tokio::select! {
        biased;
        () = ask_all => {}
        () = clock::sleep(TIMEOUT) => {}
    }
    compare(feature.level, &releases, live.len())
}

async fn release(client: &mut Client, broker: i32) -> Option<Release> {
    let request = api_versions_request();
    let response = client.once(Whom::Broker(broker), &request).await.ok()?;
    let mut supported = response.supported_features.iter();
    Some(Release {
        max_level: supported
            .find(|it| it.name == METADATA_VERSION)?
            .max_version,
        version: version(client, broker).await,
    })
}

fn compare(level: i16, releases: &[Release], brokers: usize) -> Upgrade {
    let levels = BTreeSet::from_iter(releases.iter().map(|it| it.max_level));
    let versions = BTreeSet::from_iter(releases.iter().filter_map(|it| it.version.as_ref()));
    let known = releases.iter().filter(|it| it.version.is_some()).count();
    match levels.first() {
        _ if levels.len() > 1 || versions.len() > 1 => Upgrade::Rolling,
        Some(&supported) if supported > level => Upgrade::LevelNotRaised { level, supported },
        Some(_) if known == brokers => Upgrade::Finished,
        _ => Upgrade::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(level: i16, responses: &[(i16, Option<&str>)], brokers: usize) -> Upgrade {
        let releases = responses.iter().map(|&(max_level, version)| Release {
            max_level,
            version: version.map(str::to_owned),
        });
        compare(level, &Vec::from_iter(releases), brokers)
    }

    #[test]
    fn an_upgrade_is_finished_only_if_every_broker_shows_it() {
        let (older, old, new) = ((3, None), (4, Some("0.4.0")), (4, Some("0.5.0")));
        assert_eq!(of(4, &[new, new], 2), Upgrade::Finished);
        assert_eq!(of(3, &[older, new], 2), Upgrade::Rolling);
        assert_eq!(of(4, &[old, new], 3), Upgrade::Rolling);
        let (level, supported) = (3, 4);
        assert_eq!(
            of(3, &[new, new], 2),
            Upgrade::LevelNotRaised { level, supported }
        );
        assert_eq!(of(4, &[new], 2), Upgrade::Unknown);
        assert_eq!(of(4, &[(4, None), (4, None)], 2), Upgrade::Unknown);
        assert_eq!(of(4, &[], 0), Upgrade::Unknown);
    }
}
