//! What is asked of a broker that does not coordinate the group, or the transaction, or not yet.

use highwater_core::api::Body;
use highwater_core::wire::Str;
use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use highwater_core::wire::generated::leave_group_request::MemberIdentity;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use highwater_core::wire::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic,
};
use highwater_core::wire::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    DescribeTransactionsRequest, EndTxnRequest, FindCoordinatorRequest, HeartbeatRequest,
    InitProducerIdRequest, JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest,
    ListTransactionsRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest,
    SyncGroupRequest, TxnOffsetCommitRequest,
};
use highwater_core::{BrokerId, Event};

use super::Asked;
use crate::alone::Alone;

/// A group and a transaction that another broker coordinates.
fn asked() -> (Asked, Str, Str) {
    let mut alone = Alone::with(|config| {
        (config.offsets_partitions, config.transactions_partitions) = (2, 2);
    });
    alone.register(BrokerId(2));
    let mut asked = Asked::new(alone);
    for key_type in [0, 1] {
        let coordinator_keys = vec!["a".into(), "b".into()];
        let request = of!(FindCoordinatorRequest {
            key_type: key_type,
            coordinator_keys: coordinator_keys
        });
        asked.ask("who coordinates", 4, request);
    }
    let image = asked.alone.node.image();
    let elsewhere = |topic: &str| {
        // "a" lies in the second partition, and "b" in the first.
        let of_a = &image.topics[topic].partitions[1];
        Str::from(if of_a.leader == Some(BrokerId(2)) {
            "a"
        } else {
            "b"
        })
    };
    let (group, id) = (
        elsewhere("__consumer_offsets"),
        elsewhere("__transaction_state"),
    );
    (asked, group, id)
}

#[test]
fn who_does_not_coordinate_says_so() {
    let (mut asked, group, id) = asked();
    ask_for(&mut asked, &group, &id);
    asked.compare("elsewhere");
}

#[test]
fn nobody_coordinates_what_nobody_has_asked_for() {
    let mut asked = Asked::new(Alone::new());
    ask_for(&mut asked, &"g".into(), &"id".into());
    asked.compare("nowhere");
}

#[test]
fn who_is_to_stop_says_so() {
    let (mut alone, group, id) = coordinator();
    alone.take(Event::Stop);
    let mut asked = Asked::new(alone);
    ask_for(&mut asked, &group, &id);
    asked.compare("stopping");
}

#[test]
fn who_has_yet_to_read_what_it_coordinates_says_so() {
    let (mut alone, group, id) = coordinator();
    // Nobody leads for a while, and what was written has to be read again.
    alone.reads_late = true;
    for leader in [-1, 1] {
        alone.elect("__consumer_offsets", leader);
        alone.elect("__transaction_state", leader);
    }
    assert!(!alone.node.is_serving());
    let mut asked = Asked::new(alone);
    ask_for(&mut asked, &group, &id);
    asked.ask("all groups", 4, ListGroupsRequest::default());
    asked.ask("all transactions", 0, ListTransactionsRequest::default());
    asked.compare("loading");
}

#[test]
fn a_node_serves_once_each_coordinator_has_read_its_log() {
    let (alone, ..) = coordinator();
    assert!(alone.node.is_serving());
    for topic in ["__consumer_offsets", "__transaction_state"] {
        let mut alone = alone.clone();
        alone.reads_late = true;
        alone.elect(topic, -1);
        alone.elect(topic, 1);
        assert!(!alone.node.is_serving(), "{topic} is not read yet");
        alone.reads_late = false;
        alone.give_read();
        assert!(alone.node.is_serving(), "{topic} is read");
    }
}

/// A group and a transaction that this broker coordinates.
fn coordinator() -> (Alone, Str, Str) {
    let mut alone = Alone::with(|config| {
        (config.offsets_partitions, config.transactions_partitions) = (1, 1);
    });
    let (group, id) = (Str::from("g"), Str::from("id"));
    for (key, key_type) in [(&group, 0), (&id, 1)] {
        let find = of!(FindCoordinatorRequest {
            key: key.clone(),
            key_type: key_type
        });
        alone.ask(3, Body::FindCoordinator(find));
    }
    let partition = OffsetCommitRequestPartition::default();
    let topic = of!(OffsetCommitRequestTopic {
        name: "t".into(),
        partitions: vec![partition]
    });
    let commit = of!(OffsetCommitRequest {
        group_id: group.clone(),
        topics: vec![topic]
    });
    alone.ask(8, Body::OffsetCommit(commit));
    let begin = of!(InitProducerIdRequest {
        transactional_id: Some(id.clone()),
        transaction_timeout_ms: 1000
    });
    alone.ask(4, Body::InitProducerId(begin));
    (alone, group, id)
}

/// Asks for all that a coordinator does.
fn ask_for(asked: &mut Asked, group: &Str, id: &Str) {
    let topic = Str::from("t");
    let group_id = || group.clone();
    asked.ask(
        "a join",
        5,
        of!(JoinGroupRequest {
            group_id: group_id(),
            session_timeout_ms: 10_000
        }),
    );
    asked.ask(
        "a sync",
        5,
        of!(SyncGroupRequest {
            group_id: group_id()
        }),
    );
    asked.ask(
        "a heartbeat",
        4,
        of!(HeartbeatRequest {
            group_id: group_id()
        }),
    );
    for version in [2, 5] {
        let members = if version < 3 {
            vec![]
        } else {
            vec![MemberIdentity::default()]
        };
        asked.ask(
            "somebody leaves",
            version,
            of!(LeaveGroupRequest {
                group_id: group_id(),
                members: members
            }),
        );
    }
    let partitions = vec![OffsetCommitRequestPartition::default()];
    let topics = vec![of!(OffsetCommitRequestTopic {
        name: topic.clone(),
        partitions: partitions
    })];
    asked.ask(
        "a commit",
        8,
        of!(OffsetCommitRequest {
            group_id: group_id(),
            topics: topics
        }),
    );
    for version in [1, 2, 5] {
        let topics = vec![of!(OffsetFetchRequestTopic {
            name: topic.clone(),
            partition_indexes: vec![0]
        })];
        asked.ask(
            "where it is",
            version,
            of!(OffsetFetchRequest {
                group_id: group_id(),
                topics: Some(topics)
            }),
        );
    }
    let groups = vec![of!(OffsetFetchRequestGroup {
        group_id: group_id(),
        topics: None
    })];
    asked.ask(
        "wherever it is",
        8,
        of!(OffsetFetchRequest { groups: groups }),
    );
    let partitions = vec![OffsetDeleteRequestPartition::default()];
    let topics = vec![of!(OffsetDeleteRequestTopic {
        name: topic.clone(),
        partitions: partitions
    })];
    asked.ask(
        "that is to be forgotten",
        0,
        of!(OffsetDeleteRequest {
            group_id: group_id(),
            topics: topics
        }),
    );
    asked.ask(
        "what it is",
        5,
        of!(DescribeGroupsRequest {
            groups: vec![group_id()]
        }),
    );
    asked.ask(
        "it is to go",
        2,
        of!(DeleteGroupsRequest {
            groups_names: vec![group_id()]
        }),
    );

    let transactional_id = || id.clone();
    let timeout = 1000;
    asked.ask(
        "who writes",
        4,
        of!(InitProducerIdRequest {
            transactional_id: Some(transactional_id()),
            transaction_timeout_ms: timeout
        }),
    );
    let topics = vec![of!(AddPartitionsToTxnTopic {
        name: topic.clone(),
        partitions: vec![0]
    })];
    asked.ask(
        "where",
        3,
        of!(AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: transactional_id(),
            v3_and_below_topics: topics
        }),
    );
    asked.ask(
        "with offsets",
        3,
        of!(AddOffsetsToTxnRequest {
            transactional_id: transactional_id(),
            group_id: group_id()
        }),
    );
    let partitions = vec![TxnOffsetCommitRequestPartition::default()];
    let topics = vec![of!(TxnOffsetCommitRequestTopic {
        name: topic,
        partitions: partitions
    })];
    asked.ask(
        "with these",
        3,
        of!(TxnOffsetCommitRequest {
            transactional_id: transactional_id(),
            group_id: group_id(),
            topics: topics
        }),
    );
    asked.ask(
        "the end",
        3,
        of!(EndTxnRequest {
            transactional_id: transactional_id()
        }),
    );
    asked.ask(
        "how it is",
        0,
        of!(DescribeTransactionsRequest {
            transactional_ids: vec![transactional_id()]
        }),
    );
}
