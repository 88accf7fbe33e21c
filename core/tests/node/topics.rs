//! Topics: how they may be called, how they grow, and how many partitions are described at a time.

use highwater_core::api::{Body, Reply, Response};
use highwater_core::wire::generated::create_partitions_request::CreatePartitionsTopic;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::describe_topic_partitions_request::Cursor;
use highwater_core::wire::generated::{
    CreatePartitionsRequest, CreateTopicsRequest, DescribeTopicPartitionsRequest,
};
use highwater_core::{BrokerId, ErrorCode, TimerId};

use crate::alone::{Alone, create};

#[test]
fn a_name_has_at_most_as_many_characters_as_a_folder_can_bear() {
    let mut alone = Alone::new();
    let refused = ErrorCode::InvalidTopic.code();
    for (length, code) in [(249, 0), (250, refused)] {
        let answer = alone.ask(7, create(&"n".repeat(length), 1, 1));
        let Reply::Body(Response::CreateTopics(created)) = answer else {
            panic!("an answer of the same kind");
        };
        assert_eq!(created.topics[0].error_code, code);
    }
}

#[test]
fn a_topic_has_more_partitions_than_before_and_never_fewer() {
    let mut alone = Alone::new();
    let refused = ErrorCode::InvalidPartitions.code();
    for (count, code, then) in [(3, 0, 3), (3, refused, 3), (2, refused, 3), (4, 0, 4)] {
        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                name: "t".into(),
                count,
                assignments: None,
                ..CreatePartitionsTopic::default()
            }],
            ..CreatePartitionsRequest::default()
        };
        let answer = alone.ask(3, Body::from(request));
        let Reply::Body(Response::CreatePartitions(grown)) = answer else {
            panic!("an answer of the same kind");
        };
        assert_eq!(grown.results[0].error_code, code, "{count}");
        assert_eq!(alone.node.image().topics["t"].partitions.len(), then);
    }
}

#[test]
fn who_describes_partitions_goes_on_where_the_last_answer_ended() {
    let mut alone = Alone::new();
    alone.create_topic("u", 3, 1);
    alone.create_topic("v", 1, 1);
    let (mut seen, mut cursor) = (Vec::new(), None);
    loop {
        let request = DescribeTopicPartitionsRequest {
            response_partition_limit: 2,
            cursor,
            ..DescribeTopicPartitionsRequest::default()
        };
        let answer = alone.ask(0, Body::DescribeTopicPartitions(request));
        let Reply::Body(Response::DescribeTopicPartitions(described)) = answer else {
            panic!("an answer of the same kind");
        };
        let before = seen.len();
        for topic in &described.topics {
            let name = topic.name.clone().unwrap_or_default();
            let partitions = topic.partitions.iter();
            seen.extend(partitions.map(|row| (name.to_string(), row.partition_index)));
        }
        assert!(seen.len() <= before + 2);
        let Some(next) = described.next_cursor else {
            break;
        };
        cursor = Some(Cursor {
            topic_name: next.topic_name,
            partition_index: next.partition_index,
            ..Cursor::default()
        });
    }
    let all = [("t", 0), ("u", 0), ("u", 1), ("u", 2), ("v", 0)];
    assert_eq!(seen, all.map(|(name, number)| (name.to_owned(), number)));
}

/// A command goes to each controller in one frame, and 40 such topics would make one of 188 MB.
#[test]
fn a_small_request_makes_no_command_of_any_size() {
    let mut alone = Alone::new();
    let topic = |at: usize| CreatableTopic {
        name: format!("t{at}").into(),
        num_partitions: 100_000,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: (0..4).map(topic).collect(),
        validate_only: true,
        ..CreateTopicsRequest::default()
    };
    let Reply::Body(Response::CreateTopics(answer)) = alone.ask(7, Body::from(request)) else {
        panic!("an answer of the same kind");
    };
    let codes: Vec<i16> = answer.topics.iter().map(|row| row.error_code).collect();
    let refused = ErrorCode::PolicyViolation.code();
    assert_eq!(codes, [0, refused, refused, refused]);
}

/// It will be back. Until then the others keep all there is.
#[test]
fn a_topic_can_have_replicas_on_a_broker_that_is_away() {
    let mut alone = Alone::new();
    alone.register(BrokerId(2));
    alone.fire(TimerId::BrokerSession(BrokerId(2)));
    alone.create_topic("both", 2, 2);
    let grown = CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: "both".into(),
            count: 3,
            assignments: None,
            ..CreatePartitionsTopic::default()
        }],
        ..CreatePartitionsRequest::default()
    };
    alone.ask(3, Body::from(grown));
    let partitions = &alone.node.image().topics["both"].partitions;
    assert_eq!(partitions.len(), 3);
    for partition in partitions {
        assert_eq!(partition.replicas, [BrokerId(1), BrokerId(2)]);
        assert_eq!(partition.isr, [BrokerId(1)]);
        assert_eq!(partition.leader, Some(BrokerId(1)));
    }
    let too_many = alone.ask(7, create("all", 1, 3));
    let Reply::Body(Response::CreateTopics(refused)) = too_many else {
        panic!("an answer of the same kind");
    };
    let code = ErrorCode::InvalidReplicationFactor.code();
    assert_eq!(refused.topics[0].error_code, code);
}

/// Kafka's `max.request.partition.size.limit`.
#[test]
fn no_more_than_two_thousand_partitions_are_described_at_a_time() {
    let mut alone = Alone::new();
    alone.create_topic("many", 2001, 1);
    let request = DescribeTopicPartitionsRequest {
        response_partition_limit: i32::MAX,
        ..DescribeTopicPartitionsRequest::default()
    };
    let answer = alone.ask(0, Body::DescribeTopicPartitions(request));
    let Reply::Body(Response::DescribeTopicPartitions(described)) = answer else {
        panic!("an answer of the same kind");
    };
    assert_eq!(described.topics[0].partitions.len(), 2000);
}

#[test]
fn delete_topic_enable_false_keeps_every_topic() {
    let mut alone = Alone::with(|config| config.deletes_topics = false);
    for (version, code) in [
        (2, ErrorCode::InvalidRequest),
        (3, ErrorCode::TopicDeletionDisabled),
    ] {
        let reply = alone.ask(version, crate::alone::delete("t"));
        let Reply::Body(Response::DeleteTopics(response)) = reply else {
            panic!("not a DeleteTopics response: {reply:?}");
        };
        assert_eq!(response.responses[0].error_code, code.code());
    }
    assert!(alone.node.image().topics.contains_key("t"));
}
