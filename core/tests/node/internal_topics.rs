//! What is asked of coordinators before there are any, and names that may not be.

use highwater_core::api::{Body, Control, Reply, Request, Response};
use highwater_core::records::build::NewRecord;
use highwater_core::wire::Str;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::{
    CreateTopicsRequest, FindCoordinatorRequest, FindCoordinatorResponse, MetadataRequest,
};
use highwater_core::{
    BrokerId, Effect, ErrorCode, Event, MetaEvent, Notice, QuorumMember, QuorumRole,
};

use crate::alone::{Alone, produce_of};

const OFFSETS: &str = "__consumer_offsets";

fn find(alone: &mut Alone, key_type: i8) -> FindCoordinatorResponse {
    let find = FindCoordinatorRequest {
        key: "g".into(),
        key_type,
        ..FindCoordinatorRequest::default()
    };
    match alone.ask(1, Body::FindCoordinator(find)) {
        Reply::Body(Response::FindCoordinator(found)) => found,
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

#[test]
fn the_offsets_topic_is_the_same_whoever_asks_for_it_first() {
    let mut alone = Alone::with(|config| config.offsets_partitions = 7);
    let topic = MetadataRequestTopic {
        name: Some(OFFSETS.into()),
        ..MetadataRequestTopic::default()
    };
    let request = MetadataRequest {
        topics: Some(vec![topic]),
        ..MetadataRequest::default()
    };
    alone.ask(9, Body::Metadata(request));
    let topic = &alone.node.image().topics[OFFSETS];
    assert_eq!(topic.partitions.len(), 7);
    assert_eq!(topic.configs["cleanup.policy"], Str::from("compact"));
    assert_eq!(topic.configs["compression.type"], Str::from("producer"));
}

#[test]
fn the_offsets_topic_waits_for_as_many_brokers_as_it_is_to_have_replicas() {
    let mut alone = Alone::with(|config| config.offsets_replication_factor = 2);
    let code = find(&mut alone, 0).error_code;
    assert_eq!(code, ErrorCode::CoordinatorNotAvailable.code());
    assert!(!alone.node.image().topics.contains_key(OFFSETS));
    let notices = std::mem::take(&mut alone.notices);
    assert!(matches!(
        notices[..],
        [Notice::InternalTopicWaits {
            replication_factor: 2,
            brokers: 1,
            ..
        }]
    ));
    alone.register(BrokerId(2));
    // The other broker's log is its own affair; that of this one opens at once.
    assert_eq!(find(&mut alone, 0).error_code, 0);
    let topic = &alone.node.image().topics[OFFSETS];
    assert!(
        topic
            .partitions
            .iter()
            .all(|partition| partition.replicas.len() == 2)
    );
}

#[test]
fn transactions_have_a_topic_of_their_own() {
    let mut alone = Alone::with(|config| config.transactions_partitions = 3);
    let found = find(&mut alone, 1);
    assert_eq!((found.error_code, found.node_id, found.port), (0, 1, 9092));
    let topic = &alone.node.image().topics["__transaction_state"];
    assert_eq!(topic.partitions.len(), 3);
    // No client writes to it.
    let forged = produce_of(NewRecord::default(), 1, 1000, &[("__transaction_state", 0)]);
    let Reply::Body(Response::Produce(answer)) = alone.ask(9, forged) else {
        panic!("an answer of the same kind");
    };
    let code = answer.responses[0].partition_responses[0].error_code;
    assert_eq!(code, ErrorCode::InvalidTopic.code());
}

#[test]
fn names_that_metrics_cannot_tell_apart_are_one() {
    let mut alone = Alone::new();
    let mut create = |name: &str| {
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 1000,
            ..CreateTopicsRequest::default()
        };
        match alone.ask(7, Body::from(request)) {
            Reply::Body(Response::CreateTopics(response)) => response.topics[0].error_code,
            other => panic!("an answer of the same kind, not {other:?}"),
        }
    };
    let refused = ErrorCode::InvalidTopic.code();
    assert_eq!(create("a.b_c"), 0);
    for name in ["a.b.c", "a_b_c", "a_b.c"] {
        assert_eq!(create(name), refused, "{name}");
    }
    assert_eq!(create("a.b-c"), 0);
    let exists = ErrorCode::TopicAlreadyExists.code();
    assert_eq!(create("a.b_c"), exists);
}

#[test]
fn a_coordinator_that_lacks_the_listener_of_who_asks_is_not_available() {
    let mut alone = Alone::new();
    alone.register_as(BrokerId(2), |request| {
        request.listeners[0].name = "OUTSIDE".into()
    });
    alone.create_topic(OFFSETS, 1, 2);
    alone.elect(OFFSETS, 2);
    let code = find(&mut alone, 0).error_code;
    assert_eq!(code, ErrorCode::CoordinatorNotAvailable.code());
}

#[test]
fn the_controller_is_asked_once_for_a_topic_that_many_need() {
    let (mut alone, controller) = (Alone::new(), BrokerId(2));
    alone.register(controller);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
        controller,
    })));
    let before = alone.calls;
    for _ in 0..3 {
        alone.send(1, Body::FindCoordinator(FindCoordinatorRequest::default()));
    }
    assert_eq!(alone.calls, before + 1);
}

/// The only voter, which has lowered the factor to 1, and further brokers that are observers.
fn sole_voter(factor: Option<&str>, brokers: i32) -> Alone {
    let mut alone = Alone::with(|config| {
        config.wanted_transactions_min_isr = 2;
        config.wanted_transactions_factor = 3;
        config.sets_transactions_factor = factor.is_some();
    });
    (2..=brokers).for_each(|id| alone.register(BrokerId(id)));
    let member = |id| QuorumMember {
        id: BrokerId(id),
        directory: Default::default(),
        address: String::new(),
        is_controller: id == 1,
        is_voter: id == 1,
        is_pending_voter: false,
    };
    alone.take(Event::Meta(MetaEvent::Members(
        (1..=brokers).map(member).collect(),
    )));
    alone
}

#[test]
fn a_sole_voter_lowers_the_factor_only_for_lack_of_brokers() {
    for (factor, brokers, expected) in [
        (Some("3"), 1, Some((1, "unset"))),
        (Some("3"), 2, None),
        (Some("3"), 4, Some((3, "2"))),
        (None, 2, Some((2, "2"))),
        (None, 4, Some((3, "2"))),
    ] {
        let mut alone = sole_voter(factor, brokers);
        find(&mut alone, 1);
        let topic = alone.node.image().topics.get("__transaction_state");
        let found = topic.map(|topic| {
            (
                topic.partitions[0].replicas.len(),
                (topic.configs.get("min.insync.replicas")).map_or("unset", |it| it),
            )
        });
        assert_eq!(found, expected, "{factor:?} with {brokers} brokers");
        assert_eq!(alone.node.status().short_internal_topics, 0);
    }
}

#[test]
fn an_internal_topic_is_short_once_there_are_more_brokers() {
    let mut alone = sole_voter(None, 1);
    find(&mut alone, 1);
    alone.register(BrokerId(2));
    assert_eq!(alone.node.status().short_internal_topics, 1);
}

#[test]
fn a_broker_without_min_insync_replicas_takes_that_of_the_others() {
    for (own, expected) in [(None, 2), (Some("1"), 1)] {
        let mut alone = Alone::with(|config| config.inherits_min_isr = own.is_none());
        alone.register(BrokerId(2));
        alone.create_topic("both", 1, 2);
        alone.register_as(BrokerId(3), |request| request.min_insync_replicas = 2);
        let both = alone.node.partitions().find(|one| &*one.topic == "both");
        assert_eq!(both.unwrap().settings.min_insync_replicas, expected);
    }
}

#[test]
fn a_topic_that_is_created_automatically_gets_the_defaults_that_the_broker_sets() {
    for (own, expected) in [(None, -1), (Some("4"), 4)] {
        let mut alone = Alone::with(|config| {
            config.partitions = if own.is_some() { 4 } else { 1 };
            config.sets_partitions = own.is_some();
        });
        let controller = BrokerId(2);
        alone.register(controller);
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
            controller,
        })));
        alone.diary = Some(Vec::new());
        let topic = MetadataRequestTopic {
            name: Some("new".into()),
            ..MetadataRequestTopic::default()
        };
        alone.send(
            9,
            Body::Metadata(MetadataRequest {
                topics: Some(vec![topic]),
                ..MetadataRequest::default()
            }),
        );
        let asked = alone
            .diary
            .unwrap()
            .into_iter()
            .find_map(|output| match output {
                Effect::Call(
                    ..,
                    Request {
                        body: Body::Control(Control::CreateTopics(request)),
                        ..
                    },
                ) => Some(request.topics[0].num_partitions),
                _ => None,
            });
        assert_eq!(asked, Some(expected));
    }
}
