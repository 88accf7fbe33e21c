//! A broker whose controller is elsewhere: its session, and what it and its clients want decided.

use std::time::Duration;

use highwater_core::api::{Body, Control, Response};
use highwater_core::metadata::Record;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::alter_partition_response::{PartitionData, TopicData};
use highwater_core::wire::generated::create_topics_response::CreatableTopicResult;
use highwater_core::wire::generated::delete_topics_response::DeletableTopicResult;
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, AlterPartitionRequest,
    AlterPartitionResponse, BrokerChangeRecord, BrokerHeartbeatRequest, BrokerHeartbeatResponse,
    BrokerRecord, BrokerRegistrationRequest, BrokerRegistrationResponse, CreateTopicsRequest,
    CreateTopicsResponse, DeleteTopicsRequest, DeleteTopicsResponse, InitProducerIdRequest,
    MetadataRequest, PartitionChangeRecord, PartitionRecord, ProducerIdsRecord, RemoveTopicRecord,
    TopicRecord,
};
use highwater_core::{BrokerId, Event, Lost, MetaEvent, QuorumRole, TimerId};

use super::{Diary, ME, OTHER, follow, write};
use crate::alone::{Alone, create, delete};

const THIRD: BrokerId = BrokerId(3);

fn follows(alone: &mut Alone, controller: BrokerId) {
    let role = QuorumRole::Follows { controller };
    alone.take(Event::Meta(MetaEvent::Role(role)));
}

/// The controller has heard the last heartbeat, and knows so much more than this broker.
fn heard(alone: &mut Alone, more: i64) {
    let answer = BrokerHeartbeatResponse {
        metadata_offset: alone.node.image().index.0 as i64 + more,
        is_fenced: false,
        ..BrokerHeartbeatResponse::default()
    };
    alone.answer::<BrokerHeartbeatRequest>(Response::BrokerHeartbeat(answer));
}

/// The controller has created a topic, or has not.
fn created(alone: &mut Alone, name: &str, error_code: i16) {
    let topic = CreatableTopicResult {
        name: name.into(),
        error_code,
        ..CreatableTopicResult::default()
    };
    let answer = CreateTopicsResponse {
        topics: vec![topic],
        ..CreateTopicsResponse::default()
    };
    alone.answer::<CreateTopicsRequest>(Response::CreateTopics(answer));
}

/// The controller has deleted topic `new`, or has not.
fn deleted(alone: &mut Alone, error_code: i16) {
    let topic = DeletableTopicResult {
        name: Some("new".into()),
        topic_id: Uuid([8; 16]),
        error_code,
        ..DeletableTopicResult::default()
    };
    let answer = DeleteTopicsResponse {
        responses: vec![topic],
        ..DeleteTopicsResponse::default()
    };
    alone.answer::<DeleteTopicsRequest>(Response::DeleteTopics(answer));
}

/// The metadata says that there is a topic, whose partition is here.
fn learn_of_topic(alone: &mut Alone, name: &str, id: u8) {
    let topic_id = Uuid([id; 16]);
    alone.learn_of(Record::Topic(TopicRecord {
        name: name.into(),
        topic_id,
        ..TopicRecord::default()
    }));
    alone.learn_of(Record::Partition(PartitionRecord {
        topic_id,
        replicas: vec![ME.0],
        isr: vec![ME.0],
        leader: ME.0,
        ..PartitionRecord::default()
    }));
}

/// A client asks about a topic that there is not, which is to be made then.
fn want(alone: &mut Alone, name: &str) {
    let topic = MetadataRequestTopic {
        name: Some(name.into()),
        ..MetadataRequestTopic::default()
    };
    let request = MetadataRequest {
        topics: Some(vec![topic]),
        allow_auto_topic_creation: true,
        ..MetadataRequest::default()
    };
    alone.send(9, Body::Metadata(request));
}

fn want_id(alone: &mut Alone) {
    let request = InitProducerIdRequest {
        transactional_id: None,
        ..InitProducerIdRequest::default()
    };
    alone.send(4, Body::InitProducerId(request));
}

#[test]
fn a_member_and_its_session() {
    let mut diary = Diary::begin(ME);
    diary.page("another is the controller", |alone| follows(alone, OTHER));
    diary.page("it has heard this one", |alone| heard(alone, 0));
    diary.page("it is told again", |alone| alone.fire(TimerId::Heartbeat));
    diary.page("it knows more than this one", |alone| heard(alone, 1));
    diary.page("so does this one", |alone| alone.elect("t", ME.0));
    diary.page("half a session passes without an answer", |alone| {
        alone.fire(TimerId::Heartbeat);
        alone.pass(Duration::from_secs(5));
        alone.fire(TimerId::Doubt);
    });
    diary.page("a follower speaks for its leader", |alone| follow(alone, 0));
    diary.page("the session is over", |alone| {
        alone.pass(Duration::from_secs(5));
        alone.fire(TimerId::OwnSession);
    });
    diary.page("who follows is counted anew", |alone| {
        alone.fire(TimerId::Doubt);
    });
    diary.page("nobody follows", |alone| {
        alone.pass(Duration::from_secs(5));
        alone.fire(TimerId::OwnSession);
    });
    diary.page("a client writes", write);
    diary.page("the controller is there again", |alone| heard(alone, 0));
    diary.page("a client writes", write);
    diary.page("the controller has fallen silent", |alone| {
        alone.fire(TimerId::Heartbeat);
        alone.pass(Duration::from_secs(30));
        write(alone);
    });
    diary.page("what it says now comes too late", |alone| heard(alone, 0));
    diary.page("this one is the controller", |alone| {
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 })));
    });
    diary.page("nobody is", |alone| {
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Leaderless)));
    });
    diary.end("session");
}

#[test]
fn a_member_and_what_it_wants_decided() {
    let mut diary = Diary::begin(ME);
    diary.page("another is the controller", |alone| follows(alone, OTHER));
    diary.page("a client wants a topic", |alone| {
        alone.send(7, create("new", 1, 1));
    });
    diary.page("it is made", |alone| created(alone, "new", 0));
    diary.page("this one hears of it", |alone| {
        learn_of_topic(alone, "new", 8);
    });
    diary.page("a client wants what there is", |alone| {
        alone.send(7, create("new", 1, 1));
        created(alone, "new", 36);
    });
    diary.page("who wants what cannot be is told at once", |alone| {
        alone.send(7, create("wide", 1, 9));
        created(alone, "wide", 38);
    });
    diary.page("so is who is refused a deletion", |alone| {
        alone.send(5, delete("new"));
        deleted(alone, 41);
    });
    diary.page("a client wants it gone", |alone| {
        alone.send(5, delete("new"));
    });
    diary.page("it is", |alone| deleted(alone, 0));
    diary.page("this one hears of it", |alone| {
        alone.learn_of(Record::RemoveTopic(RemoveTopicRecord {
            topic_id: Uuid([8; 16]),
            ..RemoveTopicRecord::default()
        }));
    });
    diary.page("a client only tries", |alone| {
        let Body::Control(Control::CreateTopics(mut request)) = create("tried", 1, 1) else {
            panic!("it is one");
        };
        request.validate_only = true;
        alone.send(7, Body::from(request));
        created(alone, "tried", 0);
    });
    diary.page("no answer comes", |alone| {
        alone.send(7, create("new", 1, 1));
        let (peer, call) = alone.take_call::<CreateTopicsRequest>();
        alone.take(Event::Lost(Lost::Call(peer, call)));
    });
    for (why, code) in [
        ("cannot be made", 38),
        ("is made", 0),
        ("is there already", 36),
    ] {
        diary.page(&format!("a topic that is asked about {why}"), |alone| {
            want(alone, "other");
            created(alone, "other", code);
        });
    }
    diary.page("it is heard of", |alone| learn_of_topic(alone, "other", 9));
    diary.page("a client wants a producer id", want_id);
    diary.page("there is none", |alone| {
        let answer = AllocateProducerIdsResponse {
            error_code: 41,
            ..AllocateProducerIdsResponse::default()
        };
        alone.answer::<AllocateProducerIdsRequest>(Response::AllocateProducerIds(answer));
    });
    diary.page("it asks again, and no answer comes", |alone| {
        want_id(alone);
        let (peer, call) = alone.take_call::<AllocateProducerIdsRequest>();
        alone.take(Event::Lost(Lost::Call(peer, call)));
    });
    diary.page("it asks again, and there are some", |alone| {
        want_id(alone);
        alone.learn_of(Record::ProducerIds(ProducerIdsRecord {
            broker_id: ME.0,
            count: 1000,
            ..ProducerIdsRecord::default()
        }));
    });
    diary.page("a follower is late", |alone| {
        write(alone);
        alone.fire(TimerId::Lag(OTHER));
        alone.fire(TimerId::Lag(OTHER));
        alone.fire(TimerId::InSync);
    });
    diary.page("it may not be let go", |alone| {
        let row = PartitionData {
            error_code: 95,
            ..PartitionData::default()
        };
        let topic = TopicData {
            topic_id: alone.node.image().topics["both"].id,
            partitions: vec![row],
            ..TopicData::default()
        };
        let answer = AlterPartitionResponse {
            topics: vec![topic],
            ..AlterPartitionResponse::default()
        };
        alone.answer::<AlterPartitionRequest>(Response::AlterPartition(answer));
    });
    diary.page("it is still late", |alone| {
        alone.fire(TimerId::Lag(OTHER));
        alone.fire(TimerId::InSync);
    });
    diary.page("another controller is to be asked", |alone| {
        alone.send(7, create("new", 1, 1));
        follows(alone, THIRD);
    });
    diary.page("that one is fenced", |alone| {
        let broker_epoch = alone.node.image().broker_epoch(OTHER);
        alone.learn_of(Record::BrokerChange(BrokerChangeRecord {
            broker_id: OTHER.0,
            broker_epoch: broker_epoch.expect("it is registered"),
            fenced: true,
            ..BrokerChangeRecord::default()
        }));
        follows(alone, OTHER);
        alone.send(9, Body::Metadata(MetadataRequest::default()));
    });
    diary.page("nobody decides", |alone| {
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Leaderless)));
        alone.send(7, create("new", 1, 1));
        want(alone, "new");
    });
    diary.page("it was away, and hears of all at once", |alone| {
        let gone = RemoveTopicRecord {
            topic_id: alone.node.image().topics["t"].id,
            ..RemoveTopicRecord::default()
        };
        let other = BrokerRecord {
            broker_id: OTHER.0,
            incarnation: Uuid([8; 16]),
            ..BrokerRecord::default()
        };
        alone.come_back(vec![Record::RemoveTopic(gone), Record::Broker(other)]);
    });
    diary.end("member");
}

#[test]
fn a_member_comes_and_goes() {
    let mut diary = Diary::begin(ME);
    diary.page("another is the controller", |alone| follows(alone, OTHER));
    diary.page("it is to stop", |alone| alone.take(Event::Stop));
    diary.page("a client writes", write);
    diary.page("it asks again whether it may", |alone| {
        heard(alone, 0);
        alone.fire(TimerId::Heartbeat);
    });
    diary.page("another leads", |alone| alone.elect("both", OTHER.0));
    diary.page("nobody counts on it any more", |alone| {
        let topic = alone.node.image().topics["both"].clone();
        for partition in 0..topic.partitions.len() as i32 {
            alone.learn_of(Record::PartitionChange(PartitionChangeRecord {
                topic_id: topic.id,
                partition,
                isr: Some(vec![OTHER.0]),
                new_leader: true,
                leader: OTHER.0,
                ..PartitionChangeRecord::default()
            }));
        }
    });
    diary.page("it begins anew", |alone| {
        let controller = OTHER;
        *alone = alone.restart_as(QuorumRole::Follows { controller });
        alone.makeshift = true;
        alone.diary = Some(Vec::new());
        alone.fire(TimerId::Heartbeat);
    });
    for (why, error_code) in [
        ("whoever it asks is not the controller", 41),
        ("the controller does not know yet who is alive", 8),
        ("it may not register", 101),
        ("it still may not", 101),
    ] {
        diary.page(why, |alone| {
            let answer = BrokerRegistrationResponse {
                error_code,
                ..BrokerRegistrationResponse::default()
            };
            alone.answer::<BrokerRegistrationRequest>(Response::BrokerRegistration(answer));
            alone.fire(TimerId::Heartbeat);
        });
    }
    diary.page("the answer is lost", |alone| {
        let (peer, call) = alone.take_call::<BrokerRegistrationRequest>();
        alone.take(Event::Lost(Lost::Call(peer, call)));
    });
    diary.page("it is registered all the same", |alone| {
        alone.learn_of(Record::Broker(BrokerRecord {
            broker_id: ME.0,
            incarnation: Uuid([3; 16]),
            ..BrokerRecord::default()
        }));
    });
    diary.end("stop");
}
