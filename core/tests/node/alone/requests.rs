//! Requests that many tests send.

use bytes::Bytes;
use highwater_core::Offset;
use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic};
use highwater_core::records::Batch;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::create_topics_request::{
    CreatableTopic, CreatableTopicConfig,
};
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_core::wire::generated::{
    CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest,
};

/// A produce of this record to each of these partitions.
pub(crate) fn produce_of(
    record: NewRecord,
    acks: i16,
    timeout_ms: i32,
    partitions: &[(&str, i32)],
) -> Body {
    let batch = batch(&[record], Producer::NONE);
    let topic = |&(name, index): &(&str, i32)| ProduceTopic {
        name: name.into(),
        id: Uuid::ZERO,
        partitions: vec![ProducePartition {
            index,
            batch: Ok(batch.clone()),
        }],
    };
    Body::Produce(Produce {
        acks,
        timeout_ms,
        transactional_id: None,
        topics: partitions.iter().map(topic).collect(),
    })
}

/// Asks that a partition's records below an offset be deleted.
pub(crate) fn delete_below(topic: &str, partition_index: i32, offset: Offset) -> Body {
    let partition = DeleteRecordsPartition {
        partition_index,
        offset,
        ..DeleteRecordsPartition::default()
    };
    let topic = DeleteRecordsTopic {
        name: topic.into(),
        partitions: vec![partition],
        ..DeleteRecordsTopic::default()
    };
    Body::DeleteRecords(DeleteRecordsRequest {
        topics: vec![topic],
        timeout_ms: 1000,
        ..DeleteRecordsRequest::default()
    })
}

/// Asks for a topic.
pub(crate) fn create(name: &str, partitions: i32, replicas: i16) -> Body {
    create_with(name, partitions, replicas, &[])
}

/// The same, with these configs.
pub(crate) fn create_with(
    name: &str,
    partitions: i32,
    replicas: i16,
    configs: &[(&str, &str)],
) -> Body {
    let configs = configs.iter().map(|&(name, value)| CreatableTopicConfig {
        name: name.into(),
        value: Some(value.into()),
        ..CreatableTopicConfig::default()
    });
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: partitions,
        replication_factor: replicas,
        configs: configs.collect(),
        ..CreatableTopic::default()
    };
    let create = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 1000,
        ..CreateTopicsRequest::default()
    };
    Body::from(create)
}

/// What a consumer says of itself (`ConsumerProtocolSubscription`, version 0): the topics that it reads, and whatever its assignor wants to know.
pub(crate) fn subscription(topics: &str, data: &str) -> Bytes {
    let topics: Vec<&str> = topics.split(',').collect();
    let mut said = vec![0, 0, 0, 0, 0, topics.len() as u8];
    for topic in topics {
        said.extend([0, topic.len() as u8]);
        said.extend(topic.as_bytes());
    }
    said.extend((data.len() as i32).to_be_bytes());
    said.extend(data.as_bytes());
    said.into()
}

/// Asks that a topic be deleted.
pub(crate) fn delete(topic: &str) -> Body {
    Body::from(DeleteTopicsRequest {
        topic_names: vec![topic.into()],
        timeout_ms: 1000,
        ..DeleteTopicsRequest::default()
    })
}

/// A produce of one record to `t`.
pub(crate) fn one_record(by: Producer) -> Body {
    produce_batch(one_batch(by))
}

/// A batch of one record.
pub(crate) fn one_batch(by: Producer) -> Batch {
    let record = NewRecord {
        value: Some(Bytes::from_static(b"v")),
        ..NewRecord::default()
    };
    batch(&[record], by)
}

/// A produce of this batch to `t`.
pub(crate) fn produce_batch(batch: Batch) -> Body {
    let partition = ProducePartition {
        index: 0,
        batch: Ok(batch),
    };
    Body::Produce(Produce {
        acks: -1,
        timeout_ms: 1000,
        transactional_id: None,
        topics: vec![ProduceTopic {
            name: "t".into(),
            id: Uuid::ZERO,
            partitions: vec![partition],
        }],
    })
}

/// The producer's `sequence`th batch of one record.
pub(crate) fn by(sequence: i32) -> Producer {
    Producer {
        id: 7,
        epoch: 0,
        sequence,
    }
}
