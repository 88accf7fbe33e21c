use highwater_core::metadata::Record;
use highwater_core::wire::generated::alter_replica_log_dirs_request::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic,
};
use highwater_core::wire::generated::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsTopic,
};
use highwater_core::wire::generated::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use highwater_core::wire::generated::delete_topics_request::DeleteTopicState;
use highwater_core::wire::generated::describe_log_dirs_request::DescribableLogDirTopic;
use highwater_core::wire::generated::describe_topic_partitions_request::{Cursor, TopicRequest};
use highwater_core::wire::generated::elect_leaders_request::TopicPartitions;
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::{
    AlterReplicaLogDirsRequest, CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest,
    DescribeLogDirsRequest, DescribeTopicPartitionsRequest, ElectLeadersRequest,
    FindCoordinatorRequest, ListOffsetsRequest, MetadataRequest, PartitionChangeRecord,
};
use highwater_core::wire::{Str, Uuid};
use highwater_core::{BrokerId, TimerId};

use super::Asked;
use crate::alone::Alone;

/// Two brokers, of which one is asked.
fn asked() -> Asked {
    let mut alone = Alone::new();
    alone.register(BrokerId(2));
    Asked::new(alone)
}

fn create(asked: &mut Asked, why: &str, topic: CreatableTopic) {
    let request = of!(CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 1000
    });
    asked.ask(why, 7, request);
}

/// Replicas of partitions, by their numbers.
fn placed(places: &[(i32, &[i32])]) -> Vec<CreatableReplicaAssignment> {
    let place = |&(partition_index, brokers): &(i32, &[i32])| CreatableReplicaAssignment {
        partition_index,
        broker_ids: brokers.to_vec(),
    };
    places.iter().map(place).collect()
}

#[test]
fn topics_are_created_or_refused() {
    let mut asked = asked();
    let plain = |name: &str, partitions: i32, replicas: i16| {
        let (num_partitions, replication_factor) = (partitions, replicas);
        of!(CreatableTopic {
            name: name.into(),
            num_partitions: num_partitions,
            replication_factor: replication_factor
        })
    };
    for (why, name, partitions, replicas) in [
        ("two of each", "two", 2, 2),
        ("as many as the broker says", "defaults", -1, -1),
        ("it is there", "two", 1, 1),
        ("more replicas than brokers", "r3", 1, 3),
        ("no replicas", "r0", 1, 0),
        ("no partitions", "p0", 0, 1),
        ("no name", "", 1, 1),
        ("a name that is this folder", ".", 1, 1),
        ("a name that is a folder", "..", 1, 1),
        ("a name that no topic may have", "a b", 1, 1),
        ("a name that is too long", &"x".repeat(250), 1, 1),
    ] {
        create(&mut asked, why, plain(name, partitions, replicas));
    }
    let by_hand = [
        ("placed by hand", -1, placed(&[(1, &[1]), (0, &[2])])),
        (
            "a partition is left out",
            -1,
            placed(&[(0, &[1]), (2, &[1])]),
        ),
        ("a broker that is not there", -1, placed(&[(0, &[7])])),
        ("the same broker twice", -1, placed(&[(0, &[1, 1])])),
        (
            "more replicas here than there",
            -1,
            placed(&[(0, &[1]), (1, &[1, 2])]),
        ),
        ("no replicas by hand", -1, placed(&[(0, &[])])),
        ("placed by hand, and counted", 1, placed(&[(0, &[1])])),
    ];
    for (number, (why, num_partitions, places)) in by_hand.into_iter().enumerate() {
        let topic = CreatableTopic {
            assignments: places,
            ..plain(&format!("placed-{number}"), num_partitions, -1)
        };
        create(&mut asked, why, topic);
    }
    for (why, name, value) in [
        ("a config that no topic has", "no.such", Some("1")),
        ("a value that will not do", "retention.ms", Some("soon")),
        (
            "words that are too many for an answer",
            "cleanup.policy",
            Some(&*"x".repeat(2000)),
        ),
        ("a config without a value", "retention.ms", None),
    ] {
        let config = CreatableTopicConfig {
            name: name.into(),
            value: value.map(Str::from),
        };
        let topic = CreatableTopic {
            configs: vec![config],
            ..plain("configured", 1, 1)
        };
        create(&mut asked, why, topic);
    }
    let request = of!(CreateTopicsRequest {
        topics: vec![plain("tried", 1, 1)],
        timeout_ms: 1000,
        validate_only: true
    });
    asked.ask("it is only tried", 7, request);
    let twice = vec![plain("twice", 1, 1), plain("twice", 1, 1)];
    let request = of!(CreateTopicsRequest {
        topics: twice,
        timeout_ms: 1000
    });
    asked.ask("named twice", 7, request);
    asked.ask("what there is", 12, of!(MetadataRequest { topics: None }));
    asked.alone.fire(TimerId::BrokerSession(BrokerId(2)));
    for (why, replicas, brokers) in [
        ("placed by hand, and replicas counted", 1, &[1][..]),
        ("only on who is away", -1, &[2]),
        ("also on who is away", -1, &[2, 1]),
    ] {
        let topic = CreatableTopic {
            assignments: placed(&[(0, brokers)]),
            ..plain("away", -1, replicas)
        };
        create(&mut asked, why, topic);
    }
    asked.compare("topics-created");
}

#[test]
fn topics_grow_and_go() {
    let mut asked = asked();
    asked.alone.create_topic("two", 2, 2);
    let by_hand = |brokers: &[&[i32]]| {
        let row = |ids: &&[i32]| CreatePartitionsAssignment {
            broker_ids: ids.to_vec(),
        };
        Some(brokers.iter().map(row).collect::<Vec<_>>())
    };
    for (why, name, count, assignments) in [
        ("as many as there are", "two", 2, None),
        ("fewer than there are", "two", 1, None),
        ("far too many", "two", 1_000_000, None),
        ("of what is not there", "none", 2, None),
        ("placed by hand", "two", 3, by_hand(&[&[1, 2]])),
        ("placed by hand, one too few", "two", 5, by_hand(&[&[1, 2]])),
        (
            "placed by hand, on whom nobody knows",
            "two",
            4,
            by_hand(&[&[1, 7]]),
        ),
        ("placed by hand, on one alone", "two", 4, by_hand(&[&[1]])),
        ("four", "two", 4, None),
    ] {
        let topic = CreatePartitionsTopic {
            name: name.into(),
            count,
            assignments,
        };
        let request = of!(CreatePartitionsRequest {
            topics: vec![topic],
            timeout_ms: 1000
        });
        asked.ask(why, 3, request);
    }
    let five = || {
        of!(CreatePartitionsTopic {
            name: "two".into(),
            count: 5,
            assignments: None
        })
    };
    let find = of!(FindCoordinatorRequest { key: "g".into() });
    asked.ask("where groups are", 3, find);
    let offsets = of!(CreatePartitionsTopic {
        name: "__consumer_offsets".into(),
        count: 99,
        assignments: None
    });
    for (why, validate_only, topics) in [
        ("what must not grow", false, vec![offsets]),
        ("five, if it were", true, vec![five()]),
        ("named twice", false, vec![five(), five()]),
        ("five", false, vec![five()]),
    ] {
        let request = of!(CreatePartitionsRequest {
            topics: topics,
            timeout_ms: 1000,
            validate_only: validate_only
        });
        asked.ask(why, 3, request);
    }
    asked.alone.fire(TimerId::BrokerSession(BrokerId(2)));
    let request = of!(CreatePartitionsRequest {
        topics: vec![five()],
        timeout_ms: 1000
    });
    asked.ask("for which one broker is too few", 3, request);
    let id = asked.alone.node.image().topics["two"].id;
    let two = |name: Option<&str>, topic_id| DeleteTopicState {
        name: name.map(Str::from),
        topic_id,
    };
    for (why, other) in [
        ("deleted twice", two(Some("two"), Uuid::ZERO)),
        ("deleted by name and by id", two(None, id)),
    ] {
        let request = of!(DeleteTopicsRequest {
            topics: vec![two(Some("two"), Uuid::ZERO), other],
            timeout_ms: 1000
        });
        asked.ask(why, 6, request);
    }
    for (why, name, topic_id) in [
        ("nothing of this name", Some("none"), Uuid::ZERO),
        ("nothing of this id", None, Uuid([9; 16])),
        ("a name and an id", Some("two"), id),
        ("by its id", None, id),
        ("it is gone", Some("two"), Uuid::ZERO),
    ] {
        let name = name.map(Str::from);
        let request = of!(DeleteTopicsRequest {
            topics: vec![DeleteTopicState { name, topic_id }],
            timeout_ms: 1000
        });
        asked.ask(why, 6, request);
    }
    asked.compare("topics-grown");
}

#[test]
fn topics_are_described() {
    let mut asked = asked();
    asked.alone.create_topic("a", 2, 2);
    asked.alone.create_topic("b", 1, 1);
    let id = asked.alone.node.image().topics["a"].id;
    let named = |name: Option<&str>, topic_id| MetadataRequestTopic {
        topic_id,
        name: name.map(Str::from),
    };
    for (why, version, topics) in [
        ("all, to a client of old", 0, Some(vec![])),
        (
            "one, to a client of old",
            0,
            Some(vec![named(Some("a"), Uuid::ZERO)]),
        ),
        ("none", 1, Some(vec![])),
        (
            "by name, and what is not there",
            9,
            Some(vec![
                named(Some("a"), Uuid::ZERO),
                named(Some("none"), Uuid::ZERO),
            ]),
        ),
        (
            "by id, and what is not there",
            12,
            Some(vec![named(None, id), named(None, Uuid([9; 16]))]),
        ),
        (
            "by id with an empty name, as Java asks",
            12,
            Some(vec![named(Some(""), id)]),
        ),
        (
            "a name that no topic may have",
            12,
            Some(vec![named(Some("a b"), Uuid::ZERO)]),
        ),
    ] {
        let request = MetadataRequest {
            topics,
            allow_auto_topic_creation: version < 4,
            ..MetadataRequest::default()
        };
        asked.ask(why, version, request);
    }
    let cursor = |name: &str, partition_index| {
        let topic_name = name.into();
        Some(Cursor {
            topic_name,
            partition_index,
        })
    };
    let some = |names: &[&str]| -> Vec<TopicRequest> {
        let row = |name: &&str| TopicRequest {
            name: (*name).into(),
        };
        names.iter().map(row).collect()
    };
    for (why, topics, limit, cursor) in [
        ("all partitions", some(&[]), 100, None),
        ("no more than two partitions", some(&[]), 2, None),
        ("what comes next", some(&[]), 2, cursor("a", 1)),
        (
            "what comes after a topic that is gone",
            some(&[]),
            2,
            cursor("aa", 5),
        ),
        ("some of them", some(&["b", "none"]), 100, None),
        ("a name that no topic may have", some(&["a b"]), 100, None),
        ("fewer than none", some(&[]), -1, None),
    ] {
        let request = of!(DescribeTopicPartitionsRequest {
            topics: topics,
            response_partition_limit: limit,
            cursor: cursor
        });
        asked.ask(why, 0, request);
    }
    let rows = |name: &str, partitions: &[i32]| DescribableLogDirTopic {
        topic: name.into(),
        partitions: partitions.to_vec(),
    };
    asked.ask(
        "the sizes of all logs",
        4,
        of!(DescribeLogDirsRequest { topics: None }),
    );
    let topics = Some(vec![rows("a", &[1, 0, 7]), rows("none", &[0])]);
    asked.ask(
        "the sizes of some",
        4,
        of!(DescribeLogDirsRequest { topics: topics }),
    );
    for (why, path) in [("where it is", ""), ("where it cannot go", "/elsewhere")] {
        let topic = |name: &str| AlterReplicaLogDirTopic {
            name: name.into(),
            partitions: vec![0, 7],
        };
        let dirs = vec![AlterReplicaLogDir {
            path: path.into(),
            topics: vec![topic("a"), topic("none")],
        }];
        asked.ask(why, 2, of!(AlterReplicaLogDirsRequest { dirs: dirs }));
    }
    asked.ask(
        "whom all should have",
        2,
        of!(ElectLeadersRequest {
            topic_partitions: None,
            timeout_ms: 1000
        }),
    );
    let some = ["a", "none"].map(|name| {
        of!(TopicPartitions {
            topic: name.into(),
            partitions: vec![0, 7]
        })
    });
    let change = PartitionChangeRecord {
        topic_id: id,
        isr: Some(vec![1]),
        new_leader: true,
        leader: 1,
        ..PartitionChangeRecord::default()
    };
    asked.alone.learn_of(Record::PartitionChange(change));
    for (why, election_type) in [("its first is not in sync", 0), ("whoever is alive", 1)] {
        let one = of!(TopicPartitions {
            topic: "a".into(),
            partitions: vec![0, 7]
        });
        let request = of!(ElectLeadersRequest {
            election_type: election_type,
            topic_partitions: Some(vec![one]),
            timeout_ms: 1000
        });
        asked.ask(why, 2, request);
    }
    asked.ask(
        "whom some should have",
        2,
        of!(ElectLeadersRequest {
            topic_partitions: Some(some.into()),
            timeout_ms: 1000
        }),
    );
    for version in [1, 4, 7] {
        for timestamp in [-1, -2] {
            let row = |partition_index| {
                of!(ListOffsetsPartition {
                    partition_index: partition_index,
                    timestamp: timestamp
                })
            };
            let topic = |name: &str| {
                of!(ListOffsetsTopic {
                    name: name.into(),
                    partitions: vec![row(0), row(7)]
                })
            };
            let request = of!(ListOffsetsRequest {
                replica_id: -1,
                topics: vec![topic("t"), topic("none")]
            });
            asked.ask("where a log begins, or ends", version, request);
        }
    }
    asked.compare("topics-described");
}

#[test]
fn topics_come_to_be_when_they_are_asked_for() {
    for (file, creates) in [("topics-wanted", true), ("topics-unwanted", false)] {
        let mut alone = Alone::with(|config| config.auto_create_topics = creates);
        alone.register(BrokerId(2));
        let mut asked = Asked::new(alone);
        for (why, allowed) in [("and may be made", true), ("and may not", false)] {
            let topics = ["first", "t", "a b"].map(|name| MetadataRequestTopic {
                name: Some(format!("{name}{allowed}").into()),
                ..MetadataRequestTopic::default()
            });
            let request = MetadataRequest {
                topics: Some(topics.into()),
                allow_auto_topic_creation: allowed,
                ..MetadataRequest::default()
            };
            asked.ask(why, 12, request);
        }
        for (why, version) in [
            ("a client that does not want that", 4),
            ("a client of old", 3),
            ("it asks again", 3),
        ] {
            let topic = of!(MetadataRequestTopic {
                name: Some("old".into())
            });
            asked.ask(
                why,
                version,
                of!(MetadataRequest {
                    topics: Some(vec![topic]),
                    allow_auto_topic_creation: version < 4
                }),
            );
        }
        asked.ask("all", 12, of!(MetadataRequest { topics: None }));
        asked.compare(file);
    }
}

#[test]
fn what_cannot_be_decided_now_is_to_be_asked_again() {
    let mut asked = asked();
    asked.alone.refuse = usize::MAX;
    let plain = |name: &str| {
        of!(CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1
        })
    };
    let topics = ["new", "t", "a b"].map(plain);
    asked.ask(
        "topics",
        7,
        of!(CreateTopicsRequest {
            topics: topics.into(),
            timeout_ms: 1000
        }),
    );
    let gone = [
        (Some("t"), 0),
        (Some("none"), 0),
        (None, 9),
        (Some("and-an-id"), 8),
    ];
    let gone = gone.map(|(name, id)| DeleteTopicState {
        name: name.map(Str::from),
        topic_id: Uuid([id; 16]),
    });
    asked.ask(
        "their end",
        6,
        of!(DeleteTopicsRequest {
            topics: gone.into(),
            timeout_ms: 1000
        }),
    );
    let grown = ["t", "none"].map(|name| CreatePartitionsTopic {
        name: name.into(),
        count: 2,
        assignments: None,
    });
    asked.ask(
        "partitions",
        3,
        of!(CreatePartitionsRequest {
            topics: grown.into(),
            timeout_ms: 1000
        }),
    );
    for key_type in [0, 1] {
        let find = of!(FindCoordinatorRequest {
            key_type: key_type,
            coordinator_keys: vec!["one".into(), "two".into()]
        });
        asked.ask("who coordinates", 4, find);
    }
    asked.compare("topics-undecided");
}
