//! `MirrorAppendResponse`, api key 9005, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Uuid, WireError, Writer};

/// `MirrorAppendResponse`, api key 9005, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct MirrorAppendResponse {
    /// Versions 0+.
    pub throttle_time_ms: i32,
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 0+.
    pub partitions: Vec<MirroredPartition>,
}

impl Part for MirrorAppendResponse {
    const LEAST: usize = 8;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            partitions: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.array(true, v, &self.partitions)?;
        w.no_tags();
        Ok(())
    }
}

/// `MirroredPartition` of `MirrorAppendResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MirroredPartition {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 0+, default -1.
    pub log_start_offset: i64,
    /// Versions 0+, default -1.
    pub end_offset: i64,
    /// Versions 0+.
    pub open_transactions: Vec<OpenTransaction>,
}

impl Default for MirroredPartition {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            partition: 0,
            error_code: 0,
            log_start_offset: -1,
            end_offset: -1,
            open_transactions: Vec::new(),
        }
    }
}

impl Part for MirroredPartition {
    const LEAST: usize = 40;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            error_code: r.i16()?,
            log_start_offset: r.i64()?,
            end_offset: r.i64()?,
            open_transactions: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.error_code(self.error_code);
        w.i64(self.log_start_offset);
        w.i64(self.end_offset);
        w.array(true, v, &self.open_transactions)?;
        w.no_tags();
        Ok(())
    }
}

/// `OpenTransaction` of `MirrorAppendResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct OpenTransaction {
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub first_offset: i64,
}

impl Part for OpenTransaction {
    const LEAST: usize = 17;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            producer_id: r.i64()?,
            first_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.producer_id);
        w.i64(self.first_offset);
        w.no_tags();
        Ok(())
    }
}

impl Message for MirrorAppendResponse {
    const NAME: &'static str = "MirrorAppendResponse";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
