//! The defaults of level 6: the minimum ISR, and `acks=1`.

use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::{Image, METADATA_VERSION, Record};
use highwater_core::records::build::NewRecord;
use highwater_core::wire::generated::update_features_request::{FeatureUpdateKey, GrowingTopic};
use highwater_core::wire::generated::{
    PartitionChangeRecord, ReassignmentRecord, UpdateFeaturesRequest,
};
use highwater_core::{BrokerId, ErrorCode};

use crate::alone::{Alone, produce_of};

/// Returns broker 1 of three that set nothing, with the topic `three` on all of them. Broker 3 registers with `min_isr_of_3`.
fn cluster(level: i16, min_isr_of_3: i32) -> Alone {
    let mut alone = Alone::with(|config| {
        (config.initial_metadata_version, config.replication_factor) = (level, 3);
        (config.inherits_min_isr, config.acks_one_waits_for_isr) = (true, true);
    });
    for (id, min_isr) in [(2, 0), (3, min_isr_of_3)] {
        alone.register_as(BrokerId(id), |request| {
            request.min_insync_replicas = min_isr
        });
    }
    alone.create_topic("three", 1, -1);
    set_isr(&mut alone, &[1, 2, 3]);
    alone
}

fn set_isr(alone: &mut Alone, isr: &[i32]) {
    alone.learn_of(Record::PartitionChange(PartitionChangeRecord {
        topic_id: alone.node.image().topics["three"].id,
        isr: Some(isr.to_vec()),
        new_leader: true,
        leader: 1,
        ..PartitionChangeRecord::default()
    }));
}

fn set_replicas(alone: &mut Alone, target: &[i32]) {
    alone.learn_of(Record::Reassignment(ReassignmentRecord {
        topic_id: alone.node.image().topics["three"].id,
        partition: 0,
        target: target.to_vec(),
        done: true,
    }));
}

/// Returns the minimum that the leader uses, and checks that a snapshot would give the same.
fn min_isr(alone: &Alone) -> usize {
    let image: &Image = alone.node.image();
    assert_eq!(&Image::decode(image.encode().unwrap()).unwrap(), image);
    let partition = alone.node.partitions().find(|it| &*it.topic == "three");
    partition.expect("it is here").settings.min_insync_replicas
}

fn eligible(alone: &Alone) -> usize {
    let image = alone.node.image();
    image.eligible_leaders(image.topics["three"].id, 0).len()
}

fn produce_with_acks_1(alone: &mut Alone) -> i16 {
    let produce = produce_of(NewRecord::default(), 1, 1000, &[("three", 0)]);
    match alone.ask(9, produce) {
        Reply::Body(Response::Produce(it)) => it.responses[0].partition_responses[0].error_code,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_leader_that_is_alone_rejects_acks_1_from_level_6_on() {
    for (level, min, code) in [
        (5, 1, ErrorCode::None),
        (6, 2, ErrorCode::NotEnoughReplicas),
    ] {
        let mut alone = cluster(level, 0);
        set_isr(&mut alone, &[1]);
        assert_eq!(min_isr(&alone), min);
        assert_eq!(eligible(&alone), 2 * (min - 1));
        assert_eq!(produce_with_acks_1(&mut alone), code.code());
    }
}

#[test]
fn no_replica_is_eligible_if_a_broker_sets_a_minimum_of_1() {
    let mut alone = cluster(6, 1);
    set_isr(&mut alone, &[1]);
    assert_eq!((min_isr(&alone), eligible(&alone)), (2, 0));
}

#[test]
fn the_minimum_is_1_with_two_replicas_and_until_three_are_in_sync() {
    let mut alone = cluster(6, 0);
    set_isr(&mut alone, &[1]);
    set_replicas(&mut alone, &[1, 2]);
    assert_eq!((min_isr(&alone), eligible(&alone)), (1, 0));
    set_replicas(&mut alone, &[1, 2, 3]);
    set_isr(&mut alone, &[1, 3]);
    assert_eq!(min_isr(&alone), 1);
    set_isr(&mut alone, &[1, 2, 3]);
    set_isr(&mut alone, &[1, 3]);
    assert_eq!(min_isr(&alone), 2);
}

#[test]
fn the_raise_to_level_6_records_the_brokers_defaults_and_the_topics_that_grow() {
    let mut alone = cluster(5, 0);
    let old = alone.node.image().topics["t"].id;
    assert_eq!(alone.node.image().wanted_replicas(old), None);
    for id in [2, 3] {
        let heartbeat = alone.heartbeat_of(BrokerId(id), |request| {
            (request.max_metadata_version, request.is_min_isr_unset) = (6, true);
        });
        alone.ask_as_broker(2, heartbeat);
    }
    let request = UpdateFeaturesRequest {
        feature_updates: vec![FeatureUpdateKey {
            feature: METADATA_VERSION.into(),
            max_version_level: 6,
            ..FeatureUpdateKey::default()
        }],
        growing_topics: vec![GrowingTopic {
            topic_id: old,
            replicas: 3,
        }],
        ..UpdateFeaturesRequest::default()
    };
    alone.ask(1, Body::from(request));
    assert_eq!(alone.node.image().wanted_replicas(old), Some(3));
    assert_eq!(min_isr(&alone), 2);
    set_isr(&mut alone, &[1]);
    assert_eq!(eligible(&alone), 2);
}
