//! SASL and ACLs. The other clients must keep their access, while one machine loses it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use highwater_client::ClientSecurity;
use highwater_core::ErrorCode;
use highwater_core::security::{Acl, Operation, Pattern, Permission, Resource};
use highwater_core::wire::Str;
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::create_acls_request::AclCreation;
use highwater_core::wire::generated::delete_acls_request::DeleteAclsFilter;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::{CreateAclsRequest, DeleteAclsRequest};
use highwater_io_sim::clock;

use super::Signal;
use crate::client::Client;
use crate::library::cluster::ClusterBuilder;
use crate::library::draw;
use crate::plan::{Feature, Features};
use crate::{events, rest};

const LOGIN: &str =
    "org.apache.kafka.common.security.plain.PlainLoginModule required password=secret";

/// The last version of Fetch that has the names of topics.
const FETCH_NAMES: i16 = 12;

/// Matches every value in an ACL filter.
const ANY: i8 = 1;

pub(crate) fn configure(mut builder: ClusterBuilder, features: Features) -> ClusterBuilder {
    if features.has(Feature::Sasl) {
        builder = builder
            .set(
                "listener.security.protocol.map",
                "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            )
            .set("sasl.enabled.mechanisms", "PLAIN")
            .set("sasl.mechanism.controller.protocol", "PLAIN")
            .set(
                "sasl.jaas.config",
                &format!("{LOGIN} username=node user_node=secret user_client=secret;"),
            );
    }
    if features.has(Feature::Acls) {
        builder = builder
            .set(
                "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            )
            .set("super.users", "User:node")
            .set("allow.everyone.if.no.acl.found", "true");
    }
    builder
}

/// Returns the SASL login for `highwater-client`.
pub(crate) fn login() -> ClientSecurity {
    login_as("client")
}

pub(crate) fn login_as(user: &str) -> ClientSecurity {
    let jaas = format!("{LOGIN} username={user};");
    let pairs = [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", "PLAIN"),
        ("sasl.jaas.config", &jaas),
    ];
    ClientSecurity::from_properties(
        &pairs
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into(),
    )
    .expect("the settings are valid")
}

/// Denies its own machine the client's topic for good, and other names for a while. Checks that no broker takes the first denial back,
/// and that all brokers end with the same ACLs.
pub(crate) async fn run(mut client: Client, host: IpAddr, brokers: Vec<String>, drain: Signal) {
    let (topic, host) = (client.topic.name.clone(), host.to_string());
    let everyone = Acl {
        permission: Permission::Allow,
        ..denial(("*", Pattern::Literal), "*")
    };
    while !create(&mut client, everyone.clone()).await {
        client.back_off().await;
    }
    while !create(&mut client, denial((&topic[..3], Pattern::Prefixed), &host)).await {
        client.back_off().await;
    }
    let (mut expected, mut denying) = (BTreeMap::from([(topic.clone(), true)]), BTreeSet::new());
    while !drain.is_told() {
        let broker = draw::pick(&brokers);
        match is_denied(&mut client, &broker, &topic).await {
            Some(true) => {
                events::effect(Feature::Acls);
                denying.insert(broker);
            }
            Some(false) if denying.contains(&broker) => client.world.violate(
                "acl-holds",
                format!("{broker} allows a fetch of {topic} again"),
            ),
            _ => {}
        }
        // Each name is used once, because a request with an unknown outcome may take effect at any time.
        let name = Str::from(format!("{}.{:x}", &topic[..2], draw::below(u64::MAX)));
        if expected.len() < 5
            && draw::percent(20)
            && create(
                &mut client,
                denial((&name, draw::pick(Pattern::ALL)), &host),
            )
            .await
        {
            let stays = draw::percent(50);
            if stays || delete(&mut client, Some(name.clone()), None).await {
                expected.insert(name, stays);
            }
        }
        clock::sleep(draw::ms(1..500)).await;
    }
    let (world, deadline) = (client.world.clone(), clock::mono() + rest::SOON);
    for broker in brokers.iter().filter(|broker| !world.is_away(broker)) {
        for (name, &denied) in &expected {
            while is_denied(&mut client, broker, name).await != Some(denied) {
                if clock::mono() > deadline {
                    return world.violate(
                        "acl-holds",
                        format!("{broker} does not apply the last ACL change of {name}"),
                    );
                }
                world.got_on();
                client.back_off().await;
            }
        }
    }
}

/// The fetch also names an allowed topic, which must not decide for the other.
async fn is_denied(client: &mut Client, broker: &str, topic: &Str) -> Option<bool> {
    let mut topics = [Str::from_static("allowed"), topic.clone()].map(|topic| FetchTopic {
        topic,
        partitions: vec![FetchPartition {
            partition_max_bytes: 1,
            ..Default::default()
        }],
        ..Default::default()
    });
    topics.rotate_left(draw::below(2) as usize);
    let request = FetchRequest {
        topics: topics.into(),
        ..Default::default()
    };
    client.reach(broker).await.ok()?;
    let pending = client.send_as(broker, &request, FETCH_NAMES).await.ok()?;
    let response = client
        .answered(broker, pending.answer(client.limit).await)
        .ok()?;
    let rows = response
        .responses
        .iter()
        .find(|rows| rows.topic == *topic)?;
    Some(rows.partitions.first()?.error_code == ErrorCode::TopicAuthorizationFailed.code())
}

/// Returns the ACL that denies a host everything on some topics.
pub(super) fn denial((name, pattern): (&str, Pattern), host: &str) -> Acl {
    Acl {
        resource: Resource::Topic,
        pattern,
        name: name.into(),
        principal: "User:*".into(),
        host: host.into(),
        operation: Operation::All,
        permission: Permission::Deny,
    }
}

pub(super) async fn create(client: &mut Client, acl: Acl) -> bool {
    let acl = AclCreation {
        resource_type: acl.resource as i8,
        resource_name: acl.name,
        resource_pattern_type: acl.pattern as i8,
        principal: acl.principal,
        host: acl.host,
        operation: acl.operation as i8,
        permission_type: acl.permission as i8,
    };
    let response = client
        .call(&CreateAclsRequest {
            creations: vec![acl],
        })
        .await;
    response.is_ok_and(|response| response.results[0].error_code == 0)
}

pub(super) async fn delete(client: &mut Client, name: Option<Str>, principal: Option<Str>) -> bool {
    let filter = DeleteAclsFilter {
        resource_type_filter: ANY,
        resource_name_filter: name,
        pattern_type_filter: ANY,
        principal_filter: principal,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    let response = client
        .call(&DeleteAclsRequest {
            filters: vec![filter],
        })
        .await;
    response.is_ok_and(|response| response.filter_results[0].error_code == 0)
}
