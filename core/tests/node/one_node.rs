//! One node, alone: what goes wrong between requests, stops and crashes.

use std::sync::Arc;

use bytes::Bytes;
use highwater_core::api::{Body, Client, Reply, Response};
use highwater_core::metadata::{Command, Record};
use highwater_core::records::build::{NewRecord, Producer};
use highwater_core::recovery::{Recovery, SegmentFile, Step};
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{
    BrokerChangeRecord, DescribeClusterRequest, DescribeGroupsRequest, DescribeQuorumRequest,
    FetchRequest, FindCoordinatorRequest, ListOffsetsRequest, MetadataRequest, ProduceRequest,
    describe_quorum_request,
};
use highwater_core::wire::{Message, Records, Writer};
use highwater_core::{
    Advertised, BrokerId, Effect, ErrorCode, Event, Fault, LogEvent, MetaEvent, Notice, ProposalId,
    QuorumRole, SegmentId, SegmentOp, TimerId,
};

use crate::alone::{Alone, by, create, delete, one_batch, one_record, produce_of, read_back};

/// Produces one record: the error code of the answer.
fn produce(alone: &mut Alone) -> i16 {
    let produce = one_record(Producer::NONE);
    let Reply::Body(Response::Produce(response)) = alone.ask(9, produce) else {
        panic!("a produce is answered by a produce response");
    };
    response.responses[0].partition_responses[0].error_code
}

/// KAFKA-14616: the folder of a topic that is gone may be that of its successor.
#[test]
fn a_start_opens_no_log_of_a_topic_that_is_gone() {
    let mut before = Alone::new();
    before.ask(5, delete("t"));
    before.create_topic("t", 1, 1);
    let alone = before.restart();
    assert_eq!(alone.opened, [alone.node.image().topics["t"].id]);
}

#[test]
fn a_start_tells_nobody_what_happened_before_it() {
    let mut before = Alone::new();
    before.ask(5, delete("t"));
    before.create_topic("t", 1, 1);
    // What is committed twice is void the second time.
    let twice = before.history.last().expect("a command").clone();
    before.learn((*twice).clone());
    let told = before.noted.iter();
    let told = told.filter(|note| {
        matches!(
            note,
            Notice::TopicCreated { .. }
                | Notice::TopicRemoved { .. }
                | Notice::CommandRefused { .. }
        )
    });
    assert_eq!(told.count(), 4, "{:?}", before.noted);
    let noted = before.restart().noted;
    assert!(matches!(noted[0], Notice::Registered { .. }), "{noted:?}");
}

#[test]
fn the_quorum_is_described_to_older_clients_too() {
    let mut alone = Alone::new();
    for version in 0..=2 {
        let topic = describe_quorum_request::TopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![describe_quorum_request::PartitionData::default()],
            ..describe_quorum_request::TopicData::default()
        };
        let request = DescribeQuorumRequest {
            topics: vec![topic],
            ..DescribeQuorumRequest::default()
        };
        let Reply::Body(response) = alone.ask(version, Body::from(request)) else {
            panic!("a response has a body");
        };
        let encoded = response.encode(&mut Writer::with_capacity(0), version);
        assert_eq!(encoded, Ok(()), "version {version}");
    }
}

#[test]
fn list_offsets_is_answered_in_every_version_that_is_served() {
    let mut alone = Alone::new();
    assert_eq!(produce(&mut alone), ErrorCode::None.code());
    for version in 1..=11 {
        for timestamp in [-1, -2] {
            let asked = ListOffsetsPartition {
                timestamp,
                ..ListOffsetsPartition::default()
            };
            let topic = ListOffsetsTopic {
                name: "t".into(),
                partitions: vec![asked],
                ..ListOffsetsTopic::default()
            };
            let request = ListOffsetsRequest {
                replica_id: -1,
                topics: vec![topic],
                ..ListOffsetsRequest::default()
            };
            let Reply::Body(response) = alone.ask(version, Body::ListOffsets(request)) else {
                panic!("a response has a body");
            };
            let Response::ListOffsets(response) = response else {
                panic!("ListOffsets is answered by its own response");
            };
            let row = &response.topics[0].partitions[0];
            assert_eq!((row.error_code, row.offset), (0, timestamp + 2));
        }
    }
}

#[test]
fn a_search_in_a_log_that_fails_does_not_end_with_nothing_found() {
    let mut alone = Alone::new();
    assert_eq!(produce(&mut alone), ErrorCode::None.code());
    let asked = ListOffsetsPartition {
        timestamp: 0,
        ..ListOffsetsPartition::default()
    };
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: "t".into(),
            partitions: vec![asked],
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    };
    // The disk does not answer the read that this takes.
    let id = alone.send(7, Body::ListOffsets(request));
    assert!(alone.replies.iter().all(|(answered, _)| *answered != id));
    let log = alone.node.partitions().next().expect("a partition").id;
    alone.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    let (answered, reply) = alone.replies.pop().expect("an answer");
    let Reply::Body(Response::ListOffsets(response)) = reply else {
        panic!("ListOffsets is answered by its own response");
    };
    let code = response.topics[0].partitions[0].error_code;
    assert_eq!((answered, code), (id, ErrorCode::KafkaStorageError.code()));
}

#[test]
fn whoever_merely_says_that_it_is_a_follower_is_not_believed() {
    let mut alone = Alone::new();
    let before = alone.node.clone();
    let topic = FetchTopic {
        topic: "t".into(),
        partitions: vec![FetchPartition {
            current_leader_epoch: -1,
            ..FetchPartition::default()
        }],
        ..FetchTopic::default()
    };
    let request = FetchRequest {
        replica_id: 77,
        topics: vec![topic],
        ..FetchRequest::default()
    };
    let Reply::Fetch(fetch) = alone.ask(11, Body::Fetch(request)) else {
        panic!("a fetch is answered by a fetch response");
    };
    let code = fetch.response.responses[0].partitions[0].error_code;
    assert_eq!(code, ErrorCode::NotLeaderOrFollower.code());
    assert!(alone.node == before, "it left a trace");
}

#[test]
fn a_sealed_segment_is_vouched_for_once_it_is_synced() {
    // A segment for each batch.
    let mut alone = Alone::with(|config| config.segment_bytes = 1);
    for sequence in 0..3 {
        alone.send(9, one_record(by(sequence)));
    }
    let len = u64::from(one_batch(by(0)).len());
    let files = (0..3)
        .map(|base| SegmentFile::new(SegmentId::new(base), len))
        .collect();
    let recovery = Recovery::new(files, alone.checkpoint);
    // What lies below is not even looked at, so nothing there can be cut.
    let Step::Read {
        segment: SegmentId { base: 2, .. },
        ..
    } = recovery.step()
    else {
        panic!(
            "recovery begins at the active segment: {:?}",
            recovery.step()
        );
    };
}

/// Each tells of all segments.
#[test]
fn what_checkpoints_take_grows_no_faster_than_the_log() {
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 1;
        config.checkpoint_bytes = 4096;
    });
    let mut take = || {
        alone.diary = Some(Vec::new());
        for _ in 0..1000 {
            produce(&mut alone);
        }
        let done = alone.diary.take().unwrap_or_default().into_iter();
        let taken = done.filter_map(|output| match output {
            Effect::Segment(_, SegmentOp::Checkpoint(bytes)) => Some(bytes.len()),
            _ => None,
        });
        taken.sum::<usize>()
    };
    let (first, second) = (take(), take());
    assert!(first > 0 && second < 2 * first, "{first}, then {second}");
}

/// Produces a record of 5,000 bytes to each topic, and returns the number of checkpoints that the next sweep takes.
fn checkpoints_of_sweep(alone: &mut Alone, topics: &[(&str, i32)]) -> usize {
    let record = NewRecord {
        value: Some(vec![0; 5000].into()),
        ..NewRecord::default()
    };
    for topic in topics {
        alone.send(9, produce_of(record.clone(), -1, 1000, &[*topic]));
    }
    alone.diary = Some(Vec::new());
    alone.fire(TimerId::Compaction);
    let effects = alone.diary.take().unwrap_or_default().into_iter();
    effects
        .filter(|effect| matches!(effect, Effect::Segment(_, SegmentOp::Checkpoint(_))))
        .count()
}

#[test]
fn a_log_gets_a_checkpoint_once_it_is_idle() {
    let mut alone = Alone::with(|config| config.checkpoint_bytes = 1 << 16);
    let busy = [(); 3].map(|()| checkpoints_of_sweep(&mut alone, &[("t", 0)]));
    let idle = [(); 3].map(|()| checkpoints_of_sweep(&mut alone, &[]));
    assert_eq!((busy, idle), ([0, 0, 0], [1, 0, 0]));
}

#[test]
fn busy_logs_get_checkpoints_once_the_node_has_too_much_to_recover() {
    let mut alone = Alone::with(|config| config.checkpoint_bytes = 12_000);
    alone.create_topic("many", 100, 1);
    let partitions = Vec::from_iter((0..100).map(|number| ("many", number)));
    assert_eq!(
        [(); 3].map(|()| checkpoints_of_sweep(&mut alone, &partitions)),
        [0, 100, 0]
    );
}

#[test]
fn a_start_after_an_orderly_stop_reads_no_records() {
    let (file, recovered) = read_back();
    let all = (file.id, file.len);

    // What is synced only because the node stops.
    let mut alone = Alone::new();
    alone.slow = true;
    alone.send(9, one_record(by(0)));
    alone.take(Event::Stop);
    alone.flush();
    assert!(alone.node.is_stopped());
    let next = Recovery::new(vec![file], alone.checkpoint);
    assert_eq!(next.resumes_at(), all);

    // What a start had to read, for there was a crash before.
    let mut alone = Alone::new();
    alone.unread = true;
    alone.send(7, create("crashed", 1, 1));
    let log = alone.node.partitions().find(|one| one.log().is_none());
    let log = log.expect("it is being opened").id;
    alone.take(Event::Log(log, LogEvent::Opened(Box::new(recovered))));
    assert!(alone.checkpoint.is_none());
    alone.take(Event::Stop);
    let next = Recovery::new(vec![file], alone.checkpoint);
    assert_eq!(next.resumes_at(), all);
}

#[test]
fn a_topic_that_is_asked_for_twice_at_once_is_created_once() {
    let mut alone = Alone::new();
    let topic = MetadataRequestTopic {
        name: Some("twice".into()),
        ..MetadataRequestTopic::default()
    };
    let request = MetadataRequest {
        topics: Some(vec![topic.clone(), topic]),
        ..MetadataRequest::default()
    };
    let Reply::Body(Response::Metadata(response)) = alone.ask(9, Body::Metadata(request)) else {
        panic!("Metadata is answered by its own response");
    };
    assert!(response.topics.iter().all(|topic| topic.error_code == 0));
    // `t`, which is there from the start, and the new one; each with one id and one log.
    let image = alone.node.image();
    assert_eq!((image.topics.len(), image.names.len()), (2, 2));
    assert_eq!(alone.node.partitions().count(), 2);
}

#[test]
fn an_active_controller_that_another_had_fenced_gives_itself_work_again() {
    let mut alone = Alone::new();
    alone.makeshift = true;
    let epoch = alone.node.image().brokers[&BrokerId(1)].epoch;
    let fence = BrokerChangeRecord {
        broker_id: 1,
        broker_epoch: epoch,
        fenced: true,
        ..BrokerChangeRecord::default()
    };
    let id = ProposalId {
        broker: BrokerId(2),
        boot: 1,
        seq: 1,
    };
    let records = vec![Record::BrokerChange(fence)];
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Leaderless)));
    alone.learn(Command {
        base: None,
        id,
        term: 2,
        records,
    });
    assert!(!alone.node.image().is_alive(BrokerId(1)));
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 3 })));
    assert!(alone.node.image().is_alive(BrokerId(1)));
}

#[test]
fn nothing_is_appended_once_a_stop_has_begun() {
    let mut alone = Alone::new();
    assert_eq!(produce(&mut alone), ErrorCode::None.code());
    alone.take(Event::Stop);
    assert_eq!(produce(&mut alone), ErrorCode::NotLeaderOrFollower.code());
    assert!(alone.node.is_stopped());
}

#[test]
fn nothing_is_fetched_once_what_was_led_is_handed_over() {
    let mut alone = Alone::new();
    alone.register(BrokerId(2));
    alone.create_topic("both", 2, 2);
    let fetch = TimerId::Fetch(BrokerId(2));
    alone.fire(fetch.clone());
    assert_eq!(alone.calls, 1, "one of the partitions is led elsewhere");
    alone.take(Event::Stop);
    let before = alone.calls;
    alone.fire(fetch);
    assert_eq!(alone.calls, before);
    alone.fire(TimerId::Yield);
    assert!(alone.node.is_stopped());
}

#[test]
fn refusals_can_be_told_in_every_version() {
    let mut alone = Alone::new();
    alone.take(Event::Stop);
    for version in 3..13 {
        let reply = alone.ask(version, one_record(Producer::NONE));
        let Reply::Body(Response::Produce(response)) = reply else {
            panic!("a produce is answered by a produce response");
        };
        let code = response.responses[0].partition_responses[0].error_code;
        assert_eq!(code, ErrorCode::NotLeaderOrFollower.code());
    }
    let partition = FetchPartition {
        current_leader_epoch: 9,
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic: "t".into(),
        partitions: vec![partition],
        ..FetchTopic::default()
    };
    for version in 4..13 {
        let request = FetchRequest {
            topics: vec![topic.clone()],
            ..FetchRequest::default()
        };
        let Reply::Fetch(fetch) = alone.ask(version, Body::Fetch(request)) else {
            panic!("a fetch is answered by a fetch response");
        };
        let code = fetch.response.responses[0].partitions[0].error_code;
        assert_eq!(code, ErrorCode::UnknownLeaderEpoch.code());
    }
}

/// Bytes that tell whether they are still in use.
struct Watched {
    bytes: Vec<u8>,
    _in_use: Arc<()>,
}

impl AsRef<[u8]> for Watched {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// These bytes, and what is shared for as long as they are in use.
fn watched(bytes: Vec<u8>) -> (Bytes, Arc<()>) {
    let in_use = Arc::new(());
    let watched = Watched {
        bytes,
        _in_use: in_use.clone(),
    };
    (Bytes::from_owner(watched), in_use)
}

/// Its room is given back once it is written, and followers may take long.
#[test]
fn who_waits_for_followers_keeps_nothing_of_its_request() {
    let mut alone = Alone::new();
    alone.register(BrokerId(2));
    alone.create_topic("both", 1, 2);
    alone.makeshift = true;
    alone.elect("both", 1);
    let partition = PartitionProduceData {
        records: Some(Records::Inline(one_batch(Producer::NONE).bytes().clone())),
        ..PartitionProduceData::default()
    };
    let topic = TopicProduceData {
        name: "both".into(),
        partition_data: vec![partition],
        ..TopicProduceData::default()
    };
    let request = ProduceRequest {
        acks: -1,
        timeout_ms: 1000,
        topic_data: vec![topic],
        ..ProduceRequest::default()
    };
    let mut w = Writer::new();
    request.encode(&mut w, 9).expect("a request");
    let (frame, in_use) = watched(w.into_parts().0.to_vec());
    let decoded = highwater_core::api::decode(0, 9, Client::default(), frame);
    alone.replies.clear();
    alone.send(9, decoded.expect("a produce").body);
    assert_eq!(alone.replies, []);
    assert_eq!(Arc::strong_count(&in_use), 2, "it is on the disk");
    alone.stored.clear();
    assert_eq!(Arc::strong_count(&in_use), 1);
}

/// It may wait for 24 days, and its room was given back when it was parked.
#[test]
fn a_fetch_that_waits_keeps_nothing_of_its_request() {
    let request = FetchRequest {
        max_wait_ms: i32::MAX,
        min_bytes: 1,
        topics: vec![FetchTopic {
            topic: "t".into(),
            partitions: vec![FetchPartition::default()],
            ..FetchTopic::default()
        }],
        forgotten_topics_data: vec![ForgottenTopic {
            topic: "x".repeat(1000).as_str().into(),
            ..ForgottenTopic::default()
        }],
        ..FetchRequest::default()
    };
    let mut w = Writer::new();
    request.encode(&mut w, 11).expect("a request");
    let (frame, in_use) = watched(w.into_parts().0.to_vec());
    let decoded = highwater_core::api::decode(1, 11, Client::default(), frame);
    let mut alone = Alone::new();
    alone.send(11, decoded.expect("a fetch").body);
    assert_eq!(alone.replies, [], "it waits");
    assert_eq!(Arc::strong_count(&in_use), 1);
}

/// All of a request is handled in one turn, and others wait meanwhile.
#[test]
fn a_request_may_name_many_things_but_not_any_number() {
    for (partitions, is_taken) in [(100_000, true), (1_000_000, false)] {
        let request = FetchRequest {
            topics: vec![FetchTopic {
                topic: "t".into(),
                partitions: vec![FetchPartition::default(); partitions],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        let mut w = Writer::new();
        request.encode(&mut w, 11).expect("a request");
        let frame = w.into_parts().0;
        let decoded = highwater_core::api::decode(1, 11, Client::default(), frame);
        assert_eq!(decoded.is_ok(), is_taken);
    }
}

#[test]
fn an_answer_keeps_nothing_of_its_request() {
    let mut alone = Alone::new();
    for topic in ["t", "not-there"] {
        for acks in [-1, 0] {
            let name = topic.len() as u8;
            let mut frame = vec![
                0xff, 0xff, acks as u8, acks as u8, 0, 0, 4, 0, 0, 0, 0, 1, 0, name,
            ];
            frame.extend_from_slice(topic.as_bytes());
            // One partition, whose batch is no batch.
            frame.extend_from_slice(&[0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 3, 1, 2, 3]);
            let (frame, in_use) = watched(frame);
            let decoded = highwater_core::api::decode(0, 3, Default::default(), frame);
            let reply = alone.ask(3, decoded.expect("a produce").body);
            assert_eq!(Arc::strong_count(&in_use), 1, "{reply:?}");
        }
    }
}

#[test]
fn who_comes_in_by_a_listener_is_told_addresses_of_it() {
    let inside = |host: &str| Advertised {
        listener: "INSIDE".into(),
        host: host.into(),
        port: 1,
    };
    let outside = |host: &str| Advertised {
        listener: "OUTSIDE".into(),
        host: host.into(),
        port: 2,
    };
    let mut alone = Alone::with(|config| config.advertised = vec![inside("in"), outside("out")]);
    // Another broker has but one of them.
    alone.register_as(BrokerId(2), |request| {
        request.listeners[0].name = "OUTSIDE".into();
        request.listeners[0].host = "other".into();
    });
    alone.create_topic("both", 2, 1);
    let mut seen = Vec::new();
    for listener in [0, 1] {
        alone.listener = listener;
        let topic = MetadataRequestTopic {
            name: Some("both".into()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            ..MetadataRequest::default()
        };
        let Reply::Body(Response::Metadata(answer)) = alone.ask(9, Body::Metadata(request)) else {
            panic!("metadata is answered by metadata");
        };
        let hosts = answer.brokers.iter().map(|broker| broker.host.to_string());
        let leaders = answer.topics[0].partitions.iter();
        let mut leaders: Vec<_> = leaders.map(|p| (p.leader_id, p.error_code)).collect();
        leaders.sort_unstable();
        seen.push((hosts.collect::<Vec<_>>(), leaders));
    }
    let lost = ErrorCode::ListenerNotFound.code();
    assert_eq!(seen[0], (vec!["in".into()], vec![(-1, lost), (1, 0)]));
    let hosts = vec!["out".into(), "other".into()];
    assert_eq!(seen[1], (hosts, vec![(1, 0), (2, 0)]));
}

/// KIP-430. There are no permissions: everybody may do everything.
#[test]
fn who_asks_what_it_may_do_is_told() {
    const UNASKED: i32 = i32::MIN;
    let mut alone = Alone::new();
    let find = FindCoordinatorRequest {
        key: "g".into(),
        ..FindCoordinatorRequest::default()
    };
    alone.ask(1, Body::FindCoordinator(find));
    for asked in [true, false] {
        let metadata = Body::Metadata(MetadataRequest {
            topics: None,
            include_cluster_authorized_operations: asked,
            include_topic_authorized_operations: asked,
            ..MetadataRequest::default()
        });
        let Reply::Body(Response::Metadata(metadata)) = alone.ask(8, metadata) else {
            panic!("an answer of the same kind");
        };
        let cluster = Body::DescribeCluster(DescribeClusterRequest {
            include_cluster_authorized_operations: asked,
            ..DescribeClusterRequest::default()
        });
        let Reply::Body(Response::DescribeCluster(cluster)) = alone.ask(0, cluster) else {
            panic!("an answer of the same kind");
        };
        let groups = Body::DescribeGroups(DescribeGroupsRequest {
            groups: vec!["g".into()],
            include_authorized_operations: asked,
            ..DescribeGroupsRequest::default()
        });
        let Reply::Body(Response::DescribeGroups(groups)) = alone.ask(5, groups) else {
            panic!("an answer of the same kind");
        };
        let told = [
            metadata.cluster_authorized_operations,
            metadata.topics[0].topic_authorized_operations,
            cluster.cluster_authorized_operations,
            groups.groups[0].authorized_operations,
        ];
        assert_eq!(told.map(|one| one != UNASKED), [asked; 4], "{told:?}");
    }
}
