//! `RemoteLogRecord`, record key 16, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{Message, Part, Reader, Uuid, WireError, Writer};

/// `RemoteLogRecord`, record key 16, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RemoteLogRecord {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub start_offset: i64,
    /// Versions 0+.
    pub decided_epoch: i32,
    /// Versions 0+.
    pub decided_attempt: i32,
    /// Versions 0+.
    pub base_offset: i64,
    /// Versions 0+.
    pub segments: Bytes,
    /// Versions 0+, tag 0.
    pub restored_end: i64,
    /// Versions 0+, tag 1.
    pub min_leader_epoch: i32,
    /// Versions 0+, tag 2.
    pub late_arrivals: Vec<LateArrival>,
}

impl Part for RemoteLogRecord {
    const LEAST: usize = 46;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            start_offset: r.i64()?,
            decided_epoch: r.i32()?,
            decided_attempt: r.i32()?,
            base_offset: r.i64()?,
            segments: r.bytes(true)?,
            restored_end: 0,
            min_leader_epoch: 0,
            late_arrivals: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.restored_end = r.i64()?,
                1 => it.min_leader_epoch = r.i32()?,
                2 => it.late_arrivals = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i64(self.start_offset);
        w.i32(self.decided_epoch);
        w.i32(self.decided_attempt);
        w.i64(self.base_offset);
        w.bytes(true, &self.segments)?;
        let tags = w.open_tags();
        if self.restored_end != 0 {
            let tag = w.open_tag(&tags, 0);
            w.i64(self.restored_end);
            w.close_tag(tag)?;
        }
        if self.min_leader_epoch != 0 {
            let tag = w.open_tag(&tags, 1);
            w.i32(self.min_leader_epoch);
            w.close_tag(tag)?;
        }
        if !self.late_arrivals.is_empty() {
            let tag = w.open_tag(&tags, 2);
            w.array(true, v, &self.late_arrivals)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `LateArrival` of `RemoteLogRecord`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LateArrival {
    /// Versions 0+.
    pub base_offset: i64,
    /// Versions 0+.
    pub end_offset: i64,
    /// Versions 0+.
    pub time_ms: i64,
}

impl Part for LateArrival {
    const LEAST: usize = 25;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            base_offset: r.i64()?,
            end_offset: r.i64()?,
            time_ms: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.base_offset);
        w.i64(self.end_offset);
        w.i64(self.time_ms);
        w.no_tags();
        Ok(())
    }
}

impl Message for RemoteLogRecord {
    const NAME: &'static str = "RemoteLogRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl RemoteLogRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 16;
}
