//! Formats that an older version of the software could not read.

use highwater_core::metadata::{Command, METADATA_VERSION, Record};
use highwater_core::wire::WireError;
use highwater_core::wire::generated::{BrokerRegistrationRequest, FeatureLevelRecord};
use highwater_core::{BrokerId, ErrorCode, ProposalId};

use crate::alone::Alone;

const OTHER: BrokerId = BrokerId(2);

/// Whoever could not read what the cluster writes is not let in (KIP-584): it would part from the others.
#[test]
fn who_does_not_know_a_feature_is_refused() {
    let mut alone = Alone::new();
    let features = &alone.node.image().features;
    assert_eq!(features.get(METADATA_VERSION), Some(&1));
    let older = |request: &mut BrokerRegistrationRequest| request.features.clear();
    let code = alone.register_as(OTHER, older);
    assert_eq!(code, ErrorCode::UnsupportedVersion.code());
    assert_eq!(alone.register_as(OTHER, |_| {}), 0);
}

/// A node that is older than its cluster's metadata says so, and does not guess.
#[test]
fn a_later_level_of_the_metadata_is_not_read() {
    let later = FeatureLevelRecord {
        name: METADATA_VERSION.into(),
        // Another feature has such a level.
        level: 2,
        ..FeatureLevelRecord::default()
    };
    let command = Command {
        id: ProposalId {
            broker: OTHER,
            boot: 1,
            seq: 1,
        },
        term: 1,
        base: None,
        records: vec![Record::FeatureLevel(later)],
    };
    let bytes = command.encode().expect("every field fits");
    assert_eq!(Command::decode(bytes), Err(WireError::Level(2)));
}
