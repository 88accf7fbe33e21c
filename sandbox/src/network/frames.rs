//! Follows the Kafka frames on a client's connection, to find the response that is to be dropped.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use highwater_core::wire::generated::{
    EndTxnRequest, EndTxnResponse, OffsetCommitRequest, OffsetCommitResponse, ProduceRequest,
    ProduceResponse, ResponseHeader, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use highwater_core::wire::{Message, Reader, Request as _, WireError, frame};

use crate::fault::Api;

/// Bytes of the size that precedes each frame.
const SIZE: usize = 4;

/// Bytes of the API key, the version and the correlation id, with which every request begins.
const HEADER: usize = 8;

/// Bounds the memory for requests that never get a response, which are produces with acks=0.
const MAX_IN_FLIGHT: usize = 4096;

/// Bytes that a decoded response may take.
const DECODE_BUDGET: usize = 64 << 20;

fn key(api: Api) -> i16 {
    match api {
        Api::Produce => ProduceRequest::API_KEY,
        Api::OffsetCommit => OffsetCommitRequest::API_KEY,
        Api::TxnOffsetCommit => TxnOffsetCommitRequest::API_KEY,
        Api::EndTxn => EndTxnRequest::API_KEY,
    }
}

/// A request whose response can be dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Request {
    pub(super) api: Api,
    version: i16,
    correlation_id: i32,
}

impl Request {
    /// Returns true if `response` reports success for at least one partition, which proves that the request took effect.
    pub(super) fn succeeded(self, response: &Bytes) -> Result<bool, WireError> {
        let version = self.version;
        let reader = &mut Reader::new(response.clone(), DECODE_BUDGET);
        reader.take(SIZE)?;
        let header_version = frame::response_header_version(key(self.api), version);
        ResponseHeader::decode(reader, header_version.unwrap_or(0))?;
        Ok(match self.api {
            Api::Produce => {
                let topics = ProduceResponse::decode(reader, version)?.responses;
                let mut partitions = topics.iter().flat_map(|topic| &topic.partition_responses);
                partitions.any(|partition| partition.error_code == 0)
            }
            Api::OffsetCommit => {
                let topics = OffsetCommitResponse::decode(reader, version)?.topics;
                let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
                partitions.any(|partition| partition.error_code == 0)
            }
            Api::TxnOffsetCommit => {
                let topics = TxnOffsetCommitResponse::decode(reader, version)?.topics;
                let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
                partitions.any(|partition| partition.error_code == 0)
            }
            Api::EndTxn => EndTxnResponse::decode(reader, version)?.error_code == 0,
        })
    }
}

/// The requests in flight on one connection. It never buffers or rejects a request, so the broker sees bad input unchanged.
#[derive(Debug, Default)]
pub(super) struct InFlight {
    /// The start of the current frame, up to the end of its header.
    head: Vec<u8>,
    /// Bytes of the current frame that remain after its header.
    skip: usize,
    requests: VecDeque<Request>,
}

impl InFlight {
    /// Records the requests in the next bytes from the client.
    pub(super) fn scan(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let skipped = self.skip.min(bytes.len());
            self.skip -= skipped;
            bytes = &bytes[skipped..];
            let taken = (SIZE + HEADER - self.head.len()).min(bytes.len());
            self.head.extend_from_slice(&bytes[..taken]);
            bytes = &bytes[taken..];
            if let Ok(head) = self.head[..].try_into() {
                self.head.clear();
                self.record(head);
            }
        }
    }

    fn record(&mut self, head: [u8; SIZE + HEADER]) {
        let [s0, s1, s2, s3, k0, k1, v0, v1, correlation_id @ ..] = head;
        let size = u32::from_be_bytes([s0, s1, s2, s3]) as usize;
        let Some(body) = size.checked_sub(HEADER) else {
            // The broker closes the connection after such a frame, so nothing that follows matters.
            self.skip = usize::MAX;
            return;
        };
        self.skip = body;
        let api_key = i16::from_be_bytes([k0, k1]);
        let Some(&api) = Api::ALL.iter().find(|api| key(**api) == api_key) else {
            return;
        };
        if self.requests.len() == MAX_IN_FLIGHT {
            self.requests.pop_front();
        }
        self.requests.push_back(Request {
            api,
            version: i16::from_be_bytes([v0, v1]),
            correlation_id: i32::from_be_bytes(correlation_id),
        });
    }

    /// Removes and returns the request that `response` answers, if it was recorded.
    pub(super) fn complete(&mut self, response: &[u8]) -> Option<Request> {
        let id = i32::from_be_bytes(*response.get(SIZE..)?.first_chunk()?);
        let mut requests = self.requests.iter();
        let position = requests.position(|request| request.correlation_id == id)?;
        // Responses come in the order of their requests, so the earlier requests get none.
        self.requests.drain(..=position).next_back()
    }
}

/// Splits a whole frame, with its size, off the start of `buffer`.
pub(super) fn split_frame(buffer: &mut BytesMut) -> Option<Bytes> {
    let len = (u32::from_be_bytes(*buffer.first_chunk()?) as usize).checked_add(SIZE)?;
    (buffer.len() >= len).then(|| buffer.split_to(len).freeze())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(key: u8, id: u8, body: usize) -> Vec<u8> {
        let size = u32::try_from(HEADER + body).unwrap().to_be_bytes();
        [&size[..], &[0, key, 0, 3, 0, 0, 0, id], &vec![0; body]].concat()
    }

    fn response(id: u8) -> [u8; 8] {
        [0, 0, 0, 4, 0, 0, 0, id]
    }

    #[test]
    fn requests_are_found_however_the_stream_is_split() {
        let stream = [request(0, 1, 30), request(3, 2, 0), request(26, 3, 5)].concat();
        for chunk in 1..=stream.len() {
            let mut in_flight = InFlight::default();
            stream.chunks(chunk).for_each(|bytes| in_flight.scan(bytes));
            let apis = [1, 2, 3].map(|id| Some(in_flight.complete(&response(id))?.api));
            assert_eq!(apis, [Some(Api::Produce), None, Some(Api::EndTxn)]);
        }
    }

    #[test]
    fn requests_without_a_response_do_not_accumulate() {
        let mut in_flight = InFlight::default();
        in_flight.scan(&request(0, 1, 0).repeat(2 * MAX_IN_FLIGHT));
        assert_eq!(in_flight.requests.len(), MAX_IN_FLIGHT);
        in_flight.scan(&request(8, 2, 0));
        assert!(in_flight.complete(&response(2)).is_some());
        assert!(in_flight.requests.is_empty());
    }

    #[test]
    fn malformed_input_is_ignored() {
        for bytes in [&[0; 40][..], &[0xff; 40], b"GET / HTTP/1.1\r\n\r\n", &[]] {
            let mut in_flight = InFlight::default();
            in_flight.scan(bytes);
            assert_eq!(in_flight.complete(bytes), None);
        }
    }
}
