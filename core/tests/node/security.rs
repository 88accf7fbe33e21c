//! ACLs and credentials in the core. `ci/system/security/test_authorization.py` compares each API's rule with Kafka's.

use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::{Image, Record};
use highwater_core::records::build::Producer;
use highwater_core::security::{
    Access, Acl, Authorizer, Forwarder, Identity, Operation, Pattern, Permission, Resource,
    ScramCredential, ScramMechanism, Security,
};
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::quota_record::QuotaEntityPart;
use highwater_core::wire::generated::{
    DescribeGroupsRequest, FetchRequest, MetadataRequest, QuotaRecord, ScramCredentialRecord,
};
use highwater_core::{Boot, BrokerId, Config, ErrorCode, Node};

use crate::alone::{Alone, create, one_record};

const DENIED: i16 = ErrorCode::TopicAuthorizationFailed as i16;

fn user(name: &str) -> Identity {
    Identity {
        principal: format!("User:{name}").into(),
        ..Identity::default()
    }
}

fn alice_may(operation: Operation, pattern: Pattern, name: &str) -> Acl {
    Acl {
        resource: Resource::Topic,
        pattern,
        name: name.into(),
        principal: "User:alice".into(),
        host: "*".into(),
        operation,
        permission: Permission::Allow,
    }
}

/// The anonymous user, who sets the node up, is a super user.
fn secured() -> Alone {
    Alone::with(|config| {
        config.authorizer = Some(Authorizer {
            super_users: ["User:ANONYMOUS".into()].into(),
            allows_if_no_acl: false,
        })
    })
}

fn produce(alone: &mut Alone) -> Option<i16> {
    match alone.ask(9, one_record(Producer::NONE)) {
        Reply::Body(Response::Produce(body)) => {
            Some(body.responses[0].partition_responses[0].error_code)
        }
        _ => None,
    }
}

/// KAFKA-14265.
#[test]
fn a_short_prefix_is_found_behind_longer_names() {
    let mut security = Security::default();
    security.apply_record(&alice_may(Operation::Read, Pattern::Prefixed, "f").to_record(false));
    for name in ["fooa", "foobar"] {
        security
            .apply_record(&alice_may(Operation::Write, Pattern::Prefixed, name).to_record(false));
    }
    let (authorizer, alice) = (Authorizer::default(), user("alice"));
    let access = Access::new(Some(&authorizer), Some(&security), &alice, "/::1");
    assert!(
        access.allows(Operation::Read, Resource::Topic, "foobar")
            && access.allows(Operation::Read, Resource::Topic, "fooz")
    );
    assert!(
        !access.allows(Operation::Write, Resource::Topic, "fooz")
            && !access.allows(Operation::Read, Resource::Topic, "g")
    );
}

#[test]
fn a_removed_acl_allows_nothing() {
    let (mut alone, acl) = (
        secured(),
        alice_may(Operation::Write, Pattern::Literal, "t"),
    );
    alone.identity = user("alice");
    assert_eq!(produce(&mut alone), Some(DENIED));
    alone.learn_of(acl.clone().to_record(false));
    assert_eq!(produce(&mut alone), Some(0));
    alone.learn_of(acl.to_record(true));
    assert_eq!(
        (produce(&mut alone), alone.appended.len()),
        (Some(DENIED), 1)
    );
}

#[test]
fn a_waiting_fetch_gets_no_records_after_a_revocation() {
    let (mut alone, acl) = (secured(), alice_may(Operation::Read, Pattern::Literal, "t"));
    alone.learn_of(acl.clone().to_record(false));
    alone.identity = user("alice");
    let partitions = vec![FetchPartition {
        partition_max_bytes: 1_000,
        ..Default::default()
    }];
    let topics = vec![FetchTopic {
        topic: "t".into(),
        partitions,
        ..Default::default()
    }];
    alone.send(
        12,
        Body::Fetch(FetchRequest {
            max_wait_ms: 500,
            min_bytes: 1,
            topics,
            ..Default::default()
        }),
    );
    assert!(alone.replies.is_empty());
    alone.learn_of(acl.to_record(true));
    alone.identity = Identity::default();
    alone.send(9, one_record(Producer::NONE));
    let fetched = alone.replies.iter().find_map(|(_, reply)| match reply {
        Reply::Fetch(reply) => Some((
            reply.response.responses[0].partitions[0].error_code,
            reply.plans.len(),
        )),
        _ => None,
    });
    assert_eq!(fetched, Some((DENIED, 0)));
}

#[test]
fn deleting_a_credential_closes_its_connections() {
    let (mut alone, mechanism) = (Alone::new(), ScramMechanism::Sha256);
    alone.learn_of(
        ScramCredential::derive(mechanism, b"key", b"salt", 4096)
            .to_record(&"alice".into(), mechanism),
    );
    alone.identity = Identity {
        scram: Some(mechanism),
        ..user("alice")
    };
    assert_eq!(produce(&mut alone), Some(0));
    alone.learn_of(Record::ScramCredential(ScramCredentialRecord {
        user: "alice".into(),
        mechanism: mechanism as i8,
        removed: true,
        ..Default::default()
    }));
    assert_eq!((produce(&mut alone), alone.closed.len()), (None, 1));
}

#[test]
fn a_forwarded_request_needs_the_rights_of_its_client_and_of_its_forwarder() {
    for (client, forwarder, is_created) in [
        ("alice", "ANONYMOUS", false),
        ("ANONYMOUS", "alice", false),
        ("ANONYMOUS", "ANONYMOUS", true),
    ] {
        let mut alone = secured();
        let forwarder = Some(Box::new(Forwarder {
            identity: user(forwarder),
            host: "/h".into(),
        }));
        alone.identity = Identity {
            forwarder,
            ..user(client)
        };
        alone.send_as_broker(7, create("new", 1, 1));
        assert_eq!(
            alone.node.image().topics.contains_key("new"),
            is_created,
            "{client}"
        );
    }
}

#[test]
fn a_node_has_no_acls_until_it_has_caught_up() {
    let boot = Boot {
        incarnation: [1; 16],
        new_cluster_id: [2; 16],
        directory: [2; 16],
        stopped_epoch: None,
    };
    assert!(
        Node::start(
            Config::new(BrokerId(1), "localhost", 9092),
            boot,
            Vec::new(),
            None
        )
        .security()
        .is_none()
    );
    assert!(secured().node.security().is_some());
    let (authorizer, alice) = (
        Authorizer {
            allows_if_no_acl: true,
            ..Authorizer::default()
        },
        user("alice"),
    );
    assert!(
        !Access::new(Some(&authorizer), None, &alice, "/h").allows_cluster(Operation::Describe)
    );
}

#[test]
fn a_snapshot_keeps_acls_and_credentials() {
    let (mut alone, mechanism) = (secured(), ScramMechanism::Sha512);
    alone.learn_of(alice_may(Operation::Read, Pattern::Prefixed, "t").to_record(false));
    alone.learn_of(
        ScramCredential::derive(mechanism, b"key", b"salt", 4096)
            .to_record(&"alice".into(), mechanism),
    );
    let image = alone.node.image();
    assert_eq!(&Image::decode(image.encode().unwrap()).unwrap(), image);
}

#[test]
fn a_denied_name_gets_one_row_however_often_it_is_repeated() {
    let mut alone = secured();
    alone.identity = user("alice");
    let request = DescribeGroupsRequest {
        groups: vec!["g".into(); 1_000],
        ..Default::default()
    };
    let Reply::Body(Response::DescribeGroups(response)) =
        alone.ask(5, Body::DescribeGroups(request))
    else {
        panic!("no response");
    };
    let codes = Vec::from_iter(response.groups.iter().map(|group| group.error_code));
    assert_eq!(codes, [ErrorCode::GroupAuthorizationFailed.code()]);
}

#[test]
fn the_mutation_quota_applies_to_implicit_topics_and_on_the_controller_listener() {
    let mut alone = secured();
    for operation in [Operation::Create, Operation::Describe] {
        alone.learn_of(alice_may(operation, Pattern::Literal, "*").to_record(false));
    }
    alone.learn_of(Record::Quota(QuotaRecord {
        entity: vec![QuotaEntityPart {
            entity_type: "user".into(),
            entity_name: Some("alice".into()),
        }],
        key: "controller_mutation_rate".into(),
        value: 0.01.into(),
        removed: false,
    }));
    alone.identity = user("alice");
    for name in ["first", "second"] {
        let topics = Some(vec![MetadataRequestTopic {
            name: Some(name.into()),
            ..Default::default()
        }]);
        let request = MetadataRequest {
            topics,
            allow_auto_topic_creation: true,
            ..Default::default()
        };
        alone.send(12, Body::Metadata(request));
    }
    alone.send_as_broker(7, create("third", 1, 1));
    let exists = |name| alone.node.image().topics.contains_key(name);
    assert_eq!(
        ["first", "second", "third"].map(exists),
        [true, false, false]
    );
}

#[test]
fn listing_share_records_needs_describe_on_the_group_and_the_topic() {
    let mut alone = secured();
    alone.identity = user("alice");
    for (granted, expected) in [
        (None, ErrorCode::GroupAuthorizationFailed),
        (Some(Resource::Group), ErrorCode::TopicAuthorizationFailed),
        (Some(Resource::Topic), ErrorCode::CoordinatorNotAvailable),
    ] {
        if let Some(resource) = granted {
            let acl = alice_may(Operation::Describe, Pattern::Literal, "t");
            alone.learn_of(Acl { resource, ..acl }.to_record(false));
        }
        let request = highwater_core::wire::generated::ListShareRecordsRequest {
            group_id: "t".into(),
            topic_name: "t".into(),
            partitions: vec![0],
        };
        let Reply::Body(Response::ListShareRecords(response)) =
            alone.ask(0, Body::ListShareRecords(request))
        else {
            panic!("no response");
        };
        assert_eq!(response.error_code, expected.code());
    }
}

#[test]
fn findings_need_describe_configs_and_their_deletion_needs_alter_on_the_cluster() {
    let mut alone = secured();
    alone.identity = user("alice");
    let (denied, allowed) = (ErrorCode::ClusterAuthorizationFailed.code(), 0);
    for (granted, expected) in [
        (Operation::Describe, [denied, denied]),
        (Operation::DescribeConfigs, [allowed, denied]),
        (
            Operation::Alter,
            [allowed, ErrorCode::InvalidRequest.code()],
        ),
    ] {
        let acl = alice_may(granted, Pattern::Literal, "kafka-cluster");
        alone.learn_of(
            Acl {
                resource: Resource::Cluster,
                ..acl
            }
            .to_record(false),
        );
        // The broker has not listed this name.
        let request = highwater_core::wire::generated::DiscardFindingsRequest {
            names: vec!["../t-0-damaged".into()],
        };
        let codes = [
            Body::DescribeFindings(Default::default()),
            Body::DiscardFindings(request),
        ]
        .map(|body| match alone.ask(0, body) {
            Reply::Body(Response::DescribeFindings(response)) => response.error_code,
            Reply::Body(Response::DiscardFindings(response)) => response.error_code,
            other => panic!("{other:?}"),
        });
        assert_eq!(codes, expected);
    }
}

#[test]
fn appending_to_a_mirror_needs_alter_on_the_cluster() {
    let mut alone = secured();
    alone.identity = user("alice");
    for (granted, expected) in [
        (Operation::Describe, ErrorCode::ClusterAuthorizationFailed),
        (Operation::Alter, ErrorCode::None),
    ] {
        let acl = alice_may(granted, Pattern::Literal, "kafka-cluster");
        alone.learn_of(
            Acl {
                resource: Resource::Cluster,
                ..acl
            }
            .to_record(false),
        );
        let reply = alone.ask(0, Body::MirrorAppend(Default::default()));
        assert!(
            matches!(reply, Reply::Body(Response::MirrorAppend(response)) if response.error_code == expected.code())
        );
    }
}
