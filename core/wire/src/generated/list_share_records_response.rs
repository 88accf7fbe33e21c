//! `ListShareRecordsResponse`, api key 9004, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `ListShareRecordsResponse`, api key 9004, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ListShareRecordsResponse {
    /// Versions 0+.
    pub throttle_time_ms: i32,
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 0+, nullable, default null.
    pub error_message: Option<Str>,
    /// Versions 0+.
    pub partitions: Vec<ListedPartition>,
}

impl Part for ListShareRecordsResponse {
    const LEAST: usize = 9;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            error_message: r.opt_string(true)?,
            partitions: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.opt_string(true, self.error_message.as_ref())?;
        w.array(true, v, &self.partitions)?;
        w.no_tags();
        Ok(())
    }
}

/// `ListedPartition` of `ListShareRecordsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ListedPartition {
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub records: Vec<ListedRecord>,
    /// Versions 0+, default -1.
    pub unread_offset: i64,
}

impl Default for ListedPartition {
    fn default() -> Self {
        Self {
            partition: 0,
            records: Vec::new(),
            unread_offset: -1,
        }
    }
}

impl Part for ListedPartition {
    const LEAST: usize = 14;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            partition: r.i32()?,
            records: r.array(true, v)?,
            unread_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.partition);
        w.array(true, v, &self.records)?;
        w.i64(self.unread_offset);
        w.no_tags();
        Ok(())
    }
}

/// `ListedRecord` of `ListShareRecordsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ListedRecord {
    /// Versions 0+.
    pub offset: i64,
    /// Versions 0+.
    pub acquired: bool,
    /// Versions 0+.
    pub dead: bool,
    /// Versions 0+.
    pub delivery_count: i16,
    /// Versions 0+.
    pub not_before: i64,
}

impl Part for ListedRecord {
    const LEAST: usize = 21;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            offset: r.i64()?,
            acquired: r.bool()?,
            dead: r.bool()?,
            delivery_count: r.i16()?,
            not_before: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.offset);
        w.bool(self.acquired);
        w.bool(self.dead);
        w.i16(self.delivery_count);
        w.i64(self.not_before);
        w.no_tags();
        Ok(())
    }
}

impl Message for ListShareRecordsResponse {
    const NAME: &'static str = "ListShareRecordsResponse";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
