//! What a response tells the application.

use bytes::Bytes;
use highwater_core::Offset;
use highwater_core::wire::generated::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, ConsumerGroupHeartbeatResponse,
    EndTxnResponse, FetchResponse, FindCoordinatorResponse, HeartbeatResponse,
    InitProducerIdResponse, JoinGroupResponse, ListOffsetsResponse, MetadataResponse,
    OffsetCommitResponse, OffsetFetchResponse, ProduceResponse, ResponseHeader,
    ShareAcknowledgeResponse, ShareFetchResponse, ShareGroupHeartbeatResponse,
    StreamsGroupHeartbeatResponse, SyncGroupResponse, TxnOffsetCommitResponse,
};
use highwater_core::wire::{Message, Reader, Str, WireError, Writer, frame};

use super::{Batch, DECODE_BUDGET, Partition, Request, SIZE, Topics};

/// A response. Each API fills only some of the fields.
#[derive(Debug, Default)]
pub(crate) struct Response {
    pub(crate) size: usize,
    /// The error codes of the response and of its partitions, other than NONE.
    pub(crate) errors: Vec<i16>,
    /// The base offset or the error code for each partition of a Produce.
    pub(crate) written: Vec<(Partition, Result<Offset, i16>)>,
    pub(crate) reads: Vec<Batch>,
    /// The highest delivery count among the records of a ShareFetch.
    pub(crate) delivery_count: i16,
    /// The member ID that the coordinator has assigned.
    pub(crate) member_id: Option<String>,
    /// True if a member has received an assignment.
    pub(crate) is_assignment: bool,
}

/// Decodes the body of the response to `request`.
pub(super) fn message<M: Message>(request: &Request, frame: &Bytes) -> Result<M, WireError> {
    let reader = &mut Reader::new(frame.clone(), DECODE_BUDGET);
    reader.take(SIZE)?;
    ResponseHeader::decode(
        reader,
        frame::response_header_version(request.key, request.version).unwrap_or(0),
    )?;
    M::decode(reader, request.version)
}

impl Response {
    pub(super) fn decode(
        request: &Request,
        frame: &Bytes,
        topics: &mut Topics,
    ) -> Result<Self, WireError> {
        let mut decoded = Self {
            size: frame.len(),
            ..Self::default()
        };
        decoded.read_records(request, frame, topics)?;
        decoded.read_membership(request, frame)?;
        match request.api {
            "Metadata" => {
                let named = decoded
                    .read::<MetadataResponse>(request, frame)?
                    .topics
                    .into_iter();
                topics.0.extend(
                    named.filter_map(|topic| Some((topic.topic_id, topic.name?.to_string()))),
                );
            }
            "AddOffsetsToTxn" => _ = decoded.read::<AddOffsetsToTxnResponse>(request, frame)?,
            "AddPartitionsToTxn" => {
                _ = decoded.read::<AddPartitionsToTxnResponse>(request, frame)?
            }
            "EndTxn" => _ = decoded.read::<EndTxnResponse>(request, frame)?,
            "FindCoordinator" => _ = decoded.read::<FindCoordinatorResponse>(request, frame)?,
            "Heartbeat" => _ = decoded.read::<HeartbeatResponse>(request, frame)?,
            "InitProducerId" => _ = decoded.read::<InitProducerIdResponse>(request, frame)?,
            "ListOffsets" => _ = decoded.read::<ListOffsetsResponse>(request, frame)?,
            "OffsetCommit" => _ = decoded.read::<OffsetCommitResponse>(request, frame)?,
            "OffsetFetch" => _ = decoded.read::<OffsetFetchResponse>(request, frame)?,
            "ShareAcknowledge" => _ = decoded.read::<ShareAcknowledgeResponse>(request, frame)?,
            "TxnOffsetCommit" => _ = decoded.read::<TxnOffsetCommitResponse>(request, frame)?,
            _ => {}
        }
        Ok(decoded)
    }

    /// Decodes the body, and collects its error codes.
    fn read<M: Message>(&mut self, request: &Request, frame: &Bytes) -> Result<M, WireError> {
        let (decoded, mut writer) = (message::<M>(request, frame)?, Writer::new());
        // The encoder knows which fields are error codes.
        decoded.encode(&mut writer, request.version)?;
        self.errors = writer.take_errors();
        self.errors.sort_unstable();
        self.errors.dedup();
        Ok(decoded)
    }

    fn read_records(
        &mut self,
        request: &Request,
        frame: &Bytes,
        topics: &Topics,
    ) -> Result<(), WireError> {
        match request.api {
            "Produce" => {
                for topic in self.read::<ProduceResponse>(request, frame)?.responses {
                    self.written
                        .extend(topic.partition_responses.iter().map(|one| {
                            let result = if one.error_code == 0 {
                                Ok(one.base_offset)
                            } else {
                                Err(one.error_code)
                            };
                            (
                                topics.partition(&topic.name, topic.topic_id, one.index),
                                result,
                            )
                        }));
                }
            }
            "Fetch" => {
                for topic in self.read::<FetchResponse>(request, frame)?.responses {
                    self.reads.extend(topic.partitions.iter().map(|one| {
                        let aborted = one
                            .aborted_transactions
                            .iter()
                            .flatten()
                            .map(|one| (one.producer_id, one.first_offset));
                        let partition =
                            topics.partition(&topic.topic, topic.topic_id, one.partition_index);
                        Batch::decode(partition, one.records.as_ref(), aborted.collect())
                    }));
                }
            }
            "ShareFetch" => {
                for topic in self.read::<ShareFetchResponse>(request, frame)?.responses {
                    for one in topic.partitions {
                        let partition =
                            topics.partition(&Str::default(), topic.topic_id, one.partition_index);
                        let (mut batch, acquired) = (
                            Batch::decode(partition, one.records.as_ref(), Vec::new()),
                            one.acquired_records,
                        );
                        batch.records.retain(|record| {
                            acquired.iter().any(|range| {
                                (range.first_offset..=range.last_offset).contains(&record.offset)
                            })
                        });
                        self.delivery_count = acquired
                            .iter()
                            .map(|range| range.delivery_count)
                            .fold(self.delivery_count, i16::max);
                        self.reads.push(batch);
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn read_membership(&mut self, request: &Request, frame: &Bytes) -> Result<(), WireError> {
        let (member_id, is_assignment) = match request.api {
            "JoinGroup" => (
                Some(self.read::<JoinGroupResponse>(request, frame)?.member_id),
                false,
            ),
            "SyncGroup" => (
                None,
                self.read::<SyncGroupResponse>(request, frame)?.error_code == 0,
            ),
            "ConsumerGroupHeartbeat" => {
                self.read(request, frame)
                    .map(|one: ConsumerGroupHeartbeatResponse| {
                        (one.member_id, one.assignment.is_some())
                    })?
            }
            "ShareGroupHeartbeat" => {
                self.read(request, frame)
                    .map(|one: ShareGroupHeartbeatResponse| {
                        (one.member_id, one.assignment.is_some())
                    })?
            }
            "StreamsGroupHeartbeat" => {
                self.read(request, frame)
                    .map(|one: StreamsGroupHeartbeatResponse| {
                        (Some(one.member_id), one.active_tasks.is_some())
                    })?
            }
            _ => return Ok(()),
        };
        (self.member_id, self.is_assignment) = (member_id.map(|id| id.to_string()), is_assignment);
        Ok(())
    }
}
