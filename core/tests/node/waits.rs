//! Who waits is answered as soon as what it waits for is there, and for nothing else.

use std::time::Duration;

use bytes::Bytes;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::Record;
use highwater_core::records::build::NewRecord;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::{
    CreateTopicsRequest, DeleteTopicsRequest, FetchRequest, IncrementalAlterConfigsRequest,
    MetadataRequest, PartitionChangeRecord,
};
use highwater_core::{
    BrokerId, ErrorCode, Event, Fault, LogEvent, MetaEvent, Offset, QuorumRole, ReqId, TimerId,
};

use crate::alone::{Alone, create, delete, delete_below, produce_of};

const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);

/// A broker that leads a partition of topic `both`, which another follows, and the partition's number.
pub(crate) fn led() -> (Alone, i32) {
    let mut alone = Alone::new();
    alone.register(OTHER);
    alone.create_topic("both", 2, 2);
    let partitions = alone.node.image().topics["both"].partitions.iter();
    let mut leaders = partitions.map(|partition| partition.leader);
    let number = leaders.position(|leader| leader == Some(ME));
    alone.replies.clear();
    (alone, number.expect("each leads one of them") as i32)
}

/// Sends a record to each of these partitions, which all that are in sync are to have.
fn produce(alone: &mut Alone, partitions: &[(&str, i32)]) -> ReqId {
    produce_with(alone, -1, partitions)
}

fn produce_with(alone: &mut Alone, acks: i16, partitions: &[(&str, i32)]) -> ReqId {
    let record = NewRecord {
        value: Some(Bytes::from_static(b"v")),
        ..NewRecord::default()
    };
    alone.send(9, produce_of(record, acks, 1000, partitions))
}

/// The follower has stored all up to `end`, and its log begins at `start`. The code that it is told, if any.
pub(crate) fn follow(alone: &mut Alone, number: i32, start: Offset, end: Offset) -> Option<i16> {
    follow_with(alone, ("both", number), end, |asked| {
        asked.log_start_offset = start
    })
}

/// The same for a partition of any topic, with a changed request.
pub(crate) fn follow_with(
    alone: &mut Alone,
    (topic, number): (&str, i32),
    end: Offset,
    change: impl FnOnce(&mut FetchPartition),
) -> Option<i16> {
    let topic = &alone.node.image().topics[topic];
    let mut partition = FetchPartition {
        partition: number,
        current_leader_epoch: topic.partitions[number as usize].leader_epoch,
        fetch_offset: end,
        flushed_end: end,
        ..FetchPartition::default()
    };
    change(&mut partition);
    let request = FetchRequest {
        replica_state: ReplicaState {
            replica_id: OTHER.0,
            replica_epoch: alone.node.image().broker_epoch(OTHER).expect("registered"),
            ..ReplicaState::default()
        },
        topics: vec![FetchTopic {
            topic_id: topic.id,
            partitions: vec![partition],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    };
    let id = alone.send_as_broker(17, Body::Fetch(request));
    let at = alone.replies.iter().position(|(replied, _)| *replied == id);
    let Reply::Fetch(reply) = alone.replies.remove(at?).1 else {
        panic!("an answer of the same kind");
    };
    Some(reply.response.responses.first()?.partitions[0].error_code)
}

/// The controller changes who is in sync, or who leads.
pub(crate) fn change(alone: &mut Alone, number: i32, isr: &[BrokerId], leader: Option<BrokerId>) {
    let change = PartitionChangeRecord {
        topic_id: alone.node.image().topics["both"].id,
        partition: number,
        isr: Some(isr.iter().map(|id| id.0).collect()),
        new_leader: leader.is_some(),
        leader: leader.map_or(-1, |id| id.0),
        ..PartitionChangeRecord::default()
    };
    alone.learn_of(Record::PartitionChange(change));
}

/// The codes of the answer to a produce, if it has come.
pub(crate) fn codes(alone: &mut Alone, id: ReqId) -> Option<Vec<i16>> {
    let at = alone.replies.iter().position(|(replied, _)| *replied == id);
    let Reply::Body(Response::Produce(answer)) = alone.replies.remove(at?).1 else {
        panic!("an answer of the same kind");
    };
    let rows = answer.responses.iter();
    let rows = rows.flat_map(|topic| &topic.partition_responses);
    Some(rows.map(|row| row.error_code).collect())
}

/// A leader of three committed records that is asked to delete two of them: who asked waits for the follower.
fn deleting() -> (Alone, i32, ReqId) {
    let (mut alone, number) = led();
    for _ in 0..3 {
        produce(&mut alone, &[("both", number)]);
    }
    follow(&mut alone, number, 0, 3);
    alone.replies.clear();
    let id = alone.send(2, delete_below("both", number, 2));
    assert!(alone.replies.is_empty(), "the follower still has them");
    (alone, number, id)
}

fn is_deleted(alone: &Alone, id: ReqId) -> bool {
    let answer = alone.replies.iter().find(|(replied, _)| *replied == id);
    answer.is_some_and(|(_, reply)| match reply {
        Reply::Body(Response::DeleteRecords(answer)) => {
            let row = &answer.topics[0].partitions[0];
            (row.error_code, row.low_watermark) == (0, 2)
        }
        _ => false,
    })
}

#[test]
fn who_deletes_records_is_sent_to_the_next_leader() {
    let (mut alone, number, _) = deleting();
    change(&mut alone, number, &[ME, OTHER], Some(OTHER));
    let Some((_, Reply::Body(Response::DeleteRecords(answer)))) = alone.replies.pop() else {
        panic!("it waits on");
    };
    let code = answer.topics[0].partitions[0].error_code;
    assert_eq!(code, ErrorCode::NotLeaderOrFollower.code());
}

#[test]
fn who_has_less_than_no_time_waits_for_no_follower() {
    let (mut alone, number, _) = deleting();
    let Body::DeleteRecords(mut deletion) = delete_below("both", number, 3) else {
        panic!("a deletion");
    };
    deletion.timeout_ms = -1;
    let record = produce_of(NewRecord::default(), -1, -1, &[("both", number)]);
    for (version, body) in [(2, Body::DeleteRecords(deletion)), (9, record)] {
        let id = alone.send(version, body);
        alone.expire();
        assert_eq!(alone.replies.pop().map(|(id, _)| id), Some(id));
    }
}

#[test]
fn records_are_deleted_once_the_follower_has_deleted_them() {
    let (mut alone, number, id) = deleting();
    follow(&mut alone, number, 2, 3);
    assert!(is_deleted(&alone, id));
}

#[test]
fn nobody_waits_for_a_follower_to_delete_that_is_out_of_sync() {
    let (mut alone, number, id) = deleting();
    change(&mut alone, number, &[ME], None);
    assert!(is_deleted(&alone, id));
}

/// Sets a config of topic `both`.
fn configure(alone: &mut Alone, name: &str, value: &str) {
    let config = AlterableConfig {
        name: name.into(),
        value: Some(value.into()),
        ..AlterableConfig::default()
    };
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: 2,
            resource_name: "both".into(),
            configs: vec![config],
            ..AlterConfigsResource::default()
        }],
        ..IncrementalAlterConfigsRequest::default()
    };
    alone.send(1, Body::from(request));
}

#[test]
fn what_waits_for_more_replicas_is_committed_once_fewer_are_enough() {
    let (mut alone, number) = led();
    configure(&mut alone, "min.insync.replicas", "2");
    let id = produce(&mut alone, &[("both", number)]);
    change(&mut alone, number, &[ME], None);
    assert_eq!(codes(&mut alone, id), None);
    configure(&mut alone, "min.insync.replicas", "1");
    assert_eq!(codes(&mut alone, id), Some(vec![0]));
}

#[test]
fn a_partition_that_moves_on_takes_no_other_with_it() {
    let (mut alone, number) = led();
    alone.slow = true;
    let id = produce(&mut alone, &[("t", 0), ("both", number)]);
    change(&mut alone, number, &[ME, OTHER], Some(OTHER));
    assert_eq!(codes(&mut alone, id), None, "`t` is not stored yet");
    alone.flush();
    let moved = ErrorCode::NotLeaderOrFollower.code();
    assert_eq!(codes(&mut alone, id), Some(vec![0, moved]));
}

#[test]
fn nobody_waits_for_the_logs_of_a_topic_that_is_gone() {
    let mut alone = Alone::new();
    // The disk is slow to open what is new.
    alone.unread = true;
    alone.replies.clear();
    let topic = CreatableTopic {
        name: "brief".into(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let create = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 1000,
        ..CreateTopicsRequest::default()
    };
    let created = alone.send(7, Body::from(create));
    assert!(alone.replies.is_empty(), "its log does not open yet");
    let delete = DeleteTopicsRequest {
        topic_names: vec!["brief".into()],
        timeout_ms: 1000,
        ..DeleteTopicsRequest::default()
    };
    alone.send(5, Body::from(delete));
    assert!(alone.replies.iter().any(|(id, _)| *id == created));
}

#[test]
fn who_asks_for_one_replica_is_content_with_one() {
    let (mut alone, number) = led();
    configure(&mut alone, "min.insync.replicas", "2");
    change(&mut alone, number, &[ME], None);
    let few = ErrorCode::NotEnoughReplicas.code();
    for (acks, code) in [(1, 0), (-1, few)] {
        let id = produce_with(&mut alone, acks, &[("both", number)]);
        assert_eq!(codes(&mut alone, id), Some(vec![code]), "acks={acks}");
    }
}

#[test]
fn a_follower_that_does_not_say_where_it_begins_stops_nobody() {
    let (mut alone, number) = led();
    let id = produce(&mut alone, &[("both", number)]);
    follow(&mut alone, number, -1, 0);
    assert_eq!(codes(&mut alone, id), None);
    follow(&mut alone, number, -1, 1);
    assert_eq!(codes(&mut alone, id), Some(vec![0]));
}

/// Each has a place of its own in the log, and the answer is looked at once for each.
#[test]
fn very_many_batches_of_one_request_are_answered_together() {
    const BATCHES: usize = 100_000;
    let (mut alone, number) = led();
    alone.slow = true;
    let id = produce(&mut alone, &vec![("both", number); BATCHES]);
    // To judge all of them after the sync of each would take the square of their number.
    alone.makeshift = true;
    alone.flush();
    alone.makeshift = false;
    assert!(alone.replies.is_empty(), "the follower has none of them");
    follow(&mut alone, number, 0, BATCHES as Offset);
    let Some((replied, Reply::Body(Response::Produce(answer)))) = alone.replies.pop() else {
        panic!("the follower has them all");
    };
    assert_eq!(replied, id);
    let rows = answer
        .responses
        .iter()
        .flat_map(|topic| &topic.partition_responses);
    let offsets = rows.map(|row| (row.error_code, row.base_offset));
    assert!(offsets.eq((0..BATCHES as Offset).map(|offset| (0, offset))));
}

#[test]
fn who_waits_for_a_follower_is_told_that_the_topic_is_gone() {
    let (mut alone, number) = led();
    let id = produce(&mut alone, &[("both", number)]);
    alone.send(5, delete("both"));
    let gone = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(codes(&mut alone, id), Some(vec![gone]));
}

#[test]
fn who_waits_is_told_that_another_leads_though_all_metadata_comes_at_once() {
    let (mut alone, number) = led();
    let id = produce(&mut alone, &[("both", number)]);
    let change = PartitionChangeRecord {
        topic_id: alone.node.image().topics["both"].id,
        partition: number,
        new_leader: true,
        leader: OTHER.0,
        ..PartitionChangeRecord::default()
    };
    alone.come_back(vec![Record::PartitionChange(change)]);
    let deposed = ErrorCode::NotLeaderOrFollower.code();
    assert_eq!(codes(&mut alone, id), Some(vec![deposed]));
}

/// So many milliseconds pass.
fn wait(alone: &mut Alone, ms: u64) {
    alone.pass(Duration::from_millis(ms));
    alone.expire();
}

#[test]
fn partitions_may_be_named_in_any_order() {
    let (mut alone, number) = led();
    let id = produce(&mut alone, &[("both", number), ("t", 0)]);
    assert_eq!(codes(&mut alone, id), None);
    follow(&mut alone, number, 0, 1);
    assert_eq!(codes(&mut alone, id), Some(vec![0, 0]));
}

/// As in Kafka, `timeout_ms` is the time that followers have.
#[test]
fn the_time_of_a_produce_runs_once_all_of_it_is_stored_here() {
    // `t` is stored first, or last: then it is committed by the same sync.
    for first in 0..2 {
        let (mut alone, number) = led();
        alone.create_topic("u", 1, 1);
        alone.slow = true;
        let id = produce(&mut alone, &[("t", 0), ("u", 0), ("both", number)]);
        let (&log, appends) = alone.stored.iter().nth(first).expect("`t`, `both`");
        let (upto, generation) = (1, appends[0].generation);
        alone.take(Event::Log(log, LogEvent::Flushed { upto, generation }));
        alone.send(5, delete("u"));
        wait(&mut alone, 1000);
        alone.flush();
        wait(&mut alone, 999);
        assert_eq!(codes(&mut alone, id), None);
        wait(&mut alone, 1);
        let told = [
            ErrorCode::None,
            ErrorCode::UnknownTopicOrPartition,
            ErrorCode::RequestTimedOut,
        ];
        assert_eq!(
            codes(&mut alone, id),
            Some(told.map(ErrorCode::code).into())
        );
    }
}

#[test]
fn a_partition_that_moves_on_gives_the_others_no_more_time() {
    let (mut alone, number) = led();
    change(&mut alone, 1 - number, &[ME, OTHER], Some(ME));
    let id = produce(&mut alone, &[("both", 0), ("both", 1)]);
    wait(&mut alone, 500);
    change(&mut alone, 0, &[ME, OTHER], Some(OTHER));
    wait(&mut alone, 500);
    let told = [ErrorCode::NotLeaderOrFollower, ErrorCode::RequestTimedOut];
    assert_eq!(
        codes(&mut alone, id),
        Some(told.map(ErrorCode::code).into())
    );
}

#[test]
fn who_waits_and_who_comes_later_are_told_why_a_partition_is_not_served() {
    let mut alone = Alone::new();
    (alone.slow, alone.makeshift) = (true, true);
    let waits = produce(&mut alone, &[("t", 0)]);
    let log = alone.node.partitions().next().expect("there is one").id;
    let mut failed = alone.clone();
    failed.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    alone.elect("t", -1);
    for (mut alone, code) in [
        (alone, ErrorCode::NotLeaderOrFollower),
        (failed, ErrorCode::KafkaStorageError),
    ] {
        for id in [waits, produce(&mut alone, &[("t", 0)])] {
            assert_eq!(codes(&mut alone, id), Some(vec![code.code()]));
        }
    }
}

#[test]
fn a_log_that_is_slow_to_open_is_no_fault_of_its_disk() {
    let mut alone = Alone::new();
    alone.unread = true;
    let id = alone.send(7, create("u", 1, 1));
    alone.fire(TimerId::Park(id));
    let Some((_, Reply::Body(Response::CreateTopics(answer)))) = alone.replies.pop() else {
        panic!("it has waited for long enough");
    };
    assert_eq!(
        answer.topics[0].error_code,
        ErrorCode::RequestTimedOut.code()
    );
    let not_leader = ErrorCode::NotLeaderOrFollower.code();
    let mixed = produce(&mut alone, &[("t", 0), ("u", 0)]);
    assert_eq!(codes(&mut alone, mixed), Some(vec![0, not_leader]));
    let (id, behind) = (
        produce(&mut alone, &[("u", 0)]),
        produce(&mut alone, &[("t", 0)]),
    );
    assert_eq!(codes(&mut alone, id), None, "it waits for the log");
    alone.fire(TimerId::Park(id));
    assert_eq!(codes(&mut alone, id), Some(vec![not_leader]));
    assert_eq!(codes(&mut alone, behind), Some(vec![0]));
}

#[test]
fn who_wants_a_topic_is_told_once_it_is_open_though_all_metadata_comes_at_once() {
    for is_open in [true, false] {
        let mut alone = Alone::new();
        let mut controller = alone.clone();
        let created = controller.propose(7, create("u", 1, 1));
        let follows = QuorumRole::Follows { controller: OTHER };
        alone.register(OTHER);
        alone.take(Event::Meta(MetaEvent::Role(follows)));
        let topic = MetadataRequestTopic {
            name: Some("u".into()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            allow_auto_topic_creation: true,
            ..MetadataRequest::default()
        };
        alone.send(9, Body::Metadata(request));
        alone.unread = !is_open;
        alone.come_back(created.records);
        assert_eq!(alone.replies.len(), usize::from(is_open));
    }
}

#[test]
fn what_an_earlier_run_had_counts_for_nothing_though_all_metadata_comes_at_once() {
    for has_restarted in [false, true] {
        let (mut alone, number) = led();
        (alone.slow, alone.makeshift) = (true, true);
        let id = produce(&mut alone, &[("both", number)]);
        follow(&mut alone, number, 0, 1);
        let mut records = alone.history.iter().flat_map(|command| &command.records);
        let registers = records.rfind(|record| matches!(record, Record::Broker(_)));
        alone.come_back(Vec::from_iter(registers.filter(|_| has_restarted).cloned()));
        alone.flush();
        assert_eq!(codes(&mut alone, id).is_none(), has_restarted);
    }
}
