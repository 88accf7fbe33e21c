use highwater_core::wire::generated::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use highwater_core::wire::generated::describe_producers_request::TopicRequest;
use highwater_core::wire::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use highwater_core::wire::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeProducersRequest,
    DescribeTransactionsRequest, EndTxnRequest, FindCoordinatorRequest, InitProducerIdRequest,
    ListTransactionsRequest, OffsetFetchRequest, TxnOffsetCommitRequest,
};
use highwater_core::wire::{Str, Uuid};

use super::Asked;
use crate::alone::{Alone, by, one_record};

#[test]
fn transactions_are_asked_about() {
    let mut asked = Asked::new(Alone::with(|config| {
        (config.offsets_partitions, config.transactions_partitions) = (1, 1);
    }));
    for (key, key_type) in [("g", 0), ("id", 1)] {
        let request = FindCoordinatorRequest {
            key: key.into(),
            key_type,
            ..FindCoordinatorRequest::default()
        };
        asked.ask("a coordinator", 3, request);
    }
    asked.alone.ask(9, one_record(by(0)));
    let id = Str::from("id");
    for (why, id, timeout_ms, known) in [
        ("without a transaction", None, 0, (-1, -1)),
        ("with one", Some(id.clone()), 1000, (-1, -1)),
        ("who was it before", Some(id.clone()), 1000, (9, 0)),
        ("half of who it was before", Some(id.clone()), 1000, (9, -1)),
        ("somebody else", Some(id.clone()), 1000, (0, 0)),
        ("no time at all", Some(id.clone()), 0, (-1, -1)),
        ("far too much time", Some(id.clone()), i32::MAX, (-1, -1)),
        ("an id that is empty", Some(Str::default()), 1000, (-1, -1)),
    ] {
        let request = of!(InitProducerIdRequest {
            transactional_id: id,
            transaction_timeout_ms: timeout_ms,
            producer_id: known.0,
            producer_epoch: known.1
        });
        asked.ask(why, 4, request);
    }
    let mut coordinators = asked.alone.node.transactions();
    let all = &coordinators.next().expect("there is one").state.all;
    let one = &all[&id];
    let (producer, epoch) = (one.producer, one.epoch);
    drop(coordinators);

    let topics = |names: &[&str]| -> Vec<AddPartitionsToTxnTopic> {
        let row = |name: &&str| AddPartitionsToTxnTopic {
            name: (*name).into(),
            partitions: vec![0],
        };
        names.iter().map(row).collect()
    };
    for (why, epoch, names) in [
        (
            "a topic that is there, and one that is not",
            epoch,
            &["t", "none"][..],
        ),
        ("of an epoch to come", epoch + 1, &["t"]),
        ("a topic that is there", epoch, &["t"]),
    ] {
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: id.clone(),
            v3_and_below_producer_id: producer,
            v3_and_below_producer_epoch: epoch,
            v3_and_below_topics: topics(names),
            ..AddPartitionsToTxnRequest::default()
        };
        asked.ask(why, 3, request);
    }
    let one = |verify_only, names: &[&str]| AddPartitionsToTxnTransaction {
        transactional_id: id.clone(),
        producer_id: producer,
        producer_epoch: epoch,
        verify_only,
        topics: topics(names),
    };
    let transactions = vec![one(true, &["t"]), one(true, &["none"])];
    asked.ask_as_broker(
        "whether it writes there",
        5,
        of!(AddPartitionsToTxnRequest {
            transactions: transactions
        }),
    );

    for (why, group) in [("offsets of no group", ""), ("offsets of a group", "g")] {
        let request = of!(AddOffsetsToTxnRequest {
            transactional_id: id.clone(),
            producer_id: producer,
            producer_epoch: epoch,
            group_id: group.into()
        });
        asked.ask(why, 3, request);
    }
    for (why, generation, metadata) in [
        ("where the group will be", -1, 1),
        ("of a generation that never was", 5, 1),
        ("more metadata than may be kept", -1, 5000),
    ] {
        let partition = TxnOffsetCommitRequestPartition {
            committed_offset: 7,
            committed_metadata: Some("m".repeat(metadata).into()),
            ..TxnOffsetCommitRequestPartition::default()
        };
        let row = |name: &str| {
            of!(TxnOffsetCommitRequestTopic {
                name: name.into(),
                partitions: vec![partition.clone()]
            })
        };
        let request = TxnOffsetCommitRequest {
            transactional_id: id.clone(),
            group_id: "g".into(),
            producer_id: producer,
            producer_epoch: epoch,
            generation_id_or_member_epoch: generation,
            topics: vec![row("t"), row("none")],
            ..TxnOffsetCommitRequest::default()
        };
        asked.ask(why, 3, request);
    }

    for require_stable in [true, false] {
        let request = of!(OffsetFetchRequest {
            group_id: "g".into(),
            topics: None,
            require_stable: require_stable
        });
        asked.ask("where the group is meanwhile", 7, request);
        let row = of!(OffsetFetchRequestTopic {
            name: "t".into(),
            partition_indexes: vec![0]
        });
        let request = of!(OffsetFetchRequest {
            group_id: "g".into(),
            topics: Some(vec![row]),
            require_stable: require_stable
        });
        asked.ask("where it is in a topic", 7, request);
    }

    let t = asked.alone.node.image().topics["t"].id;
    for (version, require_stable) in [(8, true), (9, false), (10, true)] {
        let topic = of!(OffsetFetchRequestTopics {
            name: if version < 10 {
                "t".into()
            } else {
                Str::default()
            },
            topic_id: t,
            partition_indexes: vec![0, 1]
        });
        let groups = [None, Some(vec![topic])].map(|topics| {
            of!(OffsetFetchRequestGroup {
                group_id: "g".into(),
                topics: topics
            })
        });
        for group in groups {
            let request = of!(OffsetFetchRequest {
                groups: vec![group],
                require_stable: require_stable
            });
            asked.ask("where it is, of many", version, request);
        }
    }
    let topic = of!(OffsetFetchRequestTopics {
        topic_id: Uuid([9; 16]),
        partition_indexes: vec![0]
    });
    let group = of!(OffsetFetchRequestGroup {
        group_id: "g".into(),
        topics: Some(vec![topic])
    });
    let request = of!(OffsetFetchRequest {
        groups: vec![group],
        require_stable: true
    });
    asked.ask("where it is in a topic that there is not", 10, request);
    let ids = vec![id.clone(), "none".into(), Str::default()];
    asked.ask(
        "where transactions are",
        0,
        of!(DescribeTransactionsRequest {
            transactional_ids: ids
        }),
    );
    // Another that does nothing.
    let request = of!(InitProducerIdRequest {
        transactional_id: Some("idle".into()),
        transaction_timeout_ms: 1000,
        producer_id: -1,
        producer_epoch: -1
    });
    asked.ask("one more id", 4, request);
    // Five seconds later.
    asked.alone.pass_until(5000);
    for (why, state, producers, duration, pattern) in [
        ("all transactions", "", vec![], -1, None),
        ("those that are open", "Ongoing", vec![], -1, None),
        ("those that were aborted", "CompleteAbort", vec![], -1, None),
        ("a state that there is not", "Asleep", vec![], -1, None),
        ("those of another producer", "", vec![999], -1, None),
        ("those of this one", "", vec![producer], -1, None),
        (
            "those that take longer than this one",
            "",
            vec![],
            5000,
            None,
        ),
        ("those that have taken an hour", "", vec![], 3_600_000, None),
        (
            "those that have taken longer than nothing",
            "",
            vec![],
            0,
            None,
        ),
        ("those whose id begins so", "", vec![], -1, Some("i.*")),
        ("an empty pattern is no filter", "", vec![], -1, Some("")),
        (
            "those whose id is a word",
            "",
            vec![],
            -1,
            Some(r"\w{1,249}"),
        ),
        ("a pattern that is none", "", vec![], -1, Some("(")),
    ] {
        let states = [state].into_iter().filter(|state| !state.is_empty());
        let request = ListTransactionsRequest {
            state_filters: states.map(Str::from).collect(),
            producer_id_filters: producers,
            duration_filter: duration,
            transactional_id_pattern: pattern.map(Str::from),
        };
        asked.ask(why, 2, request);
    }
    let topics = ["t", "none"].map(|name| TopicRequest {
        name: name.into(),
        partition_indexes: vec![0, 7],
    });
    asked.ask(
        "who writes",
        0,
        of!(DescribeProducersRequest {
            topics: topics.into()
        }),
    );
    for (why, epoch) in [
        ("an epoch to come", epoch + 1),
        ("it is committed", epoch),
        ("once more", epoch),
    ] {
        let request = EndTxnRequest {
            transactional_id: id.clone(),
            producer_id: producer,
            producer_epoch: epoch,
            committed: true,
            ..EndTxnRequest::default()
        };
        asked.ask(why, 3, request);
    }
    asked.compare("transactions");
}
