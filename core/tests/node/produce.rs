//! Produce, by Kafka's rules.

use bytes::Bytes;
use highwater_core::api::{Body, Produce, Reply, Response};
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::records::{check_client, check_stored, crc};
use highwater_core::replica::Partition;
use highwater_core::wire::Records;
use highwater_core::wire::generated::ProduceRequest;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::{BrokerId, ErrorCode, Event, Fault, LogEvent, TimerId};

use crate::alone::{Alone, create_with, produce_of};

/// A produce of one record to each partition.
fn produce(acks: i16, timeout_ms: i32, partitions: &[(&str, i32)]) -> Body {
    let record = NewRecord {
        value: Some(Bytes::from_static(b"v")),
        ..NewRecord::default()
    };
    produce_of(record, acks, timeout_ms, partitions)
}

/// The codes of the only answer there is.
fn codes(alone: &mut Alone) -> Vec<i16> {
    let (_, reply) = alone.replies.pop().expect("an answer");
    assert!(alone.replies.is_empty());
    let Reply::Body(Response::Produce(response)) = reply else {
        panic!("a produce is answered by a produce response");
    };
    let rows = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partition_responses);
    rows.map(|row| row.error_code).collect()
}

#[test]
fn a_timeout_of_0_is_no_reason_to_refuse_what_only_this_broker_stores() {
    let mut alone = Alone::new();
    alone.slow = true;
    for acks in [1, -1] {
        alone.replies.clear();
        alone.send(9, produce(acks, 0, &[("t", 0)]));
        alone.expire();
        assert!(alone.replies.is_empty(), "acks={acks}: {:?}", alone.replies);
        alone.flush();
        assert_eq!(codes(&mut alone), [0], "acks={acks}");
        assert!(
            !alone
                .node
                .armed()
                .any(|timer| matches!(timer, TimerId::Park(_)))
        );
    }
}

#[test]
fn a_timeout_runs_for_followers_once_all_is_stored_here() {
    let mut alone = Alone::new();
    alone.register(BrokerId(2));
    alone.create_topic("both", 2, 2);
    let led = alone.node.image().topics["both"].partitions.iter();
    let led = led
        .map(|partition| partition.leader)
        .position(|leader| leader == Some(BrokerId(1)));
    let led = led.expect("this broker leads one of the two") as i32;
    alone.replies.clear();
    alone.slow = true;
    alone.send(9, produce(-1, 0, &[("t", 0), ("both", led)]));
    alone.expire();
    assert!(alone.replies.is_empty(), "nothing is stored yet");
    alone.flush();
    alone.expire();
    // The follower has nothing; `t` has none.
    assert_eq!(codes(&mut alone), [0, ErrorCode::RequestTimedOut.code()]);
}

/// What is lost here is not waited for, and the rest waits for others alone from then on.
#[test]
fn a_timeout_runs_though_a_part_of_it_is_lost() {
    let mut alone = Alone::new();
    alone.register(BrokerId(2));
    alone.create_topic("both", 1, 2);
    alone.makeshift = true;
    alone.elect("both", 1);
    alone.send(9, produce(-1, 1000, &[("both", 0)]));
    alone.replies.clear();
    alone.slow = true;
    let id = alone.send(9, produce(-1, 0, &[("t", 0), ("both", 0)]));
    let log = |alone: &Alone, topic: &str| {
        let mut all = alone.node.partitions();
        let one = all.find(|one| &*one.topic == topic).expect("it is here");
        (one.id, one.generation())
    };
    let (both, generation) = log(&alone, "both");
    let flushed = LogEvent::Flushed {
        upto: 2,
        generation,
    };
    alone.take(Event::Log(both, flushed));
    let (lost, _) = log(&alone, "t");
    alone.take(Event::Log(lost, LogEvent::Failed(Fault::Io)));
    assert!(alone.replies.is_empty());
    alone.fire(TimerId::Park(id));
    let late = [ErrorCode::KafkaStorageError, ErrorCode::RequestTimedOut];
    assert_eq!(codes(&mut alone), late.map(ErrorCode::code));
}

/// A produce of one batch, as a client encodes it.
fn frame(version: i16, acks: i16, batch: &[u8]) -> Body {
    let partition = PartitionProduceData {
        index: 0,
        records: Some(Records::Inline(Bytes::copy_from_slice(batch))),
        ..PartitionProduceData::default()
    };
    let request = ProduceRequest {
        acks,
        timeout_ms: 1000,
        topic_data: vec![TopicProduceData {
            name: "t".into(),
            partition_data: vec![partition],
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    };
    Body::Produce(Produce::from_request(version, request))
}

/// A batch with these timestamps, whose header was changed, and which has its checksum.
fn changed(timestamps: &[i64], change: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let record = |&timestamp: &i64| NewRecord {
        value: Some(Bytes::from_static(b"v")),
        timestamp,
        ..NewRecord::default()
    };
    let records: Vec<NewRecord> = timestamps.iter().map(record).collect();
    let mut bytes = batch(&records, Producer::NONE).bytes().to_vec();
    change(&mut bytes);
    let crc = crc(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    bytes
}

/// The code that answers a batch.
fn answer(alone: &mut Alone, version: i16, batch: &[u8]) -> i16 {
    alone.replies.clear();
    alone.send(version, frame(version, -1, batch));
    codes(alone)[0]
}

#[test]
fn a_batch_is_refused_that_says_what_no_client_may_say() {
    let mut alone = Alone::new();
    let refused = ErrorCode::InvalidRecord.code();
    assert_eq!(answer(&mut alone, 9, &changed(&[0], |_| {})), 0);
    // As in Kafka, the LogAppendTime bit is cleared.
    assert_eq!(
        answer(&mut alone, 9, &changed(&[0], |bytes| bytes[22] |= 1 << 3)),
        0
    );
    assert!(
        alone
            .stored
            .values()
            .flatten()
            .all(|append| append.batch.header().append_time().is_none())
    );
    // Transactional, control, delete horizon, and what means nothing yet.
    for bit in 4..16 {
        let batch = changed(&[0], |bytes| bytes[22 - bit / 8] |= 1 << (bit % 8));
        assert_eq!(answer(&mut alone, 9, &batch), refused, "bit {bit}");
    }
}

#[test]
fn a_batch_is_refused_that_does_not_hold_what_it_claims() {
    let mut alone = Alone::new();
    let refused = ErrorCode::InvalidRecord.code();
    let claims = |bytes: &mut Vec<u8>, count: i32| {
        bytes[23..27].copy_from_slice(&(count - 1).to_be_bytes());
        bytes[57..61].copy_from_slice(&count.to_be_bytes());
    };
    for count in [1, 3, 1_000_000, i32::MAX] {
        let batch = changed(&[0, 0], |bytes| claims(bytes, count));
        assert_eq!(answer(&mut alone, 9, &batch), refused, "{count}");
    }
    for len in [i32::MIN, -1, 0, 48, 1000] {
        let batch = changed(&[0], |bytes| {
            bytes[8..12].copy_from_slice(&len.to_be_bytes());
        });
        let is_refused = answer(&mut alone, 9, &batch) != 0;
        assert!(is_refused, "{len} bytes");
    }
    // The numbers of the first record: its length, its offset, the length of its value, and its headers. (Odd
    // ones are negative, which for a value is null.)
    let right = changed(&[0, 0], |_| {});
    for at in [61, 64, 66, 68] {
        for value in (0..=255).filter(|value| *value != right[at] && value % 2 == 0) {
            let batch = changed(&[0, 0], |bytes| bytes[at] = value);
            assert_eq!(answer(&mut alone, 9, &batch), refused, "{value} at {at}");
        }
    }
}

/// What the header says is all that is known of compressed records.
#[test]
fn each_fault_of_a_batch_has_its_code() {
    let whole = changed(&[0], |_| {});
    let with = |at: usize, value: &[u8]| {
        changed(&[0], |bytes| {
            bytes[22] |= 1;
            bytes[at..at + value.len()].copy_from_slice(value);
        })
    };
    let mut torn = whole.clone();
    torn[65] ^= 1;
    let by = |id: i64, epoch: i16, sequence: i32| {
        let said = [
            &id.to_be_bytes()[..],
            &epoch.to_be_bytes(),
            &sequence.to_be_bytes(),
        ];
        with(43, &said.concat())
    };
    for (why, batch, code) in [
        (
            "shorter than a header",
            whole[..60].to_vec(),
            ErrorCode::InvalidRecord,
        ),
        (
            "of an older format",
            with(16, &[1]),
            ErrorCode::UnsupportedForMessageFormat,
        ),
        (
            "cut",
            whole[..whole.len() - 1].to_vec(),
            ErrorCode::CorruptMessage,
        ),
        ("damaged", torn, ErrorCode::CorruptMessage),
        (
            "two",
            [&whole[..], &whole].concat(),
            ErrorCode::InvalidRecord,
        ),
        (
            "of a codec that there is not",
            with(22, &[5]),
            ErrorCode::UnsupportedCompressionType,
        ),
        ("of no records", with(57, &[0; 4]), ErrorCode::InvalidRecord),
        (
            "of more records than offsets",
            with(57, &[0, 0, 0, 2]),
            ErrorCode::InvalidRecord,
        ),
        (
            "of a producer without an epoch",
            by(7, -1, 0),
            ErrorCode::InvalidRecord,
        ),
        (
            "of a producer that does not count",
            by(7, 0, -1),
            ErrorCode::InvalidRecord,
        ),
        ("of a producer", by(7, 0, 0), ErrorCode::None),
        ("of nobody", with(22, &[1]), ErrorCode::None),
    ] {
        assert_eq!(answer(&mut Alone::new(), 9, &batch), code.code(), "{why}");
    }
    let Body::Produce(mut nothing) = frame(9, -1, &whole) else {
        panic!("it is one");
    };
    let request = ProduceRequest {
        topic_data: vec![TopicProduceData {
            partition_data: vec![PartitionProduceData::default()],
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    };
    nothing.topics = Produce::from_request(9, request).topics;
    let batch = &nothing.topics[0].partitions[0].batch;
    assert_eq!(batch, &Err(ErrorCode::InvalidRecord));
}

#[test]
fn a_batch_may_be_as_large_as_the_topic_says() {
    let mut alone = Alone::new();
    let most = changed(&[0], |_| {}).len().to_string();
    let configs = [("max.message.bytes", &*most)];
    alone.ask(7, create_with("small", 1, 1, &configs));
    let mut send = |value: &'static [u8]| {
        let record = NewRecord {
            value: Some(Bytes::from_static(value)),
            ..NewRecord::default()
        };
        alone.replies.clear();
        alone.send(9, produce_of(record, -1, 1000, &[("small", 0)]));
        codes(&mut alone)[0]
    };
    assert_eq!(send(b"v"), 0);
    assert_eq!(send(b"vv"), ErrorCode::MessageTooLarge.code());
}

#[test]
fn zstd_is_not_taken_from_who_may_not_be_able_to_read_it() {
    let mut alone = Alone::new();
    let zstd = changed(&[0], |bytes| bytes[22] = 4);
    let refused = ErrorCode::UnsupportedCompressionType.code();
    assert_eq!(answer(&mut alone, 6, &zstd), refused);
    assert_eq!(answer(&mut alone, 7, &zstd), 0);
}

#[test]
fn the_greatest_timestamp_is_that_of_the_records() {
    let timestamps = [1000, 3000, 2000];
    for told in [-1, 1000, 9000, i64::MAX] {
        let batch = changed(&timestamps, |bytes| {
            bytes[35..43].copy_from_slice(&told.to_be_bytes());
        });
        let batch = check_client(&batch.into()).expect("it is well formed");
        assert_eq!(batch.header().max_timestamp, 3000);
        let stored = check_stored(batch.bytes()).expect("its checksum is right");
        assert_eq!(stored.header(), batch.header());
    }
    // Compressed records are not looked at: none of them may be passed over.
    let mut alone = Alone::new();
    let batch = changed(&[1000], |bytes| {
        bytes[22] = 1;
        bytes[35..43].copy_from_slice(&(-1i64).to_be_bytes());
    });
    assert_eq!(answer(&mut alone, 9, &batch), 0);
    let log = alone.node.partitions().next().and_then(Partition::log);
    assert!(log.expect("it is open").segments.active().max_timestamp >= 1000);
}

#[test]
fn who_wants_no_answer_and_is_refused_is_told_by_its_connection() {
    let mut alone = Alone::new();
    alone.ask(9, frame(9, 0, &changed(&[0], |_| {})));
    assert_eq!(alone.closed, []);
    alone.elect("t", -1);
    let id = alone.send(9, frame(9, 0, &changed(&[0], |_| {})));
    assert_eq!(alone.closed, [id.conn]);
    assert_eq!(alone.replies, [(id, Reply::Nothing)]);
}
