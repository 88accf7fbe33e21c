//! Formats that an older version of the software could not read.

use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::{
    Command, LATEST_METADATA_VERSION, METADATA_VERSION, MIN_METADATA_VERSION, Record,
    TRANSACTION_VERSION,
};
use highwater_core::wire::WireError;
use highwater_core::wire::generated::update_features_request::FeatureUpdateKey;
use highwater_core::wire::generated::{
    ApiVersionsRequest, BrokerRegistrationRequest, FeatureLevelRecord, UpdateFeaturesRequest,
};
use highwater_core::{BrokerId, ErrorCode, Event, MetaEvent, ProposalId, QuorumRole};

use crate::alone::Alone;

const OTHER: BrokerId = BrokerId(2);

/// Whoever could not read what the cluster writes is not let in (KIP-584): it would part from the others.
#[test]
fn who_does_not_know_a_feature_is_refused() {
    let mut alone = Alone::new();
    let features = &alone.node.image().features;
    assert_eq!(
        features.get(METADATA_VERSION),
        Some(&LATEST_METADATA_VERSION)
    );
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
        level: LATEST_METADATA_VERSION + 1,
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
    assert_eq!(
        Command::decode(bytes),
        Err(WireError::Level(LATEST_METADATA_VERSION + 1))
    );
}

#[test]
fn a_feature_with_minimum_zero_is_listed_from_version_4_on() {
    for (version, expected) in [(3, false), (4, true)] {
        let request = ApiVersionsRequest {
            client_software_name: "java".into(),
            client_software_version: "3.4.0".into(),
            ..ApiVersionsRequest::default()
        };
        let reply = Alone::new().ask(version, Body::ApiVersions(request));
        let Reply::Body(Response::ApiVersions(response)) = reply else {
            panic!("not an ApiVersions response: {reply:?}");
        };
        let supported = &response.supported_features;
        let is_listed = |name: &str| supported.iter().any(|feature| *feature.name == *name);
        assert!(is_listed(METADATA_VERSION));
        assert_eq!(is_listed(TRANSACTION_VERSION), expected, "v{version}");
    }
}

/// The other broker is registered, and never returns.
#[test]
fn the_first_command_raises_stored_metadata_to_the_floor() {
    for (level, refusals) in [(1, 0), (2, 0), (3, 0), (3, 1)] {
        let mut old = Alone::new();
        old.register(OTHER);
        old.set_feature_level(level);
        let mut alone = old.restart_as(QuorumRole::Leaderless);
        alone.refuse = refusals;
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 1 })));
        alone.fire(highwater_core::TimerId::Heartbeat);
        let raise = Record::FeatureLevel(FeatureLevelRecord {
            name: METADATA_VERSION.into(),
            level: MIN_METADATA_VERSION,
            ..Default::default()
        });
        let raised_at = (1..)
            .zip(&alone.history)
            .find(|(_, it)| it.records.first() == Some(&raise));
        let image = alone.node.image();
        assert_eq!(image.metadata_version(), MIN_METADATA_VERSION);
        assert!(
            image.broker_epoch(BrokerId(1)) > Some(raised_at.expect("a raise").0),
            "the broker registers after the raise"
        );
    }
}

#[test]
fn an_operator_raises_the_level_only_once_every_broker_supports_it() {
    let mut alone = Alone::with(|config| config.initial_metadata_version = MIN_METADATA_VERSION);
    alone.register(OTHER);
    for (supported, expected) in [(None, 4), (Some(4), 4), (Some(5), 5)] {
        if let Some(level) = supported {
            let heartbeat =
                alone.heartbeat_of(OTHER, |request| request.max_metadata_version = level);
            alone.ask_as_broker(2, heartbeat);
        }
        let update = FeatureUpdateKey {
            feature: METADATA_VERSION.into(),
            max_version_level: 5,
            ..FeatureUpdateKey::default()
        };
        let request = UpdateFeaturesRequest {
            feature_updates: vec![update],
            ..UpdateFeaturesRequest::default()
        };
        alone.ask(1, Body::from(request));
        assert_eq!(alone.node.image().metadata_version(), expected);
    }
}
