//! What a request says about the application.

use std::ops::Range;

use bytes::Bytes;
use highwater_core::Offset;
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, ConsumerGroupHeartbeatRequest,
    EndTxnRequest, FetchRequest, InitProducerIdRequest, JoinGroupRequest, OffsetCommitRequest,
    OffsetFetchRequest, ProduceRequest, RequestHeader, ShareAcknowledgeRequest, ShareFetchRequest,
    ShareGroupHeartbeatRequest, StreamsGroupHeartbeatRequest, TxnOffsetCommitRequest,
};
use highwater_core::wire::{Message, Reader, Str, Uuid, WireError, frame};

use super::{Batch, DECODE_BUDGET, Member, Partition, Protocol, SIZE, Topics};

/// The acknowledgement types after which a share group never delivers a record again: accept and reject.
const FINAL_ACKNOWLEDGEMENTS: [i8; 2] = [1, 3];

/// A request. Each API fills only some of the fields.
#[derive(Clone, Debug, Default)]
pub(crate) struct Request {
    pub(crate) api: &'static str,
    pub(crate) key: i16,
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
    pub(crate) size: usize,
    /// The bytes after the header.
    pub(crate) body: Bytes,
    pub(crate) acks: Option<i16>,
    pub(crate) writes: Vec<Batch>,
    pub(crate) transactional_id: Option<String>,
    /// True for an EndTxn that commits.
    pub(crate) is_commit: bool,
    pub(crate) is_read_uncommitted: bool,
    /// Fetch offsets.
    pub(crate) positions: Vec<(Partition, Offset)>,
    pub(crate) group: Option<String>,
    /// The offsets that the group is done with, if the request succeeds.
    pub(crate) commits: Vec<(Partition, Range<Offset>)>,
    pub(crate) member: Option<Member>,
    /// Groups, each with a topic that it consumes.
    pub(crate) subscriptions: Vec<(String, String)>,
    /// The response that the client gets in place of the broker's.
    pub(crate) forged_response: Option<Bytes>,
}

impl Request {
    /// Returns `None` if the frame has no valid header. A body that cannot be decoded leaves the fields empty.
    pub(super) fn decode(bytes: &Bytes, topics: &Topics) -> Option<Self> {
        let [k0, k1, v0, v1] = *bytes.get(SIZE..)?.first_chunk()?;
        let (key, version) = (i16::from_be_bytes([k0, k1]), i16::from_be_bytes([v0, v1]));
        let reader = &mut Reader::new(bytes.slice(SIZE..), DECODE_BUDGET);
        let header =
            RequestHeader::decode(reader, frame::request_header_version(key, version)?).ok()?;
        let mut request = Self {
            api: frame::api(key)?.name,
            key,
            version,
            correlation_id: header.correlation_id,
            size: bytes.len(),
            body: bytes.slice(bytes.len() - reader.remaining()..),
            ..Self::default()
        };
        let _ = request
            .read_records(topics)
            .and_then(|()| request.read_commits(topics))
            .and_then(|()| request.read_member());
        Some(request)
    }

    pub(super) fn message<M: Message>(&self) -> Result<M, WireError> {
        M::decode(
            &mut Reader::new(self.body.clone(), DECODE_BUDGET),
            self.version,
        )
    }

    fn read_records(&mut self, topics: &Topics) -> Result<(), WireError> {
        match self.api {
            "Produce" => {
                let request: ProduceRequest = self.message()?;
                (self.acks, self.transactional_id) =
                    (Some(request.acks), text(request.transactional_id.as_ref()));
                for topic in &request.topic_data {
                    self.writes.extend(topic.partition_data.iter().map(|data| {
                        Batch::decode(
                            topics.partition(&topic.name, topic.topic_id, data.index),
                            data.records.as_ref(),
                            Vec::new(),
                        )
                    }));
                }
            }
            "Fetch" => {
                let request: FetchRequest = self.message()?;
                self.is_read_uncommitted = request.isolation_level == 0;
                for topic in &request.topics {
                    let positions = topic.partitions.iter();
                    self.positions.extend(positions.map(|one| {
                        (
                            topics.partition(&topic.topic, topic.topic_id, one.partition),
                            one.fetch_offset,
                        )
                    }));
                }
            }
            "InitProducerId" => {
                self.transactional_id = text(
                    self.message::<InitProducerIdRequest>()?
                        .transactional_id
                        .as_ref(),
                )
            }
            "AddOffsetsToTxn" => {
                self.transactional_id = Some(
                    self.message::<AddOffsetsToTxnRequest>()?
                        .transactional_id
                        .to_string(),
                )
            }
            "AddPartitionsToTxn" => {
                self.transactional_id = Some(
                    self.message::<AddPartitionsToTxnRequest>()?
                        .v3_and_below_transactional_id
                        .to_string(),
                )
            }
            "EndTxn" => {
                let request: EndTxnRequest = self.message()?;
                (self.transactional_id, self.is_commit) = (
                    Some(request.transactional_id.to_string()),
                    request.committed,
                );
            }
            _ => {}
        }
        Ok(())
    }

    fn read_commits(&mut self, topics: &Topics) -> Result<(), WireError> {
        // The two requests of each pair have the same fields in different types.
        macro_rules! commits {
            ($request:expr) => {{
                self.group = Some($request.group_id.to_string());
                for topic in &$request.topics {
                    self.subscribe(&$request.group_id, topics, &topic.name, topic.topic_id);
                    for one in &topic.partitions {
                        self.commits.push((
                            topics.partition(&topic.name, topic.topic_id, one.partition_index),
                            0..one.committed_offset,
                        ));
                    }
                }
            }};
        }
        macro_rules! acknowledgements {
            ($request:expr) => {{
                self.group = text($request.group_id.as_ref());
                for topic in &$request.topics {
                    for one in &topic.partitions {
                        for batch in &one.acknowledgement_batches {
                            let offsets = batch.first_offset..batch.last_offset.saturating_add(1);
                            self.acknowledge(
                                topics,
                                (topic.topic_id, one.partition_index),
                                offsets,
                                &batch.acknowledge_types,
                            );
                        }
                    }
                }
            }};
        }
        match self.api {
            "OffsetCommit" => {
                let request: OffsetCommitRequest = self.message()?;
                commits!(request);
            }
            "TxnOffsetCommit" => {
                let request: TxnOffsetCommitRequest = self.message()?;
                self.transactional_id = Some(request.transactional_id.to_string());
                commits!(request);
            }
            "ShareFetch" => {
                let request: ShareFetchRequest = self.message()?;
                let group = request.group_id.clone().unwrap_or_default();
                for topic in &request.topics {
                    self.subscribe(&group, topics, &Str::default(), topic.topic_id);
                }
                acknowledgements!(request);
            }
            "OffsetFetch" => self.read_offset_fetch(&self.message()?, topics),
            "ShareAcknowledge" => {
                let request: ShareAcknowledgeRequest = self.message()?;
                acknowledgements!(request);
            }
            _ => {}
        }
        Ok(())
    }

    fn read_offset_fetch(&mut self, request: &OffsetFetchRequest, topics: &Topics) {
        for topic in request.topics.iter().flatten() {
            self.subscribe(&request.group_id, topics, &topic.name, Uuid::default());
        }
        for group in &request.groups {
            for topic in group.topics.iter().flatten() {
                self.subscribe(&group.group_id, topics, &topic.name, topic.topic_id);
            }
        }
    }

    fn subscribe(&mut self, group: &Str, topics: &Topics, name: &Str, id: Uuid) {
        self.subscriptions
            .push((group.to_string(), topics.partition(name, id, 0).0));
    }

    /// `types` has one element for all of the offsets, or one for each.
    fn acknowledge(
        &mut self,
        topics: &Topics,
        (topic, partition): (Uuid, i32),
        offsets: Range<Offset>,
        types: &[i8],
    ) {
        let partition = topics.partition(&Str::default(), topic, partition);
        for (offset, _) in offsets
            .clone()
            .zip(types)
            .filter(|(_, kind)| FINAL_ACKNOWLEDGEMENTS.contains(kind))
        {
            self.commits.push((
                partition.clone(),
                if types.len() == 1 {
                    offsets.clone()
                } else {
                    offset..offset + 1
                },
            ));
        }
    }

    fn read_member(&mut self) -> Result<(), WireError> {
        let (protocol, group, id, instance_id) = match self.api {
            "JoinGroup" => self.message().map(|one: JoinGroupRequest| {
                (
                    Protocol::Classic,
                    one.group_id,
                    one.member_id,
                    one.group_instance_id,
                )
            })?,
            "ConsumerGroupHeartbeat" => {
                self.message().map(|one: ConsumerGroupHeartbeatRequest| {
                    (
                        Protocol::Consumer,
                        one.group_id,
                        one.member_id,
                        one.instance_id,
                    )
                })?
            }
            "ShareGroupHeartbeat" => self.message().map(|one: ShareGroupHeartbeatRequest| {
                (Protocol::Share, one.group_id, one.member_id, None)
            })?,
            "StreamsGroupHeartbeat" => {
                self.message().map(|one: StreamsGroupHeartbeatRequest| {
                    (
                        Protocol::Streams,
                        one.group_id,
                        one.member_id,
                        one.instance_id,
                    )
                })?
            }
            _ => return Ok(()),
        };
        self.group = Some(group.to_string());
        self.member = Some(Member {
            protocol,
            group: group.to_string(),
            id: id.to_string(),
            instance_id: text(instance_id.as_ref()),
        });
        Ok(())
    }
}

fn text(string: Option<&Str>) -> Option<String> {
    string.map(ToString::to_string)
}
