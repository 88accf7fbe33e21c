//! Topic configs: which values are taken, and what they do.

use bytes::Bytes;
use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic, Reply, Response};
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::records::read::Records;
use highwater_core::records::{Compression, check_client, check_stored};
use highwater_core::replica::{Demands, LOG_APPEND_TIME};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::delete_topics_request::DeleteTopicState;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::produce_response::PartitionProduceResponse;
use highwater_core::wire::generated::{DeleteTopicsRequest, IncrementalAlterConfigsRequest};
use highwater_core::{BrokerId, Config, ErrorCode, FlushPolicy};

use crate::alone::{Alone, create_with};

/// Creates a topic with one config: the code and the words that answer.
fn create(alone: &mut Alone, topic: &str, name: &str, value: &str) -> (i16, String) {
    let request = create_with(topic, 1, 1, &[(name, value)]);
    let Reply::Body(Response::CreateTopics(response)) = alone.ask(7, request) else {
        panic!("an answer of the same kind");
    };
    let row = &response.topics[0];
    let words = row.error_message.as_deref().unwrap_or_default();
    (row.error_code, words.to_string())
}

/// A record at a time, with a key or without.
fn record(timestamp: i64, key: Option<&'static [u8]>) -> NewRecord {
    NewRecord {
        key: key.map(Bytes::from_static),
        value: Some(Bytes::from_static(b"v")),
        timestamp,
    }
}

/// Produces a batch: what answers. It is midnight of 1970.
fn produce_all(alone: &mut Alone, topic: &str, records: &[NewRecord]) -> PartitionProduceResponse {
    let sent = batch(records, Producer::NONE);
    let topic = ProduceTopic {
        name: topic.into(),
        id: Uuid::ZERO,
        partitions: vec![ProducePartition {
            index: 0,
            batch: check_client(sent.bytes()),
        }],
    };
    let produce = Produce {
        acks: -1,
        timeout_ms: 1000,
        transactional_id: None,
        topics: vec![topic],
    };
    let Reply::Body(Response::Produce(mut response)) = alone.ask(9, Body::Produce(produce)) else {
        panic!("an answer of the same kind");
    };
    response.responses[0].partition_responses.remove(0)
}

/// Produces one record: the code that answers.
fn produce(alone: &mut Alone, topic: &str, timestamp: i64, key: Option<&'static [u8]>) -> i16 {
    produce_all(alone, topic, &[record(timestamp, key)]).error_code
}

#[test]
fn values_are_read_as_kafka_reads_them() {
    let taken = [
        ("retention.ms", " 1000 "),
        ("unclean.leader.election.enable", "FALSE"),
        ("remote.log.copy.disable", "True"),
        ("cleanup.policy", ""),
        ("cleanup.policy", "compact, delete"),
        ("segment.bytes", "2147483647"),
        ("compression.type", "producer"),
        ("compression.type", "zstd"),
        ("flush.messages", "1"),
        ("retention.bytes", "-5"),
    ];
    let refused = [
        ("compression.gzip.level", "0"),
        ("retention.ms", "1 000"),
        ("remote.log.copy.disable", "yes"),
        ("cleanup.policy", "keep"),
        ("segment.bytes", "2147483648"),
        ("max.message.bytes", "4294967297"),
        ("min.insync.replicas", "0"),
    ];
    let mut alone = Alone::new();
    for (at, (name, value)) in taken.into_iter().enumerate() {
        let (code, words) = create(&mut alone, &format!("taken{at}"), name, value);
        assert_eq!(code, 0, "{name}={value}: {words}");
    }
    for (name, value) in refused {
        let (code, _) = create(&mut alone, "refused", name, value);
        assert_eq!(code, ErrorCode::InvalidConfig.code(), "{name}={value}");
    }
}

#[test]
fn what_is_not_built_is_refused_in_so_many_words() {
    let mut alone = Alone::with(|config| config.flush = FlushPolicy::Os);
    let unbuilt = [("flush.messages", "1"), ("flush.ms", "1000")];
    for (name, value) in unbuilt {
        let (code, words) = create(&mut alone, "new", name, value);
        assert_eq!(code, ErrorCode::InvalidConfig.code(), "{name}={value}");
        assert!(words.contains("does not support"), "{words}");
    }
}

#[test]
fn records_may_have_the_time_at_which_they_were_appended() {
    let mut alone = Alone::new();
    let (code, words) = create(&mut alone, "new", "message.timestamp.type", LOG_APPEND_TIME);
    assert_eq!(code, 0, "{words}");
    // What producers say of it does not matter, be it out of all bounds.
    for timestamp in [7_000_000_000, -1, 5] {
        assert_eq!(produce(&mut alone, "new", timestamp, None), 0);
    }
    let mut partitions = alone.node.partitions();
    let log = partitions.find_map(|p| p.log().filter(|_| &*p.topic == "new"));
    let segments = &log.expect("it is open").segments;
    let greatest = segments.iter().map(|segment| segment.max_timestamp).max();
    assert_eq!(greatest, Some(0), "it is midnight of 1970");
}

#[test]
fn a_retry_is_told_the_time_of_the_first_append() {
    let mut alone = Alone::with(|config| config.log_append_time = true);
    let producer = Producer {
        id: 7,
        epoch: 0,
        sequence: 0,
    };
    for now in [100, 150] {
        alone.pass_until(now);
        let reply = alone.ask(
            9,
            crate::alone::produce_batch(crate::alone::one_batch(producer)),
        );
        let Reply::Body(Response::Produce(response)) = reply else {
            panic!("not a Produce response: {reply:?}");
        };
        let row = &response.responses[0].partition_responses[0];
        assert_eq!((row.base_offset, row.log_append_time_ms), (0, 100));
    }
}

#[test]
fn a_batch_that_gets_another_time_is_whole() {
    let record = NewRecord {
        timestamp: 5,
        ..NewRecord::default()
    };
    let sent = batch(&[record.clone(), record], Producer::NONE);
    let kept = sent.appended_at(1_000);
    let read = check_stored(kept.bytes()).expect("its checksum is right");
    assert_eq!(read.header().append_time(), Some(1_000));
    let times: Vec<_> = Records::of(&read)
        .map(|record| record.expect("it can be read").timestamp)
        .collect();
    assert_eq!(times, [1_000, 1_000]);
}

#[test]
fn timestamps_lie_within_bounds() {
    let mut alone = Alone::new();
    let refused = ErrorCode::InvalidTimestamp.code();
    // By default: any past, and an hour of the future.
    for (timestamp, code) in [(-1 << 60, 0), (3_600_000, 0), (3_600_001, refused)] {
        assert_eq!(produce(&mut alone, "t", timestamp, None), code);
    }
    create(
        &mut alone,
        "late",
        "message.timestamp.before.max.ms",
        "60000",
    );
    for (timestamp, code) in [(-1, 0), (-60_000, 0), (-60_001, refused)] {
        assert_eq!(produce(&mut alone, "late", timestamp, None), code);
    }
    create(
        &mut alone,
        "early",
        "message.timestamp.after.max.ms",
        " 60000 ",
    );
    for (timestamp, code) in [(60_000, 0), (60_001, refused)] {
        assert_eq!(produce(&mut alone, "early", timestamp, None), code);
    }
    alone.pass_until(100_000);
    let hidden = [record(-1, None), record(39_999, None)];
    assert_eq!(produce_all(&mut alone, "late", &hidden).error_code, refused);
}

#[test]
fn what_is_to_be_compacted_has_keys() {
    let mut alone = Alone::new();
    create(&mut alone, "table", "cleanup.policy", "delete, compact");
    assert_eq!(produce(&mut alone, "table", 0, Some(b"k")), 0);
    let refused = ErrorCode::InvalidRecord.code();
    assert_eq!(produce(&mut alone, "table", 0, None), refused);
    assert_eq!(produce(&mut alone, "t", 0, None), 0);
}

#[test]
fn a_refusal_names_the_records_at_fault() {
    let mut alone = Alone::new();
    create(&mut alone, "table", "cleanup.policy", "compact");
    let (good, keyless) = (record(0, Some(b"k")), record(0, None));
    let late = record(3_600_001, Some(b"k"));
    for (records, code, at_fault) in [
        ([&good, &good, &good], ErrorCode::None, vec![]),
        (
            [&keyless, &good, &keyless],
            ErrorCode::InvalidRecord,
            vec![0, 2],
        ),
        ([&good, &late, &good], ErrorCode::InvalidTimestamp, vec![1]),
    ] {
        let answer = produce_all(&mut alone, "table", &records.map(Clone::clone));
        assert_eq!(answer.error_code, code.code());
        let named = answer.record_errors.iter().map(|row| row.batch_index);
        assert_eq!(named.collect::<Vec<_>>(), at_fault);
        assert_eq!(answer.error_message.is_some(), !at_fault.is_empty());
    }
    // Ten thousand records may have come in a few bytes.
    let answer = produce_all(&mut alone, "table", &vec![keyless; 10_000]);
    assert_eq!(answer.record_errors.len(), 100);
}

#[test]
fn what_a_topic_demands_of_records_is_told_when_it_changes() {
    let mut alone = Alone::new();
    alone.demands.clear();
    create(&mut alone, "table", "cleanup.policy", "compact");
    create(&mut alone, "packed", "compression.type", "gzip");
    create(&mut alone, "plain", "retention.ms", "1");
    let max_bytes = Config::new(BrokerId(1), "", 0).max_message_bytes;
    let demands = |compression, keys| {
        Some(Demands {
            compression,
            keys,
            max_bytes,
        })
    };
    let told = std::mem::take(&mut alone.demands);
    let gzip = Some(Compression::Gzip);
    let expected = [
        ("table", demands(None, true)),
        ("packed", demands(gzip, false)),
    ];
    assert_eq!(
        told,
        expected.map(|(topic, demands)| (topic.into(), demands))
    );

    let set = |name: &str, value: &str| {
        let config = AlterableConfig {
            name: name.into(),
            value: Some(value.into()),
            ..AlterableConfig::default()
        };
        let resource = AlterConfigsResource {
            resource_type: 2,
            resource_name: "packed".into(),
            configs: vec![config],
            ..AlterConfigsResource::default()
        };
        Body::from(IncrementalAlterConfigsRequest {
            resources: vec![resource],
            ..IncrementalAlterConfigsRequest::default()
        })
    };
    alone.ask(1, set("retention.ms", "5"));
    assert_eq!(alone.demands, []);
    alone.ask(1, set("compression.type", "producer"));
    assert_eq!(alone.demands, [("packed".into(), None)]);
    alone.demands.clear();
    let request = DeleteTopicsRequest {
        topics: vec![DeleteTopicState {
            name: Some("table".into()),
            ..DeleteTopicState::default()
        }],
        timeout_ms: 1000,
        ..DeleteTopicsRequest::default()
    };
    alone.ask(6, Body::from(request));
    assert_eq!(alone.demands, [("table".into(), None)]);
}

#[test]
fn a_record_without_a_time_is_not_too_old() {
    let mut alone = Alone::with(|config| config.timestamp_before_ms = 1_000);
    alone.pass_until(5_000);
    assert_eq!(produce(&mut alone, "t", -1, None), 0);
}

#[test]
fn no_more_replicas_must_be_in_sync_than_there_are() {
    let mut alone = Alone::with(|config| config.min_insync_replicas = 2);
    assert_eq!(produce(&mut alone, "t", 0, None), 0);
}

#[test]
fn a_batch_is_packed_anew_if_its_topic_wants_another_codec() {
    let plain = batch(&[record(0, None)], Producer::NONE);
    for (codec, anew) in [(Compression::None, false), (Compression::Gzip, true)] {
        let demands = Demands {
            compression: Some(codec),
            keys: false,
            max_bytes: 1000,
        };
        assert_eq!(demands.concern(plain.header()), anew);
    }
}

#[test]
fn a_config_without_effect_is_warned_about_when_it_is_set_and_at_each_start() {
    let warned = |alone: &Alone| {
        let keys = alone.noted.iter().filter_map(|note| match note {
            highwater_core::Notice::ConfigIgnored { key, .. } => Some(key.to_string()),
            _ => None,
        });
        Vec::from_iter(keys)
    };
    let mut alone = Alone::new();
    let configs = [
        ("file.delete.delay.ms", "5"),
        ("preallocate", "false"),
        ("flush.messages", "1"),
        ("retention.ms", "5"),
    ];
    alone.ask(7, crate::alone::create_with("u", 1, 1, &configs));
    assert_eq!(warned(&alone), ["file.delete.delay.ms"]);
    assert_eq!(warned(&alone.restart()), ["file.delete.delay.ms"]);
}
