//! A member of the share group. It holds one record at a time.

use highwater_core::api::Body;
use highwater_core::share::AckType;
use highwater_core::wire::generated::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};
use highwater_core::wire::generated::share_fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::{ShareAcknowledgeRequest, ShareFetchRequest};
use highwater_core::wire::{Str, Uuid};
use highwater_core::{ConnId, Offset, ReqId};

use super::world::{GROUP, Offsets};

/// The request that a member waits for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Request {
    /// With the records whose accept or reject had been confirmed when it was sent.
    Fetch(Offsets),
    Acknowledge(Offset, AckType),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Client {
    conn: u64,
    /// The session epoch of its next request.
    pub(super) epoch: i32,
    pub(super) request: Option<Request>,
    pub(super) held: Option<Offset>,
    /// Nothing that ends locks has happened since its last fetch was sent.
    pub(super) is_lock_certain: bool,
}

impl Client {
    pub(super) fn new(conn: u64) -> Self {
        Self {
            conn,
            epoch: 0,
            request: None,
            held: None,
            is_lock_certain: false,
        }
    }

    pub(super) fn request_id(&self) -> ReqId {
        ReqId {
            conn: ConnId(self.conn),
            seq: 0,
        }
    }

    pub(super) fn disconnect(&mut self) {
        *self = Self::new(self.conn);
    }

    fn member_id(&self) -> Option<Str> {
        Some(self.conn.to_string().into())
    }

    pub(super) fn fetch(&mut self, topic_id: Uuid, finished: Offsets) -> Body {
        (self.request, self.is_lock_certain) = (Some(Request::Fetch(finished)), true);
        self.epoch += 1;
        let request = ShareFetchRequest {
            group_id: Some(GROUP),
            member_id: self.member_id(),
            share_session_epoch: self.epoch - 1,
            max_wait_ms: 60_000,
            max_bytes: 1 << 20,
            max_records: 1,
            share_acquire_mode: 1,
            topics: vec![FetchTopic {
                topic_id,
                partitions: vec![FetchPartition::default()],
            }],
            ..Default::default()
        };
        Body::ShareFetch(request.into())
    }

    pub(super) fn acknowledge(&mut self, topic_id: Uuid, offset: Offset, kind: AckType) -> Body {
        self.request = Some(Request::Acknowledge(offset, kind));
        self.epoch += 1;
        let acknowledgement_batches = vec![AcknowledgementBatch {
            first_offset: offset,
            last_offset: offset,
            acknowledge_types: vec![kind as i8],
        }];
        Body::ShareAcknowledge(ShareAcknowledgeRequest {
            group_id: Some(GROUP),
            member_id: self.member_id(),
            share_session_epoch: self.epoch - 1,
            is_renew_ack: false,
            topics: vec![AcknowledgeTopic {
                topic_id,
                partitions: vec![AcknowledgePartition {
                    partition_index: 0,
                    acknowledgement_batches,
                }],
            }],
        })
    }
}
