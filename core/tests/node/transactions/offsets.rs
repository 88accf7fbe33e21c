//! Offsets that a group commits in transactions (KIP-447).

use highwater_core::invariant::retold::Retold;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use highwater_core::wire::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use highwater_core::wire::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, DescribeGroupsRequest, JoinGroupRequest, OffsetCommitRequest,
    OffsetDeleteRequest, OffsetFetchRequest, TxnOffsetCommitRequest,
};
use highwater_core::{Lack, LogEvent};

use super::*;
use crate::alone::create_with;
use crate::judges::says;

/// Where the group is in partition 0, or why that is not told.
fn committed(alone: &mut Alone, require_stable: bool) -> (i16, i64) {
    let topic = OffsetFetchRequestTopics {
        name: "t".into(),
        partition_indexes: vec![0],
        ..OffsetFetchRequestTopics::default()
    };
    let request = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: GROUP,
            topics: Some(vec![topic]),
            ..OffsetFetchRequestGroup::default()
        }],
        require_stable,
        ..OffsetFetchRequest::default()
    };
    let Reply::Body(Response::OffsetFetch(response)) = alone.ask(8, Body::OffsetFetch(request))
    else {
        panic!("an answer of the same kind");
    };
    let row = &response.groups[0].topics[0].partitions[0];
    (row.error_code, row.committed_offset)
}

/// Commits an offset at once.
fn commit(alone: &mut Alone, offset: i64) {
    let request = OffsetCommitRequest {
        group_id: GROUP,
        topics: vec![OffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: offset,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    };
    alone.ask(5, Body::OffsetCommit(request));
}

/// Commits an offset in a transaction.
pub(super) fn commit_in(alone: &mut Alone, by: Producer, offset: i64) -> i16 {
    commit_as(alone, by, offset, ("", -1))
}

/// The same, for a member of the group in this generation.
fn commit_as(alone: &mut Alone, by: Producer, offset: i64, member: (&str, i32)) -> i16 {
    commit_with(alone, by, offset, |request| {
        request.member_id = member.0.into();
        request.generation_id_or_member_epoch = member.1;
    })
}

/// The same, with a changed request.
fn commit_with(
    alone: &mut Alone,
    by: Producer,
    offset: i64,
    change: impl FnOnce(&mut TxnOffsetCommitRequest),
) -> i16 {
    let mut request = TxnOffsetCommitRequest {
        transactional_id: ID,
        group_id: GROUP,
        producer_id: by.id,
        producer_epoch: by.epoch,
        topics: vec![TxnOffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![TxnOffsetCommitRequestPartition {
                committed_offset: offset,
                ..TxnOffsetCommitRequestPartition::default()
            }],
            ..TxnOffsetCommitRequestTopic::default()
        }],
        ..TxnOffsetCommitRequest::default()
    };
    change(&mut request);
    let has_id = request.topics[0].topic_id != Uuid::ZERO;
    let version = if has_id { 6 } else { 3 };
    match alone.ask(version, Body::TxnOffsetCommit(request)) {
        Reply::Body(Response::TxnOffsetCommit(response)) => {
            response.topics[0].partitions[0].error_code
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

/// A producer whose transaction writes offsets.
fn committer(alone: &mut Alone) -> Producer {
    let (_, by) = init(alone);
    add_group(alone, by);
    by
}

pub(super) fn add_group_request(by: Producer) -> Body {
    Body::AddOffsetsToTxn(AddOffsetsToTxnRequest {
        transactional_id: ID,
        producer_id: by.id,
        producer_epoch: by.epoch,
        group_id: GROUP,
        ..AddOffsetsToTxnRequest::default()
    })
}

/// A transaction writes where the group is from now on.
pub(super) fn add_group(alone: &mut Alone, by: Producer) {
    let answer = alone.ask(2, add_group_request(by));
    assert_eq!(code!(answer, AddOffsetsToTxn), 0);
}

#[test]
fn offsets_of_a_transaction_count_once_it_is_committed() {
    let mut alone = node();
    commit(&mut alone, 3);
    let by = committer(&mut alone);
    assert_eq!(commit_in(&mut alone, by, 5), 0);
    assert_eq!(committed(&mut alone, false), (0, 3));
    let open = ErrorCode::UnstableOffsetCommit.code();
    assert_eq!(committed(&mut alone, true), (open, -1));
    assert_eq!(end(&mut alone, by, true), 0);
    assert_eq!(committed(&mut alone, true), (0, 5));
    // What comes late is of no transaction.
    let refused = commit_in(&mut alone, by, 7);
    assert_ne!(refused, 0);
    assert_eq!(committed(&mut alone, true), (0, 5));
}

/// KIP-1319.
#[test]
fn offsets_are_committed_in_a_topic_that_is_named_by_its_id() {
    let mut alone = node();
    let by = committer(&mut alone);
    let id = partition(&alone, "t").topic_id;
    let code = commit_with(&mut alone, by, 5, |request| {
        (request.topics[0].name, request.topics[0].topic_id) = (Str::default(), id);
    });
    assert_eq!((code, end(&mut alone, by, true)), (0, 0));
    assert_eq!(committed(&mut alone, true), (0, 5));
}

#[test]
fn who_is_fenced_commits_no_offsets_and_nobody_need_be_asked() {
    let mut alone = node();
    let former = committer(&mut alone);
    assert_eq!(end_and_go_on(&mut alone, former, false).0, 0);
    alone.makeshift = true;
    alone.elect("__transaction_state", -1);
    let fenced = ErrorCode::InvalidProducerEpoch.code();
    assert_eq!(commit_in(&mut alone, former, 5), fenced);
}

#[test]
fn no_offsets_are_taken_while_too_few_are_in_sync() {
    let mut alone = Alone::with(|config| config.transactions_replication_factor = 1);
    alone.register(OTHER);
    alone.fire(TimerId::BrokerSession(OTHER));
    let configs = [("min.insync.replicas", "2")];
    alone.ask(7, create_with("__consumer_offsets", 1, 2, &configs));
    find(&mut alone);
    let by = committer(&mut alone);
    let again = ErrorCode::CoordinatorNotAvailable.code();
    assert_eq!(commit_in(&mut alone, by, 5), again);
}

#[test]
fn offsets_of_an_aborted_transaction_are_forgotten() {
    let mut alone = node();
    let by = committer(&mut alone);
    assert_eq!(commit_in(&mut alone, by, 5), 0);
    assert_eq!(end(&mut alone, by, false), 0);
    assert_eq!(committed(&mut alone, true), (0, -1));
}

#[test]
fn what_was_written_last_counts_before_a_restart_and_after() {
    let mut alone = node();
    let by = committer(&mut alone);
    assert_eq!(commit_in(&mut alone, by, 5), 0);
    commit(&mut alone, 9);
    assert_eq!(end(&mut alone, by, true), 0);
    assert_eq!(committed(&mut alone, true), (0, 9));
    alone.makeshift = true;
    for leader in [-1, 1] {
        alone.elect("__consumer_offsets", leader);
    }
    assert_eq!(committed(&mut alone, true), (0, 9));
}

#[test]
fn a_marker_that_comes_while_offsets_are_read_back_counts() {
    let mut alone = node();
    let by = committer(&mut alone);
    assert_eq!(commit_in(&mut alone, by, 5), 0);
    alone.makeshift = true;
    alone.elect("__consumer_offsets", -1);
    alone.reads_late = true;
    alone.elect("__consumer_offsets", 1);
    assert_eq!(end(&mut alone, by, true), 0);
    alone.reads_late = false;
    alone.give_read();
    assert_eq!(committed(&mut alone, true), (0, 5));
}

#[test]
fn who_is_no_member_any_more_commits_no_offsets_of_the_group() {
    let mut alone = node_with(|config| config.group_initial_rebalance_delay_ms = 0);
    let by = committer(&mut alone);
    let request = JoinGroupRequest {
        group_id: GROUP,
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 10_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            ..JoinGroupRequestProtocol::default()
        }],
        ..JoinGroupRequest::default()
    };
    let join = |alone: &mut Alone| match alone.ask(3, Body::JoinGroup(request.clone())) {
        Reply::Body(Response::JoinGroup(joined)) => joined,
        other => panic!("an answer of the same kind, not {other:?}"),
    };
    let joined = join(&mut alone);
    let unknown = ErrorCode::UnknownMemberId.code();
    assert_eq!(commit_as(&mut alone, by, 5, ("former", 1)), unknown);
    assert_eq!(commit_as(&mut alone, by, 5, ("former", -1)), unknown);
    assert_eq!(commit_as(&mut alone, by, 5, ("", 0)), unknown);
    let code = commit_with(&mut alone, by, 5, |request| {
        request.group_instance_id = Some("former".into());
    });
    assert_eq!(code, unknown);
    assert_eq!(committed(&mut alone, true), (0, -1));
    // Producers of old do not say for whom they commit.
    assert_eq!(commit_as(&mut alone, by, 5, ("", -1)), 0);
    // Who is one need not wait until it is told what to read: no producer expects that.
    let member = (&*joined.member_id, joined.generation_id);
    assert_eq!(commit_as(&mut alone, by, 5, member), 0);
    // Generations are not counted anew while that is open, however long the group is empty.
    fire(&mut alone, |timer| matches!(timer, TimerId::Session { .. }));
    alone.now = at(8 * 24 * 3_600_000);
    alone.fire(TimerId::Expiry(partition(&alone, "__consumer_offsets").id));
    assert_eq!(join(&mut alone).generation_id, 3);
}

#[test]
fn where_a_group_was_in_a_topic_that_is_gone_does_not_come_back() {
    let mut alone = node();
    commit(&mut alone, 3);
    let by = committer(&mut alone);
    assert_eq!(commit_in(&mut alone, by, 5), 0);
    alone.ask(5, delete("t"));
    alone.create_topic("t", 1, 1);
    assert_eq!(end(&mut alone, by, true), 0);
    assert_eq!(committed(&mut alone, true), (0, -1));
}

#[test]
fn a_deleted_offset_does_not_come_back_with_an_earlier_transaction() {
    for has_committed in [true, false] {
        let mut alone = node();
        if has_committed {
            commit(&mut alone, 3);
        }
        let by = committer(&mut alone);
        assert_eq!(commit_in(&mut alone, by, 5), 0);
        let request = OffsetDeleteRequest {
            group_id: GROUP,
            topics: vec![OffsetDeleteRequestTopic {
                name: "t".into(),
                partitions: vec![OffsetDeleteRequestPartition { partition_index: 0 }],
            }],
        };
        alone.ask(0, Body::OffsetDelete(request));
        assert_eq!(end(&mut alone, by, true), 0);
        assert_eq!(committed(&mut alone, true), (0, -1), "{has_committed}");
    }
}

#[test]
fn offsets_of_a_transaction_count_though_one_of_its_topics_is_gone() {
    let mut alone = node();
    alone.create_topic("u", 1, 1);
    let by = committer(&mut alone);
    for name in ["t", "u"] {
        let code = commit_with(&mut alone, by, 5, |request| {
            request.topics[0].name = name.into();
        });
        assert_eq!(code, 0);
    }
    alone.ask(5, delete("u"));
    assert_eq!(end(&mut alone, by, true), 0);
    assert_eq!(committed(&mut alone, true), (0, 5));
}

#[test]
fn a_group_is_there_from_when_a_transaction_moves_it() {
    let mut alone = node();
    let by = committer(&mut alone);
    assert_eq!(commit_in(&mut alone, by, 5), 0);
    let request = DescribeGroupsRequest {
        groups: vec![GROUP],
        ..DescribeGroupsRequest::default()
    };
    let answer = alone.ask(5, Body::DescribeGroups(request));
    let Reply::Body(Response::DescribeGroups(answer)) = answer else {
        panic!("an answer of the same kind");
    };
    assert_eq!(&*answer.groups[0].group_state, "Empty");
}

#[test]
fn offsets_of_a_transaction_that_no_batch_can_hold_are_refused() {
    let mut alone = node_with(|config| config.max_message_bytes = 2000);
    let by = committer(&mut alone);
    let code = commit_with(&mut alone, by, 5, |request| {
        request.topics[0].partitions[0].committed_metadata = Some("m".repeat(2000).into());
    });
    assert_eq!(code, ErrorCode::InvalidCommitOffsetSize.code());
    assert_eq!(committed(&mut alone, true), (0, -1));
}

/// Transactions must end for there to be room again. Groups can wait.
#[test]
fn who_comes_to_lead_on_a_full_disk_coordinates_transactions_and_no_groups() {
    let mut alone = node();
    for topic in ["__consumer_offsets", "__transaction_state"] {
        let id = partition(&alone, topic).id;
        alone.take(Event::Log(id, LogEvent::Unwritten(Lack::Room)));
        alone.elect(topic, 1);
    }
    assert_eq!(init(&mut alone).0, 0);
    let request = OffsetFetchRequest {
        group_id: GROUP,
        ..OffsetFetchRequest::default()
    };
    let answer = alone.ask(5, Body::OffsetFetch(request));
    assert_eq!(code!(answer, OffsetFetch), ErrorCode::NotCoordinator.code());
}

/// The judge is shown coordinators that have moved on, and none of what they wrote.
#[test]
fn what_a_coordinator_knows_and_has_not_written_is_seen() {
    let mut alone = node();
    let by = committer(&mut alone);
    let mut strays = |from: &str, change: &dyn Fn(&mut Alone)| {
        let mut retold = Retold::default();
        assert_eq!(retold.check(&alone.node), Ok(()));
        change(&mut alone);
        says(retold.check(&alone.node), from);
    };
    strays("__consumer_offsets", &|alone| commit(alone, 3));
    strays("__consumer_offsets", &|alone| _ = commit_in(alone, by, 5));
    strays("__transaction_state", &|alone| _ = add(alone, by));
}
