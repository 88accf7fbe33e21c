//! What the controller decides counts once it is committed, and may be refused.

use highwater_core::metadata::Command;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::{
    AlterPartitionResponse, FetchRequest, InitProducerIdRequest, MetadataRequest, ProducerIdsRecord,
};
use highwater_core::{MetaEvent, Outcome, ProposalId, QuorumRole};

use super::*;
use crate::waits::{change, follow};

#[test]
fn a_fence_that_is_refused_is_proposed_again() {
    let (mut alone, ..) = controller();
    alone.refuse = 2;
    for fenced in [false, false, true] {
        alone.fire(TimerId::BrokerSession(OTHER));
        assert_eq!(alone.node.image().brokers[&OTHER].fenced, fenced);
    }
    assert_eq!(armed(&alone), []);
}

#[test]
fn what_is_decided_on_a_refused_command_is_void() {
    let (mut alone, ..) = controller();
    // Two decisions in one breath: the first is refused, and the second was made on what it would have changed.
    let topic = |name: &str| CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let create = |name: &str| {
        Body::from(CreateTopicsRequest {
            topics: vec![topic(name)],
            timeout_ms: 1000,
            ..CreateTopicsRequest::default()
        })
    };
    let (first, second) = (
        alone.propose(7, create("first")),
        alone.propose(7, create("second")),
    );
    let index = alone.node.image().index;
    assert_eq!(
        (first.base, second.base.map(|base| base.0)),
        (Some(index), Some(index.0 + 1))
    );
    alone.take(Event::Meta(MetaEvent::Proposed(first.id, Outcome::Refused)));
    assert_eq!(alone.replies.len(), 1, "who asked first is told");
    // What comes behind the second is decided on what that would make of the image.
    let third = alone.propose(7, create("second"));
    assert_eq!(third.base.map(|base| base.0), Some(index.0 + 1));
    assert!(
        third.records.len() > 1,
        "it is void, and so nothing is there"
    );
    alone.learn(second);
    assert!(!alone.node.image().topics.contains_key("second"));
    assert_eq!(alone.replies.len(), 2, "and so is who asked next");
    for (_, reply) in &alone.replies {
        let Reply::Body(Response::CreateTopics(answer)) = reply else {
            panic!("an answer of the same kind");
        };
        let refused = ErrorCode::NotController.code();
        assert_eq!(answer.topics[0].error_code, refused);
    }
    alone.learn(third);
    assert!(alone.node.image().topics.contains_key("second"));
    // What is decided from now on counts.
    alone.create_topic("third", 1, 1);
    assert!(alone.node.image().topics.contains_key("third"));
}

#[test]
fn a_command_that_comes_again_changes_nothing() {
    let mut alone = Alone::new();
    let ids = Record::ProducerIds(ProducerIdsRecord {
        broker_id: OTHER.0,
        count: 10,
        ..ProducerIdsRecord::default()
    });
    let command = Command {
        base: None,
        id: ProposalId {
            broker: OTHER,
            boot: 1,
            seq: 1,
        },
        term: 1,
        records: vec![ids],
    };
    let next = alone.node.image().next_producer_id + 10;
    for _ in 0..2 {
        alone.learn(command.clone());
        assert_eq!(alone.node.image().next_producer_id, next);
    }
}

#[test]
fn the_controllers_own_broker_asks_again_when_its_wish_is_refused() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    // The other is out of sync, and catches up: it fetches from the log's end.
    shrink(&mut alone, number, ME);
    let image = image(&alone, number);
    let fetch = |alone: &mut Alone| {
        let partition = FetchPartition {
            partition: number,
            current_leader_epoch: image.leader_epoch,
            flushed_end: 0,
            ..FetchPartition::default()
        };
        let epoch = alone.node.image().broker_epoch(OTHER).expect("registered");
        let request = FetchRequest {
            replica_state: ReplicaState {
                replica_id: OTHER.0,
                replica_epoch: epoch,
                ..ReplicaState::default()
            },
            topics: vec![FetchTopic {
                topic_id: alone.node.image().topics["both"].id,
                partitions: vec![partition],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        alone.ask_as_broker(17, Body::Fetch(request));
    };
    alone.refuse = 1;
    fetch(&mut alone);
    alone.fire(TimerId::InSync);
    assert_eq!(
        alone.node.image().topics["both"].partitions[number as usize].isr,
        [ME]
    );
    // Its wish stands: it asks again by itself.
    alone.fire(TimerId::InSync);
    let isr = &alone.node.image().topics["both"].partitions[number as usize].isr;
    assert_eq!(isr, &[ME, OTHER], "log {log:?}");
}

/// It may be another because that one is dead.
#[test]
fn who_was_the_controller_has_two_heartbeats_left() {
    let (mut alone, _, heartbeat) = controller();
    let controller = OTHER;
    for role in [
        QuorumRole::Follows { controller },
        QuorumRole::Active { term: 2 },
    ] {
        alone.take(Event::Meta(MetaEvent::Role(role)));
    }
    assert_eq!(due(&alone), after(heartbeat * 2));
}

#[test]
fn who_is_not_the_controller_tells_other_brokers_so() {
    let (mut alone, ..) = controller();
    let controller = BrokerId(3);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
        controller,
    })));
    let code = alone.register_as(OTHER, |_| {});
    assert_eq!(code, ErrorCode::NotController.code());
}

#[test]
fn a_controller_that_went_silent_keeps_nobody_waiting() {
    let (mut alone, ..) = controller();
    let producer = Body::InitProducerId(InitProducerIdRequest {
        transactional_id: None,
        ..InitProducerIdRequest::default()
    });
    // Another controller is active, is asked for producer ids, and says nothing.
    let follows = QuorumRole::Follows { controller: OTHER };
    alone.take(Event::Meta(MetaEvent::Role(follows)));
    let before = alone.calls;
    let waiting = alone.send(4, producer.clone());
    assert_eq!(alone.calls, before + 1);
    alone.take(Event::Meta(MetaEvent::Role(follows)));
    assert!(alone.replies.is_empty(), "the same one may yet answer");
    // A third one takes over: who waits is answered, and whoever comes next is asked for at once.
    let controller = BrokerId(3);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
        controller,
    })));
    let answered = alone.replies.iter().any(|(id, _)| *id == waiting);
    assert!(answered, "{:?}", alone.replies);
    let before = alone.calls;
    alone.send(4, producer);
    assert_eq!(alone.calls, before + 1);
}

#[test]
fn nobody_creates_a_topic_with_the_name_of_the_metadata_log() {
    let (mut alone, ..) = controller();
    let name = "__cluster_metadata";
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let create = Body::from(CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 1000,
        ..CreateTopicsRequest::default()
    });
    let Reply::Body(Response::CreateTopics(answer)) = alone.ask(7, create) else {
        panic!("an answer of the same kind");
    };
    assert_eq!(
        answer.topics[0].error_code,
        ErrorCode::InvalidRequest.code()
    );
    let asked = MetadataRequestTopic {
        name: Some(name.into()),
        ..MetadataRequestTopic::default()
    };
    let metadata = Body::Metadata(MetadataRequest {
        topics: Some(vec![asked]),
        allow_auto_topic_creation: true,
        ..MetadataRequest::default()
    });
    let Reply::Body(Response::Metadata(answer)) = alone.ask(9, metadata) else {
        panic!("an answer of the same kind");
    };
    let code = answer.topics[0].error_code;
    assert_eq!(code, ErrorCode::UnknownTopicOrPartition.code());
    assert!(!alone.node.image().topics.contains_key(name));
}

#[test]
fn nobody_is_told_of_a_topic_that_is_not_committed() {
    let (mut alone, ..) = controller();
    let create = || {
        let topic = CreatableTopic {
            name: "twice".into(),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        Body::from(CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 1000,
            ..CreateTopicsRequest::default()
        })
    };
    for committed in [false, true] {
        let first = alone.propose(7, create());
        let second = alone.send(7, create());
        assert!(alone.replies.is_empty(), "it may not come to be");
        if committed {
            alone.learn(first);
        } else {
            alone.take(Event::Meta(MetaEvent::Proposed(first.id, Outcome::Refused)));
        }
        let at = alone.replies.iter().position(|(id, _)| *id == second);
        let (_, Reply::Body(Response::CreateTopics(answer))) =
            alone.replies.remove(at.expect("an answer"))
        else {
            panic!("an answer of the same kind");
        };
        let expected = if committed {
            ErrorCode::TopicAlreadyExists
        } else {
            ErrorCode::NotController
        };
        assert_eq!(answer.topics[0].error_code, expected.code());
        alone.replies.clear();
    }
}

/// Two disks of three hang for some seconds, and nothing is committed: brokers would be taken for dead if their heartbeats waited for that.
#[test]
fn who_is_alive_need_not_wait_for_what_is_decided() {
    let (mut alone, ..) = controller();
    alone.propose(7, crate::alone::create("new", 1, 1));
    let request = alone.heartbeat_of(OTHER, |_| {});
    alone.send_as_broker(2, request);
    assert_eq!(alone.replies.len(), 1, "it is answered");
}

/// The controller's own broker wants to stop.
#[test]
fn a_controller_that_stops_hands_over_though_its_first_proposal_is_refused() {
    let (mut alone, _, heartbeat) = controller();
    let (_, number) = led_here(&mut alone);
    alone.refuse = 1;
    alone.take(Event::Stop);
    for _ in 0..20 {
        alone.pass(heartbeat);
        alone.expire();
    }
    assert_eq!(
        image(&alone, number).leader,
        Some(OTHER),
        "after 20 heartbeats"
    );
}

#[test]
fn what_is_wished_while_the_controller_is_asked_is_asked_for_next() {
    let (mut alone, ..) = controller();
    alone.create_topic("both", 2, 2);
    let follows = QuorumRole::Follows { controller: OTHER };
    alone.take(Event::Meta(MetaEvent::Role(follows)));
    for number in 0..2 {
        change(&mut alone, number, &[ME], Some(ME));
        follow(&mut alone, number, 0, 0);
        alone.expire();
    }
    let granted = Response::AlterPartition(AlterPartitionResponse::default());
    alone.answer::<AlterPartitionRequest>(granted);
    alone.expire();
    alone.take_call::<AlterPartitionRequest>();
}

#[test]
fn who_has_less_than_no_time_does_not_wait_for_the_controller() {
    let (mut alone, ..) = controller();
    let follows = QuorumRole::Follows { controller: OTHER };
    alone.take(Event::Meta(MetaEvent::Role(follows)));
    let request = CreateTopicsRequest {
        timeout_ms: i32::MIN,
        ..CreateTopicsRequest::default()
    };
    alone.send(7, Body::from(request));
    alone.pass(Duration::from_millis(1));
    alone.expire();
    assert_eq!(alone.replies.len(), 1);
}
