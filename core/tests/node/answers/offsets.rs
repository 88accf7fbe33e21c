//! Where groups are: kept by names and by ids, held fast by members, and told once it is stored.

use std::time::Duration;

use bytes::Bytes;
use highwater_core::TimerId;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::records::build::{NewRecord, Producer, transactional};
use highwater_core::wire::generated::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use highwater_core::wire::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use highwater_core::wire::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    EndTxnRequest, FindCoordinatorRequest, InitProducerIdRequest, JoinGroupRequest,
    ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest,
    SyncGroupRequest, TxnOffsetCommitRequest,
};
use highwater_core::wire::{Str, Uuid};

use super::Asked;
use crate::alone::{Alone, delete, one_batch, subscription};

const GROUP: Str = Str::from_static("g");
const ID: Str = Str::from_static("id");

/// A node that coordinates all groups and transactions, and has another topic of two partitions.
fn coordinator() -> Alone {
    let mut alone = Alone::with(|config| {
        config.keeps_offsets = false;
        (config.offsets_partitions, config.transactions_partitions) = (1, 1);
        (
            config.group_initial_rebalance_delay_ms,
            config.offset_metadata_max_bytes,
        ) = (0, 4);
    });
    alone.create_topic("u", 2, 1);
    for (key, key_type) in [(GROUP, 0), (ID, 1)] {
        let find = of!(FindCoordinatorRequest {
            key: key,
            key_type: key_type
        });
        alone.ask(3, Body::FindCoordinator(find));
    }
    alone
}

/// A topic by name or id, and of some of its partitions a word.
type Words<'a> = (&'a str, Uuid, &'a [(i32, &'a str)]);

/// Where the group is in partitions of topics, and a word on each.
fn commit(topics: &[Words<'_>]) -> OffsetCommitRequest {
    let partition = |&(partition_index, word): &(i32, &str)| {
        of!(OffsetCommitRequestPartition {
            partition_index: partition_index,
            committed_offset: 7,
            committed_leader_epoch: 3,
            committed_metadata: Some(word.into())
        })
    };
    let topic = |&(name, topic_id, partitions): &Words<'_>| {
        of!(OffsetCommitRequestTopic {
            name: name.into(),
            topic_id: topic_id,
            partitions: partitions.iter().map(partition).collect()
        })
    };
    of!(OffsetCommitRequest {
        group_id: GROUP,
        generation_id_or_member_epoch: -1,
        topics: topics.iter().map(topic).collect()
    })
}

#[test]
fn offsets_are_known_by_names_and_by_ids() {
    let alone = coordinator();
    let id = |name: &str| alone.node.image().topics[name].id;
    let (t, u, none) = (id("t"), id("u"), Uuid([9; 16]));
    let mut asked = Asked::new(alone);
    let all: &[(i32, &str)] = &[(0, "four"), (1, "éééé"), (-1, ""), (2, "")];
    asked.ask(
        "by names",
        9,
        commit(&[("t", t, &[(0, "")]), ("u", u, all), ("none", none, all)]),
    );
    let long: &[(i32, &str)] = &[(0, "fives"), (1, "ééééé")];
    asked.ask("by ids", 10, commit(&[("", u, long), ("", none, all)]));
    let parts = || vec![0, 1, 7, 0];
    for version in [8, 9, 10] {
        let named = |(name, topic_id): (&str, Uuid)| {
            of!(OffsetFetchRequestTopics {
                name: if version < 10 {
                    name.into()
                } else {
                    Str::default()
                },
                topic_id: topic_id,
                partition_indexes: parts()
            })
        };
        let some = [("u", u), ("t", t), ("none", none)].map(named);
        for topics in [None, Some(some.into())] {
            let group = of!(OffsetFetchRequestGroup {
                group_id: GROUP,
                topics: topics
            });
            asked.ask(
                "where it is",
                version,
                of!(OffsetFetchRequest {
                    groups: vec![group]
                }),
            );
        }
    }
    for version in [1, 2, 3, 7] {
        let named = |name: &str| {
            of!(OffsetFetchRequestTopic {
                name: name.into(),
                partition_indexes: parts()
            })
        };
        let all = (version > 1).then_some(None);
        let some = Some(Some(vec![named("u"), named("none")]));
        for topics in [all, some].into_iter().flatten() {
            let request = of!(OffsetFetchRequest {
                group_id: GROUP,
                topics: topics
            });
            asked.ask("where it is, to clients of old", version, request);
        }
    }
    asked.alone.ask(5, delete("u"));
    for version in [9, 10] {
        let group = of!(OffsetFetchRequestGroup {
            group_id: GROUP,
            topics: None
        });
        asked.ask(
            "a topic is gone",
            version,
            of!(OffsetFetchRequest {
                groups: vec![group]
            }),
        );
    }
    asked.compare("offsets");
}

#[test]
fn what_members_read_is_held_fast() {
    for (file, kind, metadata) in [
        ("readers-held", "consumer", subscription("t", "")),
        ("workers-held", "connect", Bytes::from_static(b"anything")),
    ] {
        let mut asked = Asked::new(coordinator());
        let join = of!(JoinGroupRequest {
            group_id: GROUP,
            session_timeout_ms: 10_000,
            protocol_type: kind.into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "range".into(),
                metadata
            }]
        });
        let joined = asked.alone.ask(3, Body::JoinGroup(join));
        let Reply::Body(Response::JoinGroup(joined)) = joined else {
            panic!("an answer of the same kind");
        };
        let sync = of!(SyncGroupRequest {
            group_id: GROUP,
            member_id: joined.member_id.clone(),
            generation_id: joined.generation_id
        });
        asked.alone.ask(3, Body::SyncGroup(sync));
        let request = OffsetCommitRequest {
            member_id: joined.member_id,
            generation_id_or_member_epoch: joined.generation_id,
            ..commit(&[("t", Uuid::ZERO, &[(0, "")]), ("u", Uuid::ZERO, &[(0, "")])])
        };
        asked.ask("where it is", 8, request.clone());
        let rows = |name: &str| OffsetDeleteRequestTopic {
            name: name.into(),
            partitions: [0, 2]
                .map(|partition_index| OffsetDeleteRequestPartition { partition_index })
                .into(),
        };
        let again = request;
        let request = of!(OffsetDeleteRequest {
            group_id: GROUP,
            topics: vec![rows("t"), rows("u"), rows("none")]
        });
        asked.ask("it is to be forgotten", 0, request);
        for types in ["classic", "consumer"] {
            let request = of!(ListGroupsRequest {
                types_filter: vec![types.into()]
            });
            asked.ask(types, 5, request);
        }
        let request = of!(DescribeGroupsRequest {
            groups: vec![GROUP, "none".into()],
            include_authorized_operations: true
        });
        asked.ask("it, and what is not there", 6, request);
        // What it does not read any more is forgotten after a week.
        asked.alone.ask(8, Body::OffsetCommit(again));
        asked.alone.pass(Duration::from_secs(8 * 24 * 60 * 60));
        let expiry = |timer: &TimerId| matches!(timer, TimerId::Expiry(_));
        let all: Vec<TimerId> = asked.alone.node.armed().filter(expiry).collect();
        all.into_iter().for_each(|timer| asked.alone.fire(timer));
        let (why, version, body) = readers().swap_remove(0);
        let left = asked.alone.ask(version, body);
        asked.note(why, &left);
        asked.compare(file);
    }
}

/// All that coordinators write down, each by itself.
fn changes(alone: &mut Alone) -> Vec<(&'static str, i16, Body)> {
    let Reply::Body(Response::InitProducerId(by)) = alone.ask(4, init(ID)) else {
        panic!("an answer of the same kind");
    };
    let (producer, epoch) = (by.producer_id, by.producer_epoch);
    let places = |name: &str| {
        vec![of!(AddPartitionsToTxnTopic {
            name: name.into(),
            partitions: vec![0]
        })]
    };
    let add = |name: &str| {
        of!(AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: ID,
            v3_and_below_producer_id: producer,
            v3_and_below_producer_epoch: epoch,
            v3_and_below_topics: places(name)
        })
    };
    let add_offsets = of!(AddOffsetsToTxnRequest {
        transactional_id: ID,
        producer_id: producer,
        producer_epoch: epoch,
        group_id: GROUP
    });
    alone.ask(3, Body::AddPartitionsToTxn(add("t")));
    alone.ask(
        3,
        Body::OffsetCommit(commit(&[("t", Uuid::ZERO, &[(0, "")])])),
    );
    let by_broker = of!(AddPartitionsToTxnTransaction {
        transactional_id: ID,
        producer_id: producer,
        producer_epoch: epoch,
        topics: places("u")
    });
    let forget = OffsetDeleteRequestTopic {
        name: "t".into(),
        partitions: vec![OffsetDeleteRequestPartition::default()],
    };
    let in_transaction = of!(TxnOffsetCommitRequestTopic {
        name: "t".into(),
        partitions: vec![TxnOffsetCommitRequestPartition::default()]
    });
    let end = of!(EndTxnRequest {
        transactional_id: ID,
        producer_id: producer,
        producer_epoch: epoch,
        committed: true
    });
    vec![
        (
            "where a group is",
            8,
            Body::OffsetCommit(commit(&[("t", Uuid::ZERO, &[(0, "")])])),
        ),
        (
            "that is forgotten",
            0,
            Body::OffsetDelete(of!(OffsetDeleteRequest {
                group_id: GROUP,
                topics: vec![forget]
            })),
        ),
        (
            "a group goes",
            2,
            Body::DeleteGroups(of!(DeleteGroupsRequest {
                groups_names: vec![GROUP, "none".into()]
            })),
        ),
        ("another id", 4, init("other".into())),
        (
            "a transaction writes to more",
            3,
            Body::AddPartitionsToTxn(add("u")),
        ),
        (
            "the same, as a broker says it",
            5,
            Body::AddPartitionsToTxn(of!(AddPartitionsToTxnRequest {
                transactions: vec![by_broker]
            })),
        ),
        ("and to a group", 3, Body::AddOffsetsToTxn(add_offsets)),
        (
            "where the group will be",
            5,
            Body::TxnOffsetCommit(of!(TxnOffsetCommitRequest {
                transactional_id: ID,
                group_id: GROUP,
                producer_id: producer,
                producer_epoch: epoch,
                generation_id_or_member_epoch: -1,
                topics: vec![in_transaction]
            })),
        ),
        ("it ends", 3, Body::EndTxn(end)),
    ]
}

fn init(id: Str) -> Body {
    Body::InitProducerId(of!(InitProducerIdRequest {
        transactional_id: Some(id),
        transaction_timeout_ms: 1000,
        producer_id: -1,
        producer_epoch: -1
    }))
}

/// Who reads what was just decided waits for the same.
fn readers() -> Vec<(&'static str, i16, Body)> {
    let topic = of!(OffsetFetchRequestTopic {
        name: "t".into(),
        partition_indexes: vec![0]
    });
    let group = of!(OffsetFetchRequestGroup {
        group_id: GROUP,
        topics: None
    });
    let by_group = of!(OffsetFetchRequest {
        groups: vec![group]
    });
    let single = of!(OffsetFetchRequest {
        group_id: GROUP,
        topics: Some(vec![topic])
    });
    vec![
        ("where it is now", 8, Body::OffsetFetch(by_group)),
        (
            "where it is now, to clients of old",
            5,
            Body::OffsetFetch(single),
        ),
    ]
}

#[test]
fn what_a_coordinator_decides_is_told_once_it_is_stored() {
    let mut alone = coordinator();
    let changes = changes(&mut alone);
    let mut asked = Asked::new(alone.clone());
    for (why, version, body) in changes {
        for end in ["it is stored", "its coordinator goes", "it takes too long"] {
            let mut alone = alone.clone();
            (alone.slow, alone.makeshift) = (true, true);
            let as_broker = why.ends_with("a broker says it");
            let mut ids = vec![if as_broker {
                alone.send_as_broker(version, body.clone())
            } else {
                alone.send(version, body.clone())
            }];
            for (_, version, body) in readers().into_iter().filter(|_| version == 8) {
                ids.push(alone.send(version, body));
            }
            assert!(alone.replies.is_empty(), "{why}: {:?}", alone.replies);
            match end {
                "it is stored" => {
                    (alone.slow, alone.makeshift) = (false, false);
                    alone.flush();
                }
                "its coordinator goes" => {
                    alone.elect("__consumer_offsets", -1);
                    alone.elect("__transaction_state", -1);
                }
                _ => ids.iter().for_each(|id| alone.fire(TimerId::Park(*id))),
            }
            for id in ids {
                let mut replies = alone.replies.iter();
                let reply = replies.find(|(replied, _)| *replied == id);
                let (_, reply) = reply.expect("it is told");
                asked.note(&format!("{why}: {end}"), reply);
            }
        }
    }
    asked.compare("stored");
}

/// A producer's records are not taken while its coordinator has yet to store that it writes there.
#[test]
fn who_writes_waits_until_its_coordinator_has_stored_where() {
    let mut alone = coordinator();
    let Reply::Body(Response::InitProducerId(by)) = alone.ask(4, init(ID)) else {
        panic!("an answer of the same kind");
    };
    let by = Producer {
        id: by.producer_id,
        epoch: by.producer_epoch,
        sequence: 0,
    };
    let Body::Produce(mut request) = crate::alone::produce_batch(one_batch(by)) else {
        panic!("it writes");
    };
    request.transactional_id = Some(ID);
    request.topics[0].partitions[0].batch = Ok(transactional(&[NewRecord::default()], by));
    alone.slow = true;
    alone.appended.clear();
    alone.send(12, Body::Produce(request));
    let is_of_client = |(topic, _): &(Str, u32)| **topic == *"t";
    assert!(!alone.appended.iter().any(is_of_client));
    alone.slow = false;
    alone.flush();
    assert!(alone.appended.iter().any(is_of_client));
}
