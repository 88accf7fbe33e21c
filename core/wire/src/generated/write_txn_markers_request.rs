//! `WriteTxnMarkersRequest`, api key 27, versions 1-2, flexible 1+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Request, Str, Uuid, WireError, Writer};

/// `WriteTxnMarkersRequest`, api key 27, versions 1-2, flexible 1+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct WriteTxnMarkersRequest {
    /// Versions 0+.
    pub markers: Vec<WritableTxnMarker>,
    /// Versions 2+, tag 9001, default -1, ignorable. Highwater's own.
    pub sender_id: i32,
    /// Versions 2+, tag 9002, default -1, ignorable. Highwater's own.
    pub sender_epoch: i64,
    /// Versions 2+, tag 9003, ignorable. Highwater's own.
    pub lost_requests: i64,
}

impl Default for WriteTxnMarkersRequest {
    fn default() -> Self {
        Self {
            markers: Vec::new(),
            sender_id: -1,
            sender_epoch: -1,
            lost_requests: 0,
        }
    }
}

impl Part for WriteTxnMarkersRequest {
    const LEAST: usize = 2;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            markers: r.array(true, v)?,
            sender_id: -1,
            sender_epoch: -1,
            lost_requests: 0,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                9001 if v >= 2 => it.sender_id = r.i32()?,
                9002 if v >= 2 => it.sender_epoch = r.i64()?,
                9003 if v >= 2 => it.lost_requests = r.i64()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.array(true, v, &self.markers)?;
        let tags = w.open_tags();
        if v >= 2 && self.sender_id != -1 {
            let tag = w.open_tag(&tags, 9001);
            w.i32(self.sender_id);
            w.close_tag(tag)?;
        }
        if v >= 2 && self.sender_epoch != -1 {
            let tag = w.open_tag(&tags, 9002);
            w.i64(self.sender_epoch);
            w.close_tag(tag)?;
        }
        if v >= 2 && self.lost_requests != 0 {
            let tag = w.open_tag(&tags, 9003);
            w.i64(self.lost_requests);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `WritableTxnMarker` of `WriteTxnMarkersRequest`, versions 1-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct WritableTxnMarker {
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub producer_epoch: i16,
    /// Versions 0+.
    pub transaction_result: bool,
    /// Versions 0+.
    pub topics: Vec<WritableTxnMarkerTopic>,
    /// Versions 0+.
    pub coordinator_epoch: i32,
    /// Versions 2+, ignorable.
    pub transaction_version: i8,
    /// Versions 2+, tag 9001, default -1, ignorable. Highwater's own.
    pub commit_number: i32,
    /// Versions 2+, tag 9002, ignorable. Highwater's own.
    pub next_may_be_open: bool,
}

impl Default for WritableTxnMarker {
    fn default() -> Self {
        Self {
            producer_id: 0,
            producer_epoch: 0,
            transaction_result: false,
            topics: Vec::new(),
            coordinator_epoch: 0,
            transaction_version: 0,
            commit_number: -1,
            next_may_be_open: false,
        }
    }
}

impl Part for WritableTxnMarker {
    const LEAST: usize = 17;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            transaction_result: r.bool()?,
            topics: r.array(true, v)?,
            coordinator_epoch: r.i32()?,
            transaction_version: if v >= 2 { r.i8()? } else { 0 },
            commit_number: -1,
            next_may_be_open: false,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                9001 if v >= 2 => it.commit_number = r.i32()?,
                9002 if v >= 2 => it.next_may_be_open = r.bool()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.bool(self.transaction_result);
        w.array(true, v, &self.topics)?;
        w.i32(self.coordinator_epoch);
        if v >= 2 {
            w.i8(self.transaction_version);
        }
        let tags = w.open_tags();
        if v >= 2 && self.commit_number != -1 {
            let tag = w.open_tag(&tags, 9001);
            w.i32(self.commit_number);
            w.close_tag(tag)?;
        }
        if v >= 2 && self.next_may_be_open {
            let tag = w.open_tag(&tags, 9002);
            w.bool(self.next_may_be_open);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `WritableTxnMarkerTopic` of `WriteTxnMarkersRequest`, versions 1-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct WritableTxnMarkerTopic {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub partition_indexes: Vec<i32>,
    /// Versions 2+, tag 9001, ignorable. Highwater's own.
    pub topic_id: Uuid,
    /// Versions 2+, tag 9002, ignorable. Highwater's own.
    pub leader_epochs: Vec<i32>,
}

impl Part for WritableTxnMarkerTopic {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            name: r.string(true)?,
            partition_indexes: r.array(true, v)?,
            topic_id: Uuid::ZERO,
            leader_epochs: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                9001 if v >= 2 => it.topic_id = r.uuid()?,
                9002 if v >= 2 => it.leader_epochs = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.array(true, v, &self.partition_indexes)?;
        let tags = w.open_tags();
        if v >= 2 && self.topic_id != Uuid::ZERO {
            let tag = w.open_tag(&tags, 9001);
            w.uuid(self.topic_id);
            w.close_tag(tag)?;
        }
        if v >= 2 && !self.leader_epochs.is_empty() {
            let tag = w.open_tag(&tags, 9002);
            w.array(true, v, &self.leader_epochs)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for WriteTxnMarkersRequest {
    const NAME: &'static str = "WriteTxnMarkersRequest";
    const MIN_VERSION: i16 = 1;
    const MAX_VERSION: i16 = 2;
    const FLEXIBLE_FROM: Option<i16> = Some(1);
}

impl Request for WriteTxnMarkersRequest {
    const API_KEY: i16 = 27;
    type Response = super::write_txn_markers_response::WriteTxnMarkersResponse;
}
