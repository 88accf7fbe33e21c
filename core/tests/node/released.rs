//! A node that is driven by `handle` stays what it was in 0.3.0. `ci/lane compat behaviour` also runs that release's own tests.

use highwater_core::api::{self, Body, Client, Origin, Reply, Request, Response};
use highwater_core::metadata::{Command, METADATA_VERSION, Record};
use highwater_core::wire::generated::update_features_request::FeatureUpdateKey;
use highwater_core::wire::generated::{ApiVersionsRequest, UpdateFeaturesRequest};
use highwater_core::wire::{Request as _, WireError, live as wire};
use highwater_core::{
    Boot, BrokerId, Config, ConnId, Input, MetaEvent, MetaIndex, Node, Now, Output, QuorumRole,
    ReqId, Setting, Time, ValueType, Wall, live,
};

const NOW: Now = Now {
    mono: Time::from_micros(0),
    wall: Wall(0),
};

/// Commits all that the node proposes, and returns its outputs.
fn drive(node: &mut Node, input: Input) -> Vec<Output> {
    let (mut outputs, mut at) = (Vec::new(), 0);
    node.handle(NOW, input, &mut outputs);
    while let Some(output) = outputs.get(at).cloned() {
        if let Output::Propose(_, command) = output {
            let index = MetaIndex(node.image().index.0 + 1);
            node.handle(
                NOW,
                Input::Meta(MetaEvent::Committed(index, command.into())),
                &mut outputs,
            );
        }
        at += 1;
    }
    outputs
}

fn ask(node: &mut Node, version: i16, body: Body) -> Response {
    let (id, client) = (
        ReqId {
            conn: ConnId(1),
            seq: 0,
        },
        Client::default(),
    );
    match drive(
        node,
        Input::Request(
            id,
            Request {
                version,
                client,
                body,
            },
        ),
    )
    .pop()
    {
        Some(Output::Reply(_, Reply::Body(response))) => response,
        other => panic!("no response: {other:?}"),
    }
}

/// Returns a node that has founded a cluster with `cluster.id=shop`, and its first command.
fn founder() -> (Node, Command) {
    let mut config = Config::new(BrokerId(1), "localhost", 9092);
    config.settings.push(Setting {
        name: "cluster.id".into(),
        value: Some("shop".into()),
        default: None,
        value_type: ValueType::String,
        about: String::new(),
    });
    let boot = Boot {
        incarnation: [1; 16],
        new_cluster_id: [2; 16],
        directory: [3; 16],
        stopped_epoch: None,
    };
    let mut node = Node::new(config, boot);
    let outputs = drive(
        &mut node,
        Input::Meta(MetaEvent::Role(QuorumRole::Active { term: 1 })),
    );
    let command = outputs.into_iter().find_map(|output| match output {
        Output::Propose(_, command) => Some(command),
        _ => None,
    });
    (node, command.unwrap())
}

#[test]
fn it_founds_a_cluster_at_level_3_and_cannot_leave_it() {
    let (mut node, command) = founder();
    assert!(
        command
            .records
            .iter()
            .any(|record| matches!(record, Record::Config(config) if config.resource_type == 127))
    );
    assert_eq!(node.image().public_cluster_id().as_deref(), Some("shop"));
    let update = FeatureUpdateKey {
        feature: METADATA_VERSION.into(),
        max_version_level: 4,
        ..Default::default()
    };
    let request = UpdateFeaturesRequest {
        feature_updates: vec![update],
        ..Default::default()
    };
    let Response::UpdateFeatures(response) = ask(&mut node, 2, request.into()) else {
        panic!("another response");
    };
    assert!(
        response
            .error_message
            .unwrap()
            .contains("supports levels 1 to 3, not 4")
    );
    assert_eq!(node.image().features[METADATA_VERSION], 3);
}

#[test]
fn it_announces_and_decodes_no_later_api() {
    let Response::ApiVersions(response) = ask(
        &mut founder().0,
        0,
        Body::ApiVersions(ApiVersionsRequest::default()),
    ) else {
        panic!("another response");
    };
    let key = wire::ListShareRecordsRequest::API_KEY;
    assert_eq!(response.api_keys.len(), api::APIS.len());
    assert!(response.api_keys.iter().all(|row| row.api_key != key));
    assert!(
        api::served(key, Origin::Client).is_none() && live::served(key, Origin::Client).is_some()
    );
}

#[test]
fn its_commands_do_not_decode_a_later_level() {
    let mut command = live::Command::from(founder().1);
    command.records = vec![live::Record::FeatureLevel(wire::FeatureLevelRecord {
        name: METADATA_VERSION.into(),
        level: 4,
    })];
    assert_eq!(
        Command::decode(command.encode().unwrap()),
        Err(WireError::Level(4))
    );
}
