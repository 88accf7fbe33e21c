//! Finds the Kafka requests and responses in a connection's bytes.

pub(crate) mod describe;
mod member;
mod request;
mod response;
mod rewrite;

use std::collections::{BTreeMap, VecDeque};

use bytes::{Buf, Bytes, BytesMut};
use highwater_batches::{Committed, Record, Records};
use highwater_core::Offset;
use highwater_core::records::{Header, check_stored};
use highwater_core::wire::{self, Str, Uuid};

pub use member::{Leave, Member, Protocol};
pub(crate) use request::Request;
pub(crate) use response::Response;
pub(crate) use rewrite::{replace_ports, respond, stand_in};

/// Bytes of the size that precedes each frame.
const SIZE: usize = 4;

/// A stream with a larger frame is not Kafka's plaintext protocol. The first bytes of TLS read as 369 MB.
const MAX_FRAME: usize = 128 << 20;

/// Bytes that a decoded message, or a decompressed batch, may take.
const DECODE_BUDGET: usize = 64 << 20;

/// Requests that await a response are forgotten beyond this many.
const MAX_PENDING: usize = 1_024;

/// A topic and a partition.
pub type Partition = (String, i32);

/// The direction of bytes on a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Direction {
    /// Requests.
    ToBroker,
    /// Responses.
    ToClient,
}

/// The names of topics by their IDs, as Metadata responses have reported them.
#[derive(Default, Debug)]
pub struct Topics(BTreeMap<Uuid, String>);

impl Topics {
    /// Returns the partition that a message names. Depending on its version, it has the topic's name or the topic's ID.
    fn partition(&self, name: &Str, id: Uuid, partition: i32) -> Partition {
        let by_id = || self.0.get(&id).cloned().unwrap_or_else(|| id.to_string());
        (
            if name.is_empty() {
                by_id()
            } else {
                name.to_string()
            },
            partition,
        )
    }
}

/// The records of one partition in a request or a response.
#[derive(Clone, Debug, Default)]
pub(crate) struct Batch {
    pub(crate) partition: Partition,
    pub(crate) records: Vec<Record>,
    pub(crate) is_transactional: bool,
    /// The first sequence number, or `None` if the producer is not idempotent.
    pub(crate) sequence: Option<i32>,
}

impl Batch {
    /// Decodes the records that a consumer would see: no markers, and none of the `aborted` transactions.
    fn decode(
        partition: Partition,
        records: Option<&wire::Records>,
        aborted: Vec<(i64, Offset)>,
    ) -> Self {
        let mut decoded = Self {
            partition,
            ..Self::default()
        };
        let Some(wire::Records::Inline(bytes)) = records else {
            return decoded;
        };
        let (mut rest, mut committed) = (bytes.clone(), Committed::new(aborted));
        while let Some(header) = Header::parse(&rest)
            && header.len as usize <= rest.len()
            && let Some(batch) = check_stored(&rest)
        {
            rest.advance(header.len as usize);
            decoded.is_transactional |= header.is_transactional();
            decoded.sequence = decoded
                .sequence
                .or_else(|| header.has_producer().then_some(header.base_sequence));
            if committed.shows(&batch) {
                decoded.records.extend(
                    Records::of(&batch, DECODE_BUDGET)
                        .into_iter()
                        .flatten()
                        .flatten(),
                );
            }
        }
        decoded
    }
}

/// The state of one connection. It never rejects anything, so the broker sees bad input unchanged.
#[derive(Default, Debug)]
pub struct Conversation {
    /// Incomplete frames, by direction.
    buffers: [BytesMut; 2],
    /// True once the stream has turned out to be something else, such as TLS.
    is_opaque: bool,
    pending: VecDeque<Request>,
    /// The latest fetch offset of each partition. An incremental fetch does not repeat it.
    positions: BTreeMap<Partition, Offset>,
}

impl Conversation {
    /// Takes the next bytes of the stream, and returns a line of text for each message that they complete.
    pub fn describe(
        &mut self,
        direction: Direction,
        bytes: &[u8],
        topics: &mut Topics,
    ) -> Vec<String> {
        let frames = self.split(direction, bytes).into_iter();
        let describe = |frame| match direction {
            Direction::ToBroker => self.request(&frame, topics).map(|request| {
                let text = describe::request(&request);
                self.expect(request);
                text
            }),
            Direction::ToClient => {
                let request = self.complete(&frame)?;
                Some(describe::response(
                    &request,
                    &self.response(&request, &frame, topics),
                ))
            }
        };
        frames.filter_map(describe).collect()
    }

    /// Takes the next bytes of the stream, and returns the frames that they complete, each with its size.
    pub(crate) fn split(&mut self, direction: Direction, bytes: &[u8]) -> Vec<Bytes> {
        let (buffer, mut frames) = (&mut self.buffers[direction as usize], Vec::new());
        buffer.extend_from_slice(bytes);
        while let Some(size) = buffer
            .first_chunk()
            .map(|size| u32::from_be_bytes(*size) as usize)
        {
            self.is_opaque |= size > MAX_FRAME;
            if self.is_opaque || buffer.len() < SIZE + size {
                break;
            }
            frames.push(buffer.split_to(SIZE + size).freeze());
        }
        if self.is_opaque && !buffer.is_empty() {
            frames.push(buffer.split().freeze());
        }
        frames
    }

    /// Decodes a request. Pass it to [`Self::expect`] afterwards.
    pub(crate) fn request(&mut self, frame: &Bytes, topics: &Topics) -> Option<Request> {
        let request = Request::decode(frame, topics).filter(|_| !self.is_opaque)?;
        self.positions.extend(request.positions.iter().cloned());
        Some(request)
    }

    pub(crate) fn expect(&mut self, request: Request) {
        if self.pending.len() == MAX_PENDING {
            self.pending.pop_front();
        }
        if request.acks != Some(0) {
            self.pending.push_back(request);
        }
    }

    /// Removes and returns the request that a response belongs to.
    pub(crate) fn complete(&mut self, frame: &[u8]) -> Option<Request> {
        let id = i32::from_be_bytes(*frame.get(SIZE..)?.first_chunk()?);
        let position = self
            .pending
            .iter()
            .position(|request| request.correlation_id == id)
            .filter(|_| !self.is_opaque)?;
        // Responses come in the order of their requests, so the earlier requests get none.
        self.pending.drain(..=position).next_back()
    }

    pub(crate) fn response(
        &self,
        request: &Request,
        frame: &Bytes,
        topics: &mut Topics,
    ) -> Response {
        let mut response = Response::decode(request, frame, topics).unwrap_or_default();
        for batch in &mut response.reads {
            // A response begins with the whole batch that contains the fetch offset.
            let position = self.positions.get(&batch.partition).copied().unwrap_or(0);
            batch.records.retain(|record| record.offset >= position);
        }
        response.reads.retain(|batch| !batch.records.is_empty());
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_found_wherever_the_stream_is_split() {
        let frame = |length: u8| [vec![0, 0, 0, length], vec![length; length.into()]].concat();
        let stream = [frame(20), frame(0), frame(4), frame(8)].concat();
        for size in 1..stream.len() {
            let mut conversation = Conversation::default();
            let frames = stream
                .chunks(size)
                .flat_map(|piece| conversation.split(Direction::ToBroker, piece));
            assert_eq!(
                Vec::from_iter(frames.map(|frame| frame.len())),
                [24, 4, 8, 12],
                "pieces of {size}"
            );
        }
    }

    #[test]
    fn other_protocols_pass_unchanged() {
        for bytes in [
            &b"\x16\x03\x01\x02\x00\x01"[..],
            b"GET / HTTP/1.1\r\n\r\n",
            &[0xff; 40],
            &[0; 40],
        ] {
            let mut conversation = Conversation::default();
            assert_eq!(
                conversation.split(Direction::ToBroker, bytes).concat(),
                bytes
            );
            assert!(
                conversation
                    .describe(Direction::ToBroker, bytes, &mut Topics::default())
                    .is_empty()
            );
        }
    }
}
