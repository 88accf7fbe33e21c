use highwater_core::wire::Uuid;
use highwater_core::wire::generated::alter_partition_request::{
    BrokerState, PartitionData as Wish, TopicData as Wishes,
};
use highwater_core::wire::generated::describe_quorum_request::{PartitionData, TopicData};
use highwater_core::wire::generated::update_features_request::FeatureUpdateKey;
use highwater_core::wire::generated::{
    AllocateProducerIdsRequest, AlterPartitionRequest, ApiVersionsRequest, BrokerHeartbeatRequest,
    DescribeClusterRequest, DescribeQuorumRequest, MetadataRequest, UnregisterBrokerRequest,
    UpdateFeaturesRequest,
};
use highwater_core::{BrokerId, Event, MetaEvent, QuorumMember, TimerId};

use super::Asked;
use crate::alone::Alone;

const OTHER: BrokerId = BrokerId(2);

#[test]
fn the_cluster_is_asked_about() {
    let mut alone = Alone::new();
    let member = |id, is_voter| QuorumMember {
        id: BrokerId(id),
        directory: Uuid([id as u8; 16]),
        address: format!("node-{id}:9093"),
        is_controller: true,
        is_voter,
        is_pending_voter: false,
    };
    alone.take(Event::Meta(MetaEvent::Members(
        [member(1, true), member(2, true), member(3, false)].into(),
    )));
    alone.register(OTHER);
    let mut asked = Asked::new(alone);
    for (version, name) in [(4, "a-client"), (3, "-")] {
        let request = ApiVersionsRequest {
            client_software_name: name.into(),
            client_software_version: "1".into(),
            ..ApiVersionsRequest::default()
        };
        asked.ask("what it can do", version, request);
    }
    for (why, endpoint_type) in [("brokers", 1), ("controllers", 2), ("neither", 3)] {
        let request = of!(DescribeClusterRequest {
            endpoint_type: endpoint_type,
            include_fenced_brokers: true
        });
        asked.ask(why, 2, request);
    }
    for (topic, partition_index) in [
        ("__cluster_metadata", 0),
        ("__cluster_metadata", 1),
        ("t", 0),
    ] {
        let topic = TopicData {
            topic_name: topic.into(),
            partitions: vec![PartitionData { partition_index }],
        };
        asked.ask(
            "the quorum of a topic",
            2,
            of!(DescribeQuorumRequest {
                topics: vec![topic]
            }),
        );
    }
    for (why, feature, level, upgrade_type, validate_only) in [
        ("a feature that there is not", "no.such", 1, 1, false),
        ("the same, at a level of Kafka's", "no.such", 30, 1, false),
        (
            "the level of what was written",
            "highwater.metadata.version",
            4,
            1,
            false,
        ),
        (
            "a level that there is not",
            "transaction.version",
            99,
            1,
            false,
        ),
        (
            "the latest level, if it were",
            "transaction.version",
            2,
            1,
            true,
        ),
        ("it was not", "transaction.version", 2, 3, false),
        ("the latest level", "transaction.version", 2, 1, false),
        (
            "a level below, by mistake",
            "transaction.version",
            1,
            1,
            false,
        ),
        (
            "a level below, if it were",
            "transaction.version",
            1,
            2,
            true,
        ),
        ("a level below", "transaction.version", 1, 2, false),
        ("the same level", "transaction.version", 1, 1, false),
        (
            "a level above that is called below",
            "transaction.version",
            2,
            3,
            false,
        ),
        ("a level above", "transaction.version", 2, 1, false),
        ("a level below, again", "transaction.version", 1, 2, false),
        ("a change of no kind", "transaction.version", 2, 9, false),
        ("none of it", "transaction.version", 0, 2, false),
    ] {
        let update = FeatureUpdateKey {
            feature: feature.into(),
            max_version_level: level,
            upgrade_type,
            ..FeatureUpdateKey::default()
        };
        for version in [2, 1] {
            let request = of!(UpdateFeaturesRequest {
                timeout_ms: 1000,
                feature_updates: vec![update.clone()],
                validate_only: validate_only
            });
            asked.ask(why, version, request);
        }
        let used = asked.alone.node.image().features.clone();
        asked.note("what is used then", &used);
    }
    for (why, level) in [
        ("as much of Kafka", 30),
        ("more of Kafka than there is", 99),
    ] {
        let update = FeatureUpdateKey {
            feature: "metadata.version".into(),
            max_version_level: level,
            upgrade_type: 1,
            ..FeatureUpdateKey::default()
        };
        asked.ask(
            why,
            1,
            of!(UpdateFeaturesRequest {
                feature_updates: vec![update]
            }),
        );
    }
    let update = |name: &str, level| FeatureUpdateKey {
        feature: name.into(),
        max_version_level: level,
        upgrade_type: 1,
        ..FeatureUpdateKey::default()
    };
    let both = vec![update("no.such", 1), update("transaction.version", 1)];
    asked.ask(
        "one that can be changed, and one that cannot",
        1,
        of!(UpdateFeaturesRequest {
            feature_updates: both
        }),
    );
    let used = asked.alone.node.image().features.clone();
    asked.note("what is used then", &used);
    for (name, version) in [
        ("a.b-c", "1.0-x"),
        (".a", "1"),
        ("a-", "1"),
        ("a_b", "1"),
        ("a", ""),
    ] {
        let request = ApiVersionsRequest {
            client_software_name: name.into(),
            client_software_version: version.into(),
            ..ApiVersionsRequest::default()
        };
        asked.ask("what a client calls itself", 3, request);
    }
    asked.ask(
        "a client that does not say",
        2,
        ApiVersionsRequest::default(),
    );
    let said = highwater_core::api::api_versions::unsupported();
    asked.note("to who asks in a version to come", &said);
    let gone = |asked: &mut Asked, why, broker_id| {
        asked.ask(
            why,
            0,
            of!(UnregisterBrokerRequest {
                broker_id: broker_id
            }),
        );
    };
    gone(&mut asked, "nobody is let go", 7);
    gone(&mut asked, "it is alive", OTHER.0);
    asked.alone.create_topic("both", 2, 2);
    asked.alone.create_topic("either", 2, 1);
    asked.alone.fire(TimerId::BrokerSession(OTHER));
    asked.ask("who leads now", 12, of!(MetadataRequest { topics: None }));
    for version in 0..=2 {
        for fenced in [false, version == 2] {
            let request = of!(DescribeClusterRequest {
                include_cluster_authorized_operations: fenced,
                include_fenced_brokers: fenced
            });
            asked.ask("one is not heard of", version, request);
        }
    }
    gone(&mut asked, "it is let go", OTHER.0);
    asked.ask(
        "who is left",
        2,
        of!(DescribeClusterRequest {
            include_fenced_brokers: true
        }),
    );
    asked.ask(
        "whom nobody waits for",
        12,
        of!(MetadataRequest { topics: None }),
    );
    for (why, level, allowed) in [
        ("a client of old raises a level", 2, false),
        ("it lowers it by mistake", 1, false),
        ("it means to", 1, true),
    ] {
        let mut update = update("transaction.version", level);
        update.allow_downgrade = allowed;
        let request = of!(UpdateFeaturesRequest {
            feature_updates: vec![update]
        });
        asked.ask(why, 0, request);
    }
    asked.compare("cluster");
}

#[test]
fn other_brokers_are_answered() {
    let mut alone = Alone::new();
    alone.register(OTHER);
    alone.create_topic("both", 2, 2);
    let epoch = alone.node.image().broker_epoch(OTHER).expect("registered");
    let topic = &alone.node.image().topics["both"];
    let led = topic
        .partitions
        .iter()
        .position(|one| one.leader == Some(OTHER));
    let led = led.expect("it leads one of two");
    let (topic_id, now) = (topic.id, topic.partitions[led].clone());
    let mut asked = Asked::new(alone);
    for (why, broker_id, broker_epoch) in [
        ("it is there", OTHER.0, epoch),
        ("an earlier run of it", OTHER.0, epoch - 1),
        ("nobody knows it", 7, 0),
    ] {
        asked.ask_as_broker(
            why,
            2,
            of!(BrokerHeartbeatRequest {
                broker_id: broker_id,
                broker_epoch: broker_epoch
            }),
        );
        let request = AllocateProducerIdsRequest {
            broker_id,
            broker_epoch,
        };
        asked.ask_as_broker(why, 0, request.clone());
        asked.ask_as_broker("and more", 0, request);
    }
    for (why, epoch, leader_epoch, partition_epoch, isr) in [
        (
            "an earlier run of the leader",
            epoch - 1,
            now.leader_epoch,
            now.partition_epoch,
            [2, 1],
        ),
        (
            "an epoch that is over",
            epoch,
            now.leader_epoch - 1,
            now.partition_epoch,
            [2, 1],
        ),
        (
            "an epoch to come",
            epoch,
            now.leader_epoch + 1,
            now.partition_epoch,
            [2, 1],
        ),
        (
            "a set that has changed",
            epoch,
            now.leader_epoch,
            now.partition_epoch - 1,
            [2, 1],
        ),
        (
            "somebody who has no replica",
            epoch,
            now.leader_epoch,
            now.partition_epoch,
            [2, 7],
        ),
        (
            "somebody twice",
            epoch,
            now.leader_epoch,
            now.partition_epoch,
            [2, 2],
        ),
        (
            "an earlier run of somebody",
            epoch,
            now.leader_epoch,
            now.partition_epoch,
            [2, -1],
        ),
        (
            "as it is",
            epoch,
            now.leader_epoch,
            now.partition_epoch,
            [2, 1],
        ),
    ] {
        // One below 0 stands for a run before this one.
        let member = |broker_id: i32| {
            let broker_epoch = if broker_id < 0 { 99 } else { -1 };
            BrokerState {
                broker_id: broker_id.abs(),
                broker_epoch,
            }
        };
        let wish = |partition_index| Wish {
            partition_index,
            leader_epoch,
            partition_epoch,
            new_isr_with_epochs: isr.map(member).into(),
            ..Wish::default()
        };
        let topics = vec![Wishes {
            topic_id,
            partitions: vec![wish(led as i32), wish(7)],
        }];
        let request = of!(AlterPartitionRequest {
            broker_id: OTHER.0,
            broker_epoch: epoch,
            topics: topics
        });
        asked.ask_as_broker(why, 3, request);
    }
    for (why, incarnation, directory) in [
        ("another that has its id", 8, 9),
        ("the same, once more", 7, 7),
    ] {
        let code = asked.alone.register_as(OTHER, |request| {
            request.incarnation_id = Uuid([incarnation; 16]);
            request.log_dirs = vec![Uuid([directory; 16])];
        });
        asked.note(why, &code);
    }
    for why in ["it wants to stop", "it may stop", "it has stopped"] {
        let request = of!(BrokerHeartbeatRequest {
            broker_id: OTHER.0,
            broker_epoch: epoch,
            want_shut_down: true
        });
        asked.ask_as_broker(why, 2, request);
    }
    asked.compare("brokers");
}
