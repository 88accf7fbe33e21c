//! `ShareStateResponse`, api key 9003, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{Message, Part, Reader, WireError, Writer};

/// `ShareStateResponse`, api key 9003, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareStateResponse {
    /// Versions 0+.
    pub throttle_time_ms: i32,
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 0+.
    pub partitions: Vec<ShareStateResult>,
}

impl Part for ShareStateResponse {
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

/// `ShareStateResult` of `ShareStateResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareStateResult {
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 0+.
    pub token: i64,
    /// Versions 0+.
    pub progress: Bytes,
    /// Versions 0+.
    pub blocks: Vec<ShareBlockRead>,
}

impl Part for ShareStateResult {
    const LEAST: usize = 13;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            error_code: r.i16()?,
            token: r.i64()?,
            progress: r.bytes(true)?,
            blocks: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.error_code(self.error_code);
        w.i64(self.token);
        w.bytes(true, &self.progress)?;
        w.array(true, v, &self.blocks)?;
        w.no_tags();
        Ok(())
    }
}

/// `ShareBlockRead` of `ShareStateResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareBlockRead {
    /// Versions 0+.
    pub index: i64,
    /// Versions 0+.
    pub records: Bytes,
}

impl Part for ShareBlockRead {
    const LEAST: usize = 10;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            index: r.i64()?,
            records: r.bytes(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.index);
        w.bytes(true, &self.records)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for ShareStateResponse {
    const NAME: &'static str = "ShareStateResponse";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
