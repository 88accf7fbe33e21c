//! Groups and their offsets, on a node that is alone: what is too large, and what is asked twice.

use bytes::Bytes;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::Record;
use highwater_core::replica::{Partition, State};
use highwater_core::wire::Str;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use highwater_core::wire::generated::offset_fetch_request::OffsetFetchRequestTopic;
use highwater_core::wire::generated::sync_group_request::SyncGroupRequestAssignment;
use highwater_core::wire::generated::{
    DeleteGroupsRequest, FindCoordinatorRequest, JoinGroupRequest, JoinGroupResponse,
    LeaveGroupRequest, ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest,
    OffsetFetchRequest, PartitionChangeRecord, RemoveTopicRecord, SyncGroupRequest,
};
use highwater_core::{BrokerId, ErrorCode, Event, Fault, ReqId, Time, TimerId};

use crate::alone::{Alone, delete};

mod deleted_records;
mod members;
mod read_back;

const GROUP: Str = Str::from_static("g");

/// Partitions of the topic whose offsets are committed.
const PARTITIONS: i32 = 300;

/// Epoch of the leader that was read from.
const EPOCH: i32 = 3;

/// A node whose coordinator is ready.
fn coordinator() -> Alone {
    coordinator_with(0)
}

/// The same; the first rebalance of a group waits so long for more members.
fn coordinator_with(initial_delay_ms: u32) -> Alone {
    coordinator_of(|config| {
        config.group_initial_rebalance_delay_ms = initial_delay_ms;
        config.keeps_offsets = false;
    })
}

fn coordinator_of(change: impl FnOnce(&mut highwater_core::Config)) -> Alone {
    let mut alone = Alone::with(|config| {
        config.offsets_partitions = 1;
        change(config);
    });
    alone.create_topic("wide", PARTITIONS, 1);
    let find = FindCoordinatorRequest {
        key: GROUP,
        ..FindCoordinatorRequest::default()
    };
    alone.ask(1, Body::FindCoordinator(find));
    alone
}

/// Commits offset 7 in so many partitions, each with metadata of so many bytes; the codes that come back.
fn commit(alone: &mut Alone, partitions: i32, bytes: usize) -> Vec<i16> {
    commit_with(alone, partitions, &"m".repeat(bytes))
}

fn commit_with(alone: &mut Alone, partitions: i32, metadata: &str) -> Vec<i16> {
    let Reply::Body(Response::OffsetCommit(response)) =
        alone.ask(5, commit_request(partitions, metadata))
    else {
        panic!("an answer of the same kind");
    };
    let rows = response.topics.iter().flat_map(|topic| &topic.partitions);
    let mut codes: Vec<i16> = rows.map(|row| row.error_code).collect();
    codes.dedup();
    codes
}

fn commit_request(partitions: i32, metadata: &str) -> Body {
    let metadata = Str::from(metadata);
    let partition = |partition_index| OffsetCommitRequestPartition {
        partition_index,
        committed_offset: 7,
        committed_leader_epoch: EPOCH,
        committed_metadata: Some(metadata.clone()),
        ..OffsetCommitRequestPartition::default()
    };
    let topic = OffsetCommitRequestTopic {
        name: "wide".into(),
        partitions: (0..partitions).map(partition).collect(),
        ..OffsetCommitRequestTopic::default()
    };
    Body::OffsetCommit(OffsetCommitRequest {
        group_id: GROUP,
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    })
}

/// Where the group is in partition 0.
fn committed(alone: &mut Alone) -> i64 {
    let topic = OffsetFetchRequestTopic {
        name: "wide".into(),
        partition_indexes: vec![0],
        ..OffsetFetchRequestTopic::default()
    };
    let request = OffsetFetchRequest {
        group_id: GROUP,
        topics: Some(vec![topic]),
        ..OffsetFetchRequest::default()
    };
    let Reply::Body(Response::OffsetFetch(response)) = alone.ask(5, Body::OffsetFetch(request))
    else {
        panic!("an answer of the same kind");
    };
    let row = &response.topics[0].partitions[0];
    let epoch = if row.committed_offset < 0 { -1 } else { EPOCH };
    assert_eq!(row.committed_leader_epoch, epoch);
    row.committed_offset
}

/// The longest batch that the coordinator has written so far.
fn longest(alone: &Alone) -> u32 {
    let of_offsets = alone
        .appended
        .iter()
        .filter(|(topic, _)| &**topic == "__consumer_offsets");
    of_offsets.map(|(_, len)| *len).max().unwrap_or(0)
}

#[test]
fn a_commit_that_no_batch_can_hold_is_refused_and_changes_nothing() {
    let mut alone = coordinator();
    let refused = ErrorCode::InvalidCommitOffsetSize.code();
    assert_eq!(commit(&mut alone, PARTITIONS, 4000), [refused]);
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(commit(&mut alone, PARTITIONS + 1, 4000), [refused, unknown]);
    assert_eq!(committed(&mut alone), -1);
    assert_eq!(commit(&mut alone, 200, 4000), [0]);
    assert_eq!(committed(&mut alone), 7);
}

/// It would not be committed, and whoever asks where any group is would wait for it.
#[test]
fn who_commits_while_too_few_replicas_are_in_sync_is_refused() {
    let mut alone = Alone::with(|config| {
        config.offsets_partitions = 1;
        (
            config.offsets_replication_factor,
            config.min_insync_replicas,
        ) = (2, 2);
    });
    alone.create_topic("wide", PARTITIONS, 1);
    alone.register(BrokerId(2));
    let find = FindCoordinatorRequest {
        key: GROUP,
        ..FindCoordinatorRequest::default()
    };
    alone.ask(1, Body::FindCoordinator(find));
    let topic_id = alone.node.image().topics["__consumer_offsets"].id;
    alone.learn_of(Record::PartitionChange(PartitionChangeRecord {
        topic_id,
        isr: Some(vec![1]),
        new_leader: true,
        leader: 1,
        ..PartitionChangeRecord::default()
    }));
    let refused = ErrorCode::CoordinatorNotAvailable.code();
    assert_eq!(commit(&mut alone, 1, 0), [refused]);
    assert_eq!(committed(&mut alone), -1, "at once");
}

#[test]
fn the_characters_count_of_what_is_kept_with_an_offset() {
    let mut alone = coordinator();
    assert_eq!(commit_with(&mut alone, 1, &"ü".repeat(4096)), [0]);
    let refused = ErrorCode::OffsetMetadataTooLarge.code();
    assert_eq!(commit_with(&mut alone, 1, &"ü".repeat(4097)), [refused]);
}

#[test]
fn what_is_deleted_takes_as_many_batches_as_it_needs() {
    let mut alone = Alone::with(|config| {
        config.offsets_partitions = 1;
        config.max_message_bytes = 20_000;
    });
    alone.create_topic("wide", PARTITIONS, 1);
    let find = FindCoordinatorRequest {
        key: GROUP,
        ..FindCoordinatorRequest::default()
    };
    alone.ask(1, Body::FindCoordinator(find));
    // Piece by piece, more than one batch can hold.
    for _ in 0..2 {
        assert_eq!(commit(&mut alone, 100, 50), [0]);
    }
    let request = DeleteGroupsRequest {
        groups_names: vec![GROUP],
        ..DeleteGroupsRequest::default()
    };
    alone.ask(2, Body::DeleteGroups(request));
    assert_eq!(committed(&mut alone), -1);
    assert!(longest(&alone) <= 20_000);
}

/// Joins as a new member (version 3 asks for no second join).
fn join(alone: &mut Alone, member: &str, metadata: usize) -> ReqId {
    join_within(alone, member, metadata, 10_000)
}

/// The same, of a member that may take so long to join again.
fn join_within(alone: &mut Alone, member: &str, metadata: usize, rebalance_ms: i32) -> ReqId {
    alone.send(3, join_request(member, metadata, rebalance_ms))
}

fn join_request(member: &str, metadata: usize, rebalance_ms: i32) -> Body {
    let protocol = JoinGroupRequestProtocol {
        name: "range".into(),
        metadata: Bytes::from(vec![1; metadata]),
        ..JoinGroupRequestProtocol::default()
    };
    Body::JoinGroup(JoinGroupRequest {
        group_id: GROUP,
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: rebalance_ms,
        member_id: member.into(),
        protocol_type: "consumer".into(),
        protocols: vec![protocol],
        ..JoinGroupRequest::default()
    })
}

fn joined(alone: &mut Alone, id: ReqId) -> JoinGroupResponse {
    let at = alone.replies.iter().position(|(replied, _)| *replied == id);
    match alone.replies.remove(at.expect("an answer")) {
        (_, Reply::Body(Response::JoinGroup(response))) => response,
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

#[test]
fn who_is_unknown_brings_no_group_into_being() {
    let mut alone = coordinator();
    let id = join(&mut alone, "ghost", 10);
    let unknown = ErrorCode::UnknownMemberId.code();
    assert_eq!(joined(&mut alone, id).error_code, unknown);
    assert_eq!(listed(&mut alone, ""), 0);
}

/// How many groups are listed that are in this state, or in any.
fn listed(alone: &mut Alone, state: &'static str) -> usize {
    let states = [Str::from_static(state)];
    let request = ListGroupsRequest {
        states_filter: states.into_iter().filter(|one| !one.is_empty()).collect(),
        ..ListGroupsRequest::default()
    };
    match alone.ask(5, Body::ListGroups(request)) {
        Reply::Body(Response::ListGroups(listed)) => listed.groups.len(),
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

#[test]
fn groups_are_listed_by_their_state() {
    let mut alone = coordinator();
    let id = join(&mut alone, "", 10);
    joined(&mut alone, id);
    let states = ["", "completingrebalance", "Stable"];
    assert_eq!(states.map(|state| listed(&mut alone, state)), [1, 1, 0]);
}

/// Batches that the coordinator has written so far.
fn written(alone: &Alone) -> usize {
    let topics = alone.appended.iter().map(|(topic, _)| topic);
    topics
        .filter(|topic| &***topic == "__consumer_offsets")
        .count()
}

#[test]
fn where_a_group_was_in_a_topic_goes_with_the_topic() {
    let mut alone = coordinator();
    assert_eq!(commit(&mut alone, 3, 0), [0]);
    let before = written(&alone);
    alone.ask(5, delete("wide"));
    assert_eq!(written(&alone), before + 1, "whoever leads next must know");
    alone.create_topic("wide", PARTITIONS, 1);
    assert_eq!(committed(&mut alone), -1);
    assert_eq!(commit(&mut alone, 1, 0), [0]);
    assert_eq!(committed(&mut alone), 7);
    let untouched = written(&alone);
    alone.create_topic("narrow", 1, 1);
    assert_eq!(written(&alone), untouched);
    assert_eq!(committed(&mut alone), 7);
}

#[test]
fn a_coordinator_that_reads_its_log_forgets_what_was_in_topics_that_are_gone() {
    for created_again in [false, true] {
        let mut alone = coordinator();
        assert_eq!(commit(&mut alone, 3, 0), [0]);
        // The topic goes, and its successor comes, while the coordinator is nobody.
        alone.elect("__consumer_offsets", -1);
        alone.ask(5, delete("wide"));
        if created_again {
            alone.create_topic("wide", PARTITIONS, 1);
        }
        let before = written(&alone);
        alone.elect("__consumer_offsets", 1);
        assert_eq!(committed(&mut alone), -1);
        assert_eq!(written(&alone), before + 1);
    }
}

#[test]
fn a_coordinator_that_was_away_forgets_what_was_in_topics_that_are_gone() {
    let mut alone = coordinator();
    assert_eq!(commit(&mut alone, 3, 0), [0]);
    let topic_id = alone.node.image().topics["wide"].id;
    let gone = RemoveTopicRecord {
        topic_id,
        ..RemoveTopicRecord::default()
    };
    alone.come_back(vec![Record::RemoveTopic(gone)]);
    assert_eq!(committed(&mut alone), -1);
}

const DAY_MS: i64 = 24 * 3_600_000;

/// So many days pass, and the coordinator looks what has expired.
fn days_pass(alone: &mut Alone, days: i64) {
    alone.pass_until(alone.now.wall.0 + days * DAY_MS);
    let is_offsets = |partition: &&Partition| &*partition.topic == "__consumer_offsets";
    let offsets = alone.node.partitions().find(is_offsets);
    let log = offsets.expect("it is here").id;
    alone.fire(TimerId::Expiry(log));
}

#[test]
fn offsets_of_a_group_that_never_had_members_expire() {
    let mut alone = coordinator();
    commit(&mut alone, 2, 0);
    days_pass(&mut alone, 6);
    assert_eq!(committed(&mut alone), 7);
    days_pass(&mut alone, 2);
    assert_eq!(committed(&mut alone), -1);
}

#[test]
fn by_default_an_abandoned_group_keeps_its_offsets_and_has_no_lag() {
    let mut alone = coordinator_of(|_| {});
    commit(&mut alone, 2, 0);
    for (days, lags) in [(6, 2), (400, 0)] {
        days_pass(&mut alone, days);
        assert_eq!(committed(&mut alone), 7);
        assert_eq!(
            alone.node.offsets_seen(alone.now.wall, None, 10).len(),
            lags
        );
    }
}

#[test]
fn the_retention_time_of_an_old_offset_commit_replaces_the_brokers() {
    for (days, keeps_offsets) in [(2, true), (2, false), (30, false)] {
        let mut alone = coordinator_of(|config| config.keeps_offsets = keeps_offsets);
        let Body::OffsetCommit(mut request) = commit_request(1, "") else {
            panic!("not an OffsetCommit request");
        };
        request.retention_time_ms = days * DAY_MS;
        alone.ask(2, Body::OffsetCommit(request));
        // The next coordinator must find the retention time in the log.
        alone.elect("__consumer_offsets", 1);
        days_pass(&mut alone, days - 1);
        assert_eq!(committed(&mut alone), 7, "{days} days");
        days_pass(&mut alone, 1);
        assert_eq!(committed(&mut alone), -1, "{days} days");
    }
}

/// It may be gone at any moment, and says then that all it has is on stable storage.
#[test]
fn a_coordinator_that_stops_writes_nothing_more() {
    let mut alone = coordinator();
    commit(&mut alone, 2, 0);
    alone.take(Event::Stop);
    alone.appended.clear();
    days_pass(&mut alone, 8);
    alone.learn_of(Record::RemoveTopic(RemoveTopicRecord {
        topic_id: alone.node.image().topics["wide"].id,
        ..RemoveTopicRecord::default()
    }));
    assert_eq!(alone.appended, []);
}

#[test]
fn an_administrator_has_it_forgotten_where_a_group_was() {
    let mut alone = coordinator();
    commit(&mut alone, 2, 0);
    // Who was only given an id reads nothing.
    alone.ask(4, join_request("", 10, 10_000));
    let mut forget = |group_id: &Str, partition_index| {
        let row = OffsetDeleteRequestPartition {
            partition_index,
            ..OffsetDeleteRequestPartition::default()
        };
        let request = OffsetDeleteRequest {
            group_id: group_id.clone(),
            topics: vec![OffsetDeleteRequestTopic {
                name: "wide".into(),
                partitions: vec![row],
                ..OffsetDeleteRequestTopic::default()
            }],
            ..OffsetDeleteRequest::default()
        };
        let answer = alone.ask(0, Body::OffsetDelete(request));
        let Reply::Body(Response::OffsetDelete(told)) = answer else {
            panic!("an answer of the same kind");
        };
        let mut rows = told.topics.iter().flat_map(|topic| &topic.partitions);
        let row = rows.next().map(|row| row.error_code);
        (told.error_code, row, committed(&mut alone))
    };
    let unknown = ErrorCode::GroupIdNotFound.code();
    assert_eq!(forget(&"h".into(), 0), (unknown, None, 7));
    assert_eq!(forget(&GROUP, 1), (0, Some(0), 7));
    assert_eq!(forget(&GROUP, 0), (0, Some(0), -1));
}

#[test]
fn nothing_expires_while_a_coordinator_reads_its_log() {
    let mut alone = coordinator();
    // More than is read at a time, twice: the older is all that is known of at first.
    assert_eq!(commit(&mut alone, 20, 4000), [0]);
    alone.pass_until(alone.now.wall.0 + 8 * DAY_MS);
    assert_eq!(commit(&mut alone, 20, 4000), [0]);
    alone.elect("__consumer_offsets", -1);
    alone.reads_late = true;
    alone.elect("__consumer_offsets", 1);
    alone.give_read();
    days_pass(&mut alone, 0);
    alone.reads_late = false;
    alone.give_read();
    for leader in [-1, 1] {
        alone.elect("__consumer_offsets", leader);
    }
    assert_eq!(committed(&mut alone), 7);
}

/// So it is fetched anew, which one whose disk has failed is not.
#[test]
fn a_log_that_its_coordinator_cannot_make_out_is_damaged() {
    let mut alone = coordinator();
    commit(&mut alone, 2, 0);
    alone.reads_late = true;
    alone.elect("__consumer_offsets", 1);
    let Some(Event::Read(_, bytes)) = alone.read.first_mut() else {
        panic!("it reads its log");
    };
    bytes.truncate(70);
    alone.give_read();
    let failed = alone.node.offline().next().map(Partition::state);
    assert!(matches!(failed, Some(State::Failed(Fault::Damaged { .. }))));
}

#[test]
fn a_group_that_reads_keeps_its_offsets() {
    let mut alone = coordinator();
    commit(&mut alone, 2, 0);
    let first = join(&mut alone, "", 10);
    let member = joined(&mut alone, first).member_id;
    let second = join(&mut alone, &member, 10);
    days_pass(&mut alone, 30);
    assert_eq!(committed(&mut alone), 7, "amid a rebalance");
    let generation_id = joined(&mut alone, second).generation_id;
    let sync = SyncGroupRequest {
        group_id: GROUP,
        generation_id,
        member_id: member.clone(),
        ..SyncGroupRequest::default()
    };
    alone.send(3, Body::SyncGroup(sync));
    days_pass(&mut alone, 30);
    assert_eq!(committed(&mut alone), 7, "while it reads");
    let leave = LeaveGroupRequest {
        group_id: GROUP,
        member_id: member,
        ..LeaveGroupRequest::default()
    };
    alone.ask(2, Body::LeaveGroup(leave));
    days_pass(&mut alone, 6);
    assert_eq!(committed(&mut alone), 7, "it was there six days ago");
    days_pass(&mut alone, 2);
    assert_eq!(committed(&mut alone), -1);
    let groups = |alone: &Alone| {
        alone
            .node
            .coordinators()
            .map(|one| one.state.groups.len())
            .sum::<usize>()
    };
    assert_eq!(groups(&alone), 0, "nothing is left of it");
}

#[test]
fn a_consumer_without_a_group_commits_but_nobody_joins() {
    let mut alone = coordinator();
    let id = alone.send(5, Body::JoinGroup(JoinGroupRequest::default()));
    let refused = ErrorCode::InvalidGroupId.code();
    assert_eq!(joined(&mut alone, id).error_code, refused);
    let topic = OffsetCommitRequestTopic {
        name: "wide".into(),
        partitions: vec![OffsetCommitRequestPartition::default()],
        ..OffsetCommitRequestTopic::default()
    };
    let request = OffsetCommitRequest {
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    };
    let Reply::Body(Response::OffsetCommit(answer)) = alone.ask(5, Body::OffsetCommit(request))
    else {
        panic!("an answer of the same kind");
    };
    assert_eq!(answer.topics[0].partitions[0].error_code, 0);
    let find = Body::FindCoordinator(FindCoordinatorRequest::default());
    let Reply::Body(Response::FindCoordinator(found)) = alone.ask(1, find) else {
        panic!("an answer of the same kind");
    };
    assert_eq!(found.error_code, 0);
}

#[test]
fn offsets_are_kept_as_long_as_said_from_when_a_group_was_left() {
    let mut alone = coordinator();
    commit(&mut alone, 1, 0);
    let id = join(&mut alone, "", 10);
    let member_id = joined(&mut alone, id).member_id;
    alone.pass_until(alone.now.wall.0 + 8 * DAY_MS);
    let leave = LeaveGroupRequest {
        group_id: GROUP,
        member_id,
        ..LeaveGroupRequest::default()
    };
    alone.ask(2, Body::LeaveGroup(leave));
    // Whoever coordinates next must know when that was.
    for leader in [-1, 1] {
        alone.elect("__consumer_offsets", leader);
    }
    days_pass(&mut alone, 6);
    assert_eq!(committed(&mut alone), 7);
    days_pass(&mut alone, 2);
    assert_eq!(committed(&mut alone), -1);
}

/// It followed when the end of its log came, which cannot be read before it is written.
#[test]
fn a_coordinator_answers_once_all_of_its_log_is_written_and_read() {
    let mut alone = coordinator();
    alone.makeshift = true;
    alone.stuck = true;
    alone.send(5, commit_request(1, ""));
    for leader in [-1, 1] {
        alone.elect("__consumer_offsets", leader);
    }
    alone.replies.clear();
    let loads = ErrorCode::CoordinatorLoadInProgress.code();
    assert_eq!(commit(&mut alone, 1, 1), [loads]);
    alone.stuck = false;
    alone.flush();
    assert_eq!(committed(&mut alone), 7);
}

#[test]
fn a_coordinator_goes_with_its_topic() {
    let mut alone = coordinator();
    assert_eq!(commit(&mut alone, 1, 0), [0]);
    alone.ask(5, delete("__consumer_offsets"));
    assert_eq!(alone.node.coordinators().count(), 0);
}

#[test]
fn a_full_group_rejects_new_members_only() {
    let mut alone = Alone::with(|config| {
        (
            config.offsets_partitions,
            config.group_initial_rebalance_delay_ms,
        ) = (1, 0);
        config.group_max_size = 1;
    });
    let find = FindCoordinatorRequest {
        key: GROUP,
        ..FindCoordinatorRequest::default()
    };
    alone.ask(1, Body::FindCoordinator(find));
    let mut joins = |member: &str| {
        let id = join(&mut alone, member, 10);
        joined(&mut alone, id)
    };
    let first = joins("");
    assert_eq!(joins("").error_code, ErrorCode::GroupMaxSizeReached.code());
    assert_eq!(joins(&first.member_id).error_code, 0);
}
