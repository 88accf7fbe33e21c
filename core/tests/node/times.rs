//! Records are found by their times.

use bytes::Bytes;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::records::Compression;
use highwater_core::records::build::{NewRecord, Producer, batch, with_header};
use highwater_core::wire::generated::ListOffsetsRequest;
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::wire::generated::list_offsets_response::ListOffsetsPartitionResponse;
use highwater_core::{Effect, ErrorCode, Event, Lost, Offset, Wall};

use crate::alone::{Alone, delete, delete_below, produce_batch, produce_of};

/// Asks for the record with the greatest timestamp (KIP-734).
const GREATEST: i64 = -3;

/// A log in which each record has a segment of its own, and its time.
fn log(times: &[i64]) -> Alone {
    log_of(times, 50, 100)
}

/// The same, of records and segments of these sizes.
fn log_of(times: &[i64], bytes: usize, segment_bytes: u32) -> Alone {
    let mut alone = Alone::with(|config| config.segment_bytes = segment_bytes);
    alone.searches = true;
    for &timestamp in times {
        let record = NewRecord {
            value: Some(Bytes::from(vec![1; bytes])),
            timestamp,
            ..NewRecord::default()
        };
        alone.ask(9, produce_of(record, -1, 1000, &[("t", 0)]));
    }
    alone
}

/// What a client of that version is told.
fn ask(alone: &mut Alone, version: i16, timestamp: i64) -> ListOffsetsPartitionResponse {
    ask_with(alone, version, timestamp, |_| {})
}

/// The same, with a changed request.
fn ask_with(
    alone: &mut Alone,
    version: i16,
    timestamp: i64,
    change: impl FnOnce(&mut ListOffsetsRequest),
) -> ListOffsetsPartitionResponse {
    let topic = ListOffsetsTopic {
        name: "t".into(),
        partitions: vec![ListOffsetsPartition {
            timestamp,
            ..ListOffsetsPartition::default()
        }],
        ..ListOffsetsTopic::default()
    };
    let mut request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![topic],
        ..ListOffsetsRequest::default()
    };
    change(&mut request);
    let Reply::Body(Response::ListOffsets(answer)) = alone.ask(version, Body::ListOffsets(request))
    else {
        panic!("an answer of the same kind");
    };
    answer.topics[0].partitions[0].clone()
}

/// Offset and time of what is found.
fn find(alone: &mut Alone, timestamp: i64) -> (Offset, i64) {
    let row = ask(alone, 7, timestamp);
    assert_eq!(row.error_code, 0);
    (row.offset, row.timestamp)
}

#[test]
fn the_first_record_that_is_late_enough_is_found_and_so_is_the_latest() {
    let mut alone = log(&[5, 8, 9, 7]);
    for (time, found) in [(0, (0, 5)), (5, (0, 5)), (6, (1, 8)), (10, (-1, -1))] {
        assert_eq!(find(&mut alone, time), found, "{time}");
    }
    assert_eq!(find(&mut alone, GREATEST), (2, 9));
    assert_eq!(ask(&mut alone, 7, 5).leader_epoch, 0);
    assert_eq!(find(&mut log(&[]), GREATEST), (-1, -1));
}

/// A log with one batch, of records with these times.
fn batch_of(times: &[i64]) -> Alone {
    let mut alone = Alone::new();
    (alone.searches, alone.now.wall) = (true, Wall(100));
    let record = |&timestamp: &i64| NewRecord {
        timestamp,
        ..NewRecord::default()
    };
    let records: Vec<NewRecord> = times.iter().map(record).collect();
    alone.ask(9, produce_batch(batch(&records, Producer::NONE)));
    alone
}

#[test]
fn a_record_is_found_within_its_batch() {
    let mut alone = batch_of(&[0, 10, 20]);
    for (time, found) in [(0, (0, 0)), (5, (1, 10)), (10, (1, 10)), (11, (2, 20))] {
        assert_eq!(find(&mut alone, time), found, "{time}");
    }
    // Records without a time are as old as their batch.
    let mut alone = batch_of(&[-1, -1]);
    assert_eq!(find(&mut alone, 50), (0, 100));
    alone.ask(2, delete_below("t", 0, 1));
    assert_eq!(find(&mut alone, 50), (1, 100));
}

#[test]
fn a_search_ends_with_an_answer_or_with_who_asks() {
    let mut alone = batch_of(&[10]);
    alone.create_topic("u", 1, 1);
    let record = NewRecord {
        timestamp: 20,
        ..NewRecord::default()
    };
    alone.ask(9, produce_of(record, -1, 1000, &[("u", 0)]));
    let topic = |name: &str| ListOffsetsTopic {
        name: name.into(),
        partitions: vec![ListOffsetsPartition {
            timestamp: 5,
            ..ListOffsetsPartition::default()
        }],
        ..ListOffsetsTopic::default()
    };
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![topic("t"), topic("u")],
        ..ListOffsetsRequest::default()
    };
    let found = |alone: &mut Alone| {
        let (_, reply) = alone.replies.pop().expect("it is answered");
        let Reply::Body(Response::ListOffsets(answer)) = reply else {
            panic!("an answer of the same kind");
        };
        let rows = answer.topics.iter().map(|topic| &topic.partitions[0]);
        rows.map(|row| (row.error_code, row.timestamp))
            .collect::<Vec<_>>()
    };
    alone.reads_late = true;
    alone.send(7, Body::ListOffsets(request.clone()));
    assert!(alone.replies.is_empty());
    alone.give_read();
    assert_eq!(found(&mut alone), [(0, 10), (0, 20)]);
    // Files that have nothing where something must be.
    alone.diary = Some(Vec::new());
    alone.send(7, Body::ListOffsets(request.clone()));
    for output in alone.diary.take().into_iter().flatten() {
        if let Effect::Read(read, _) = output {
            alone.take(Event::Read(read, Bytes::new()));
        }
    }
    let damaged = ErrorCode::KafkaStorageError.code();
    assert_eq!(found(&mut alone), [(damaged, -1); 2]);
    // Whoever has gone is not waited for.
    let asked = alone.send(7, Body::ListOffsets(request));
    alone.take(Event::Lost(Lost::Connection(asked.conn)));
    alone.give_read();
    assert!(alone.replies.is_empty());
}

#[test]
fn a_log_of_the_first_moment_has_a_greatest_time() {
    assert_eq!(find(&mut log(&[0]), GREATEST), (0, 0));
    assert_eq!(find(&mut log(&[]), GREATEST), (-1, -1));
}

#[test]
fn nobody_is_sent_to_what_is_deleted() {
    let mut alone = Alone::new();
    alone.searches = true;
    for times in [[7, 8, 9], [4, 5, 6]] {
        let records = times.map(|timestamp| NewRecord {
            timestamp,
            ..NewRecord::default()
        });
        alone.ask(9, produce_batch(batch(&records, Producer::NONE)));
    }
    // The log begins within a batch from then on.
    for (start, found) in [(1, (1, 8)), (2, (2, 9)), (4, (4, 5))] {
        alone.ask(2, delete_below("t", 0, start));
        assert_eq!(find(&mut alone, 0), found, "from {start}");
    }
    assert_eq!(find(&mut alone, 7), (-1, -1));
}

#[test]
fn a_client_is_told_what_its_version_knows() {
    let mut alone = log(&[5]);
    for (timestamp, first) in [(-3, 7), (-4, 8), (-5, 9), (-6, 11)] {
        let refused = ask(&mut alone, first - 1, timestamp).error_code;
        assert_eq!(refused, ErrorCode::UnsupportedVersion.code());
        assert_eq!(ask(&mut alone, first, timestamp).error_code, 0);
    }
    let unknown = ask(&mut alone, 11, -7).error_code;
    assert_eq!(unknown, ErrorCode::UnsupportedVersion.code());
}

#[test]
fn a_record_of_exactly_that_time_is_found_amid_a_segment() {
    // Each has a place in the index.
    let mut alone = log_of(&[5, 9, 12], 5_000, 1 << 20);
    for (time, found) in [(5, (0, 5)), (9, (1, 9)), (10, (2, 12))] {
        assert_eq!(find(&mut alone, time), found, "{time}");
    }
}

/// KIP-207: consumers may have been told of more than a new leader knows to be committed.
#[test]
fn a_new_leader_tells_no_end_before_it_knows_what_was_committed() {
    const LATEST: i64 = -1;
    const EARLIEST: i64 = -2;
    let mut alone = Alone::new();
    alone.slow = true;
    alone.send(9, produce_of(NewRecord::default(), 1, 1000, &[("t", 0)]));
    alone.makeshift = true;
    for leader in [-1, 1] {
        alone.elect("t", leader);
    }
    for (version, code) in [
        (4, ErrorCode::LeaderNotAvailable),
        (5, ErrorCode::OffsetNotAvailable),
    ] {
        assert_eq!(ask(&mut alone, version, LATEST).error_code, code.code());
    }
    assert_eq!(find(&mut alone, EARLIEST), (0, -1));
    // Who debugs asks what is there, committed or not.
    let row = ask_with(&mut alone, 5, LATEST, |request| request.replica_id = -2);
    assert_eq!((row.error_code, row.offset), (0, 1));
    alone.flush();
    assert_eq!(find(&mut alone, LATEST), (1, -1));
}

/// What is searched is deleted meanwhile, and what is late enough begins where the log does by then.
#[test]
fn a_search_goes_on_where_its_log_begins_by_then() {
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 400;
        // One batch at a time.
        config.read_back_bytes = 1;
    });
    alone.searches = true;
    for timestamp in [1, 2, 9, 9] {
        let record = NewRecord {
            value: Some(Bytes::from(vec![1; 50])),
            timestamp,
            ..NewRecord::default()
        };
        alone.ask(9, produce_of(record, -1, 1000, &[("t", 0)]));
    }
    let partition = ListOffsetsPartition {
        timestamp: 9,
        ..ListOffsetsPartition::default()
    };
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: "t".into(),
            partitions: vec![partition],
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    };
    alone.reads_late = true;
    alone.send(7, Body::ListOffsets(request));
    alone.ask(2, delete_below("t", 0, 3));
    assert_eq!(alone.trimmed.len(), 1, "the first segment is gone");
    alone.reads_late = false;
    alone.give_read();
    let Some((_, Reply::Body(Response::ListOffsets(answer)))) = alone.replies.pop() else {
        panic!("an answer of the same kind");
    };
    let row = &answer.topics[0].partitions[0];
    assert_eq!((row.error_code, row.offset, row.timestamp), (0, 3, 9));
}

/// A log may have terabytes, and whoever goes away may ask again at once.
#[test]
fn a_search_ends_when_nobody_waits_for_it() {
    let mut alone = Alone::with(|config| config.read_back_bytes = 1);
    alone.searches = true;
    for timestamp in 1..=5 {
        let record = NewRecord {
            timestamp,
            ..NewRecord::default()
        };
        alone.ask(9, produce_of(record, -1, 1000, &[("t", 0)]));
    }
    alone.reads_late = true;
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: "t".into(),
            partitions: vec![ListOffsetsPartition {
                timestamp: 5,
                ..ListOffsetsPartition::default()
            }],
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    };
    let asked = alone.send(7, Body::ListOffsets(request));
    alone.create_topic("u", 1, 1);
    alone.ask(5, delete("u"));
    assert!(alone.replies.is_empty(), "another log does not concern it");
    alone.take(Event::Lost(Lost::Connection(asked.conn)));
    alone.diary = Some(Vec::new());
    alone.give_read();
    let done = alone.diary.take().unwrap_or_default();
    let reads = done.iter().filter(|one| matches!(one, Effect::Read(..)));
    assert_eq!(reads.count(), 0, "it reads on");
}

/// From there a consumer misses nothing.
#[test]
fn a_batch_that_cannot_be_unpacked_is_found_as_a_whole() {
    let mut alone = log(&[]);
    let records = [10, 20].map(|timestamp| NewRecord {
        timestamp,
        ..NewRecord::default()
    });
    let header = *batch(&records, Producer::NONE).header();
    let packed = with_header(&header.with_compression(Compression::Gzip), b"no gzip");
    alone.ask(9, produce_batch(packed));
    assert_eq!(find(&mut alone, 15), (0, 20));
}

/// KIP-320.
#[test]
fn offsets_are_told_in_no_epoch_but_that_of_the_leader() {
    let mut alone = log(&[5]);
    alone.elect("t", 1);
    for (epoch, code) in [
        (0, ErrorCode::FencedLeaderEpoch),
        (1, ErrorCode::None),
        (2, ErrorCode::UnknownLeaderEpoch),
    ] {
        let row = ask_with(&mut alone, 7, 5, |request| {
            request.topics[0].partitions[0].current_leader_epoch = epoch;
        });
        assert_eq!(row.error_code, code.code());
    }
}
