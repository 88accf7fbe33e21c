//! `MirrorAppendRequest`, api key 9005, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{Message, Part, Reader, Request, Uuid, WireError, Writer};

/// `MirrorAppendRequest`, api key 9005, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct MirrorAppendRequest {
    /// Versions 0+.
    pub timeout_ms: i32,
    /// Versions 0+.
    pub partitions: Vec<MirrorAppendPartition>,
}

impl Part for MirrorAppendRequest {
    const LEAST: usize = 6;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            timeout_ms: r.i32()?,
            partitions: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.timeout_ms);
        w.array(true, v, &self.partitions)?;
        w.no_tags();
        Ok(())
    }
}

/// `MirrorAppendPartition` of `MirrorAppendRequest`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MirrorAppendPartition {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+, default -1.
    pub expected_end: i64,
    /// Versions 0+.
    pub log_start_offset: i64,
    /// Versions 0+.
    pub batches: Bytes,
}

impl Default for MirrorAppendPartition {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partition: 0,
            expected_end: -1,
            log_start_offset: 0,
            batches: Bytes::new(),
        }
    }
}

impl Part for MirrorAppendPartition {
    const LEAST: usize = 38;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            expected_end: r.i64()?,
            log_start_offset: r.i64()?,
            batches: r.bytes(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i64(self.expected_end);
        w.i64(self.log_start_offset);
        w.bytes(true, &self.batches)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for MirrorAppendRequest {
    const NAME: &'static str = "MirrorAppendRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for MirrorAppendRequest {
    const API_KEY: i16 = 9005;
    type Response = super::mirror_append_response::MirrorAppendResponse;
}
