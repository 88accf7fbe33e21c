//! A member's side of a share session. Each request names only what has changed.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::Offset;
use highwater_core::share::AckType;
use highwater_core::wire::generated::share_acknowledge_request::{
    self, AcknowledgePartition, AcknowledgeTopic,
};
use highwater_core::wire::generated::share_fetch_request::{
    self, FetchPartition, FetchTopic, ForgottenTopic,
};
use highwater_core::wire::generated::{ShareAcknowledgeRequest, ShareFetchRequest};
use highwater_core::wire::{Str, Uuid};

use super::GROUP;
use super::history::Delivery;
use crate::library::draw;

const CLOSE: i32 = -1;

/// What a member has decided for an acquired offset.
pub(super) struct Ack {
    pub(super) offset: Offset,
    pub(super) kind: AckType,
    /// `None` for an offset without a record.
    pub(super) delivery: Option<Delivery>,
}

/// By partition.
pub(super) type Acks = BTreeMap<i32, Vec<Ack>>;

pub(super) struct Session {
    member: Str,
    topic_id: Uuid,
    /// The epoch of the next request.
    epoch: i32,
    partitions: BTreeSet<i32>,
    unsent: Acks,
}

/// Returns the first offset, the last offset and the types of each run of consecutive offsets.
fn batches(acks: &[Ack]) -> impl Iterator<Item = (Offset, Offset, Vec<i8>)> {
    acks.chunk_by(|a, b| a.offset + 1 == b.offset).map(|run| {
        let mut types = Vec::from_iter(run.iter().map(|ack| ack.kind as i8));
        if types.iter().all(|kind| *kind == types[0]) {
            types.truncate(1);
        }
        (run[0].offset, run[run.len() - 1].offset, types)
    })
}

impl Session {
    pub(super) fn new(member: &Str, topic_id: Uuid) -> Self {
        Self {
            member: member.clone(),
            topic_id,
            epoch: 0,
            partitions: BTreeSet::new(),
            unsent: Acks::new(),
        }
    }

    /// Makes the next request the session's last.
    pub(super) fn close(&mut self) {
        self.epoch = CLOSE;
    }

    pub(super) fn has_acks(&self) -> bool {
        !self.unsent.is_empty()
    }

    /// Returns the records that the member has yet to acknowledge.
    pub(super) fn deliveries(&self) -> impl Iterator<Item = &Delivery> {
        self.unsent
            .values()
            .flatten()
            .filter_map(|ack| ack.delivery.as_ref())
    }

    pub(super) fn add_acks(&mut self, partition: i32, acks: Vec<Ack>) {
        if !acks.is_empty() {
            self.unsent.insert(partition, acks);
        }
    }

    fn next_request(&mut self) -> (i32, Acks) {
        self.epoch += 1;
        (self.epoch - 1, std::mem::take(&mut self.unsent))
    }

    /// Returns a fetch from `partitions`, and the acknowledgements that it carries.
    pub(super) fn fetch(&mut self, partitions: BTreeSet<i32>) -> (ShareFetchRequest, Acks) {
        let ((epoch, acks), topic_id) = (self.next_request(), self.topic_id);
        let before = std::mem::replace(&mut self.partitions, partitions);
        let named = BTreeSet::from_iter(self.partitions.difference(&before).chain(acks.keys()));
        let rows = Vec::from_iter(named.into_iter().map(|partition| {
            FetchPartition {
                partition_index: *partition,
                acknowledgement_batches: (acks
                    .get(partition)
                    .into_iter()
                    .flat_map(|acks| batches(acks)))
                .map(|(first_offset, last_offset, acknowledge_types)| {
                    share_fetch_request::AcknowledgementBatch {
                        first_offset,
                        last_offset,
                        acknowledge_types,
                    }
                })
                .collect(),
            }
        }));
        let forgotten = Vec::from_iter(before.difference(&self.partitions).copied());
        let request = ShareFetchRequest {
            group_id: Some(GROUP),
            member_id: Some(self.member.clone()),
            share_session_epoch: epoch,
            max_wait_ms: 200,
            min_bytes: 1,
            max_bytes: draw::pick(&[1, 1 << 20]),
            max_records: draw::pick(&[1, 4, 50]),
            share_acquire_mode: draw::pick(&[0, 1]),
            topics: Vec::from_iter((!rows.is_empty()).then_some(FetchTopic {
                topic_id,
                partitions: rows,
            })),
            forgotten_topics_data: Vec::from_iter((!forgotten.is_empty()).then_some(
                ForgottenTopic {
                    topic_id,
                    partitions: forgotten,
                },
            )),
            ..Default::default()
        };
        (request, acks)
    }

    /// Returns a request with the unsent acknowledgements, and those.
    pub(super) fn acknowledge(&mut self) -> (ShareAcknowledgeRequest, Acks) {
        let (epoch, acks) = self.next_request();
        let rows = Vec::from_iter(acks.iter().map(|(partition, acks)| {
            AcknowledgePartition {
                partition_index: *partition,
                acknowledgement_batches: batches(acks)
                    .map(|(first_offset, last_offset, acknowledge_types)| {
                        share_acknowledge_request::AcknowledgementBatch {
                            first_offset,
                            last_offset,
                            acknowledge_types,
                        }
                    })
                    .collect(),
            }
        }));
        let topic = (!rows.is_empty()).then_some(AcknowledgeTopic {
            topic_id: self.topic_id,
            partitions: rows,
        });
        let request = ShareAcknowledgeRequest {
            group_id: Some(GROUP),
            member_id: Some(self.member.clone()),
            share_session_epoch: epoch,
            is_renew_ack: false,
            topics: Vec::from_iter(topic),
        };
        (request, acks)
    }
}
