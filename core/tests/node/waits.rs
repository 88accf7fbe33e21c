//! Who waits is answered as soon as what it waits for is there, and for nothing else.

use bytes::Bytes;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::Record;
use highwater_core::records::build::NewRecord;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    CreateTopicsRequest, DeleteTopicsRequest, FetchRequest, IncrementalAlterConfigsRequest,
    PartitionChangeRecord,
};
use highwater_core::{BrokerId, ErrorCode, Offset, ReqId};

use crate::alone::{Alone, delete, delete_below, produce_of};

const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);

/// A broker that leads a partition of topic `both`, which another follows, and the partition's number.
fn led() -> (Alone, i32) {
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

/// The follower has stored all up to `end`, and its log begins at `start`.
pub(crate) fn follow(alone: &mut Alone, number: i32, start: Offset, end: Offset) {
    let topic = &alone.node.image().topics["both"];
    let partition = FetchPartition {
        partition: number,
        current_leader_epoch: topic.partitions[number as usize].leader_epoch,
        fetch_offset: end,
        flushed_end: end,
        log_start_offset: start,
        ..FetchPartition::default()
    };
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
    alone.replies.retain(|(replied, _)| *replied != id);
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
fn codes(alone: &mut Alone, id: ReqId) -> Option<Vec<i16>> {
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
