use highwater_core::BrokerId;
use highwater_core::records::Batch;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{
    DeleteRecordsRequest, FetchRequest, FindCoordinatorRequest, OffsetForLeaderEpochRequest,
    ProduceRequest,
};
use highwater_core::wire::{Records, Uuid};

use super::Asked;
use crate::alone::{Alone, create_with, delete_below};

const OFFSETS: &str = "__consumer_offsets";

/// A produce of one batch to a partition, which is named by its topic's name and id.
fn written(topic: &str, topic_id: Uuid, index: i32, batch: &Batch) -> ProduceRequest {
    let data = of!(PartitionProduceData {
        index: index,
        records: Some(Records::Inline(batch.bytes().clone()))
    });
    let topic = of!(TopicProduceData {
        name: topic.into(),
        topic_id: topic_id,
        partition_data: vec![data]
    });
    of!(ProduceRequest {
        acks: -1,
        timeout_ms: 1000,
        topic_data: vec![topic]
    })
}

#[test]
fn who_writes_is_told_where_and_what_is_wrong() {
    let mut alone = Alone::new();
    let configs = [
        ("keyed", ("cleanup.policy", "compact")),
        ("timed", ("message.timestamp.after.max.ms", "1000")),
    ];
    for (name, config) in configs {
        alone.ask(7, create_with(name, 1, 1, &[config]));
    }
    alone.register(BrokerId(2));
    alone.create_topic("both", 2, 1);
    let both = &alone.node.image().topics["both"];
    let (id, there) = (
        both.id,
        both.partitions
            .iter()
            .position(|one| one.leader == Some(BrokerId(2))),
    );
    let there = there.expect("the other leads one") as i32;
    let mut asked = Asked::new(alone);
    let at = |timestamp| NewRecord {
        timestamp,
        ..NewRecord::default()
    };
    let one = batch(&[at(0)], Producer::NONE);
    for version in [9, 10, 12, 13] {
        let (name, of_t) = if version < 13 {
            (["both", "t"], Uuid::ZERO)
        } else {
            (["", ""], asked.alone.node.image().topics["t"].id)
        };
        asked.ask("led by another", version, written(name[0], id, there, &one));
        asked.ask("led here", version, written(name[1], of_t, 0, &one));
    }
    let unknown = written("", Uuid([9; 16]), 0, &one);
    asked.ask("an id that there is not", 13, unknown);
    let some = batch(&[at(0), at(5000), at(1), at(6000)], Producer::NONE);
    for topic in ["keyed", "timed"] {
        let request = written(topic, Uuid::ZERO, 0, &some);
        asked.ask("records that the topic does not take", 9, request);
    }
    let keyless = written("keyed", Uuid::ZERO, 0, &one);
    asked.ask("no other leader would take it", 10, keyless);
    asked.ask("by a client of old", 3, written("t", Uuid::ZERO, 0, &one));
    asked.compare("written");
}

#[test]
fn records_are_written_read_and_deleted() {
    let mut asked = Asked::new(Alone::with(|config| config.offsets_partitions = 1));
    let find = of!(FindCoordinatorRequest { key: "g".into() });
    asked.ask("groups have their topic", 3, find);
    for (why, acks, topic, partition) in [
        ("a record", -1, "t", 0),
        ("a record that is not waited for", 1, "t", 0),
        ("another", -1, "t", 0),
        ("where no client may write", -1, OFFSETS, 0),
        ("in a partition that is not there", -1, "t", 7),
        ("in a topic that is not there", -1, "none", 0),
        ("as nobody can acknowledge", 5, "t", 0),
    ] {
        let record = batch(&[NewRecord::default()], Producer::NONE);
        let data = of!(PartitionProduceData {
            index: partition,
            records: Some(Records::Inline(record.bytes().clone()))
        });
        let topic = of!(TopicProduceData {
            name: topic.into(),
            partition_data: vec![data]
        });
        let request = of!(ProduceRequest {
            acks: acks,
            timeout_ms: 1000,
            topic_data: vec![topic]
        });
        asked.ask(why, 9, request);
    }
    asked.alone.ask(2, delete_below("t", 0, 1));
    for (why, topic, partition, fetch_offset, current_leader_epoch) in [
        ("from where the log begins", "t", 0, 1, -1),
        ("from its end", "t", 0, 3, 0),
        ("what is deleted", "t", 0, 0, -1),
        ("what is not there yet", "t", 0, 4, -1),
        ("of a leader to come", "t", 0, 1, 5),
        ("of a partition that is not there", "t", 7, 0, -1),
        ("of a topic that is not there", "none", 0, 0, -1),
    ] {
        for isolation_level in [0, 1] {
            let part = of!(FetchPartition {
                partition: partition,
                fetch_offset: fetch_offset,
                current_leader_epoch: current_leader_epoch,
                partition_max_bytes: 1000
            });
            let topic = of!(FetchTopic {
                topic: topic.into(),
                partitions: vec![part]
            });
            let request = of!(FetchRequest {
                max_bytes: 1000,
                isolation_level: isolation_level,
                topics: vec![topic]
            });
            asked.ask(why, 12, request);
        }
    }
    for (why, leader_epoch, current_leader_epoch) in [
        ("where the epoch ends", 0, -1),
        ("of an epoch to come", 1, -1),
        ("asked of a leader to come", 0, 5),
    ] {
        let row = |partition| OffsetForLeaderPartition {
            partition,
            current_leader_epoch,
            leader_epoch,
        };
        let topic = |name: &str| {
            of!(OffsetForLeaderTopic {
                topic: name.into(),
                partitions: vec![row(0), row(7)]
            })
        };
        asked.ask(
            why,
            4,
            of!(OffsetForLeaderEpochRequest {
                replica_id: -2,
                topics: vec![topic("t"), topic("none")]
            }),
        );
    }
    for (why, topic, offset) in [
        ("what nobody may delete", OFFSETS, 0),
        ("of a topic that is not there", "none", 0),
        ("more than there is", "t", 9),
        ("less than nothing", "t", -5),
        ("all", "t", -1),
    ] {
        let row = |partition_index| DeleteRecordsPartition {
            partition_index,
            offset,
        };
        let topic = of!(DeleteRecordsTopic {
            name: topic.into(),
            partitions: vec![row(0), row(7)]
        });
        asked.ask(
            why,
            2,
            of!(DeleteRecordsRequest {
                topics: vec![topic],
                timeout_ms: 1000
            }),
        );
    }
    asked.compare("records");
}
