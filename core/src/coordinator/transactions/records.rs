//! What is written of a transactional id, in Kafka's own format, so that its tools can read the transactions topic.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::TopicPartition;
use super::overlap::Overlap;
use super::transaction::{Phase, Transaction};
use crate::coordinator::records::{bytes, open};
use crate::records::CommitNumber;
use crate::records::build::NewRecord;
use crate::records::read::StoredRecord;
use crate::time::Wall;
use crate::wire::generated::transaction_log_value::{NextPartitions, PartitionsSchema};
use crate::wire::generated::{TransactionLogKey, TransactionLogValue};
use crate::wire::{Message, Str};

/// Version of the key.
const KEY: i16 = 0;

/// Version of the value: the first that tells how its producer goes on (KIP-890).
const VALUE: i16 = 1;

/// `ClientTransactionVersion` of who goes on in another epoch after each transaction.
const BUMPS: i16 = 2;

/// The record that says how an id stands.
pub(super) fn state(id: &Str, one: &Transaction, wall: Wall) -> NewRecord {
    let partitions = by_topic(&one.places).map(|(topic, partition_ids)| PartitionsSchema {
        topic,
        partition_ids,
        ..PartitionsSchema::default()
    });
    let next = by_topic(&one.overlap.partitions).map(|(topic, partition_ids)| NextPartitions {
        topic,
        partition_ids,
        ..NextPartitions::default()
    });
    // The first PrepareCommit record has the number as its offset.
    let is_repeated = !one.overlap.partitions.is_empty();
    let value = TransactionLogValue {
        producer_id: one.producer,
        producer_epoch: one.epoch,
        transaction_timeout_ms: one.timeout_ms,
        transaction_status: one.phase as i8,
        // Kafka has none where nothing was written.
        transaction_partitions: (one.phase != Phase::Empty).then(|| partitions.collect()),
        transaction_last_update_timestamp_ms: one.updated.0,
        transaction_start_timestamp_ms: one.started.map_or(-1, |started| started.0),
        previous_producer_id: one.previous.unwrap_or(-1),
        next_producer_id: one.next.unwrap_or(-1),
        client_transaction_version: if one.bumped { BUMPS } else { 0 },
        commit_markers: match one.completes_commit() {
            true => one.commit_markers().to_vec(),
            false => Vec::new(),
        },
        commit_number: CommitNumber::encode(one.commit_number.filter(|_| is_repeated)),
        next_partitions: next.collect(),
        ..TransactionLogValue::default()
    };
    NewRecord {
        value: Some(bytes(VALUE, &value, VALUE)),
        ..deletion(id, wall)
    }
}

fn by_topic(partitions: &BTreeSet<TopicPartition>) -> impl Iterator<Item = (Str, Vec<i32>)> {
    let mut topics: BTreeMap<Str, Vec<i32>> = BTreeMap::new();
    for (topic, number) in partitions {
        topics.entry(topic.clone()).or_default().push(*number);
    }
    topics.into_iter()
}

fn partitions_of(topic: &Str, numbers: &[i32]) -> Vec<TopicPartition> {
    let topic = topic.detach();
    Vec::from_iter(numbers.iter().map(|&number| (topic.clone(), number)))
}

/// The record that says that an id is forgotten.
pub(super) fn deletion(id: &Str, wall: Wall) -> NewRecord {
    let key = TransactionLogKey {
        transactional_id: id.clone(),
        ..TransactionLogKey::default()
    };
    NewRecord {
        key: Some(bytes(KEY, &key, KEY)),
        value: None,
        timestamp: wall.0,
    }
}

/// Reads a record back: the id, and how it stands unless it is forgotten.
pub(super) fn read(record: &StoredRecord) -> Option<(Str, Option<Transaction>)> {
    let (kind, mut r) = open(record.key.as_ref()?)?;
    if kind != KEY {
        return None;
    }
    let id = TransactionLogKey::decode(&mut r, KEY).ok()?;
    let id = id.transactional_id.detach();
    let Some(value) = &record.value else {
        return Some((id, None));
    };
    let (version, mut r) = open(value)?;
    let value = TransactionLogValue::decode(&mut r, version).ok()?;
    let places = value.transaction_partitions.iter().flatten();
    let places = places.flat_map(|row| partitions_of(&row.topic, &row.partition_ids));
    let next = value.next_partitions.iter();
    let next = next.flat_map(|row| partitions_of(&row.topic, &row.partition_ids));
    let started = value.transaction_start_timestamp_ms;
    let known = |producer: i64| (producer >= 0).then_some(producer);
    let mut one = Transaction {
        epoch: value.producer_epoch,
        phase: Phase::numbered(value.transaction_status)?,
        places: places.collect(),
        overlap: Overlap::loaded(next.collect()),
        bumped: value.client_transaction_version >= BUMPS,
        next: known(value.next_producer_id),
        previous: known(value.previous_producer_id),
        last_commit: Default::default(),
        started: (started >= 0).then_some(Wall(started)),
        updated: Wall(value.transaction_last_update_timestamp_ms),
        ..Transaction::new(value.producer_id, value.transaction_timeout_ms)
    };
    one.last_commit.markers = value.commit_markers;
    one.number_commit(record.offset);
    one.commit_number = CommitNumber::decode(value.commit_number).or(one.commit_number);
    if one.is_ending() {
        one.prepare_end = record.offset + 1;
    }
    Some((id, Some(one)))
}
