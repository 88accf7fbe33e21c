//! `RemoteSegmentIndex`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `RemoteSegmentIndex`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RemoteSegmentIndex {
    /// Versions 0+.
    pub key: Str,
    /// Versions 0+.
    pub base_offset: i64,
    /// Versions 0+.
    pub end_offset: i64,
    /// Versions 0+.
    pub chunks: Vec<RemoteChunk>,
    /// Versions 0+.
    pub aborted: Vec<RemoteAborted>,
    /// Versions 0+.
    pub epochs: Vec<RemoteEpoch>,
    /// Versions 0+.
    pub checkpoint: Bytes,
    /// Versions 0+.
    pub topic: Str,
    /// Versions 0+.
    pub partition_count: i32,
    /// Versions 0+.
    pub configs: Vec<RemoteConfig>,
}

impl Part for RemoteSegmentIndex {
    const LEAST: usize = 28;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            key: r.string(true)?,
            base_offset: r.i64()?,
            end_offset: r.i64()?,
            chunks: r.array(true, v)?,
            aborted: r.array(true, v)?,
            epochs: r.array(true, v)?,
            checkpoint: r.bytes(true)?,
            topic: r.string(true)?,
            partition_count: r.i32()?,
            configs: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.string(true, &self.key)?;
        w.i64(self.base_offset);
        w.i64(self.end_offset);
        w.array(true, v, &self.chunks)?;
        w.array(true, v, &self.aborted)?;
        w.array(true, v, &self.epochs)?;
        w.bytes(true, &self.checkpoint)?;
        w.string(true, &self.topic)?;
        w.i32(self.partition_count);
        w.array(true, v, &self.configs)?;
        w.no_tags();
        Ok(())
    }
}

/// `RemoteChunk` of `RemoteSegmentIndex`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RemoteChunk {
    /// Versions 0+.
    pub end_offset: i64,
    /// Versions 0+.
    pub size: u32,
    /// Versions 0+.
    pub max_timestamp: i64,
    /// Versions 0+.
    pub crc: u32,
}

impl Part for RemoteChunk {
    const LEAST: usize = 25;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            end_offset: r.i64()?,
            size: r.u32()?,
            max_timestamp: r.i64()?,
            crc: r.u32()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.end_offset);
        w.u32(self.size);
        w.i64(self.max_timestamp);
        w.u32(self.crc);
        w.no_tags();
        Ok(())
    }
}

/// `RemoteAborted` of `RemoteSegmentIndex`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RemoteAborted {
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub first_offset: i64,
    /// Versions 0+.
    pub last_offset: i64,
}

impl Part for RemoteAborted {
    const LEAST: usize = 25;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            producer_id: r.i64()?,
            first_offset: r.i64()?,
            last_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.producer_id);
        w.i64(self.first_offset);
        w.i64(self.last_offset);
        w.no_tags();
        Ok(())
    }
}

/// `RemoteEpoch` of `RemoteSegmentIndex`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RemoteEpoch {
    /// Versions 0+.
    pub epoch: i32,
    /// Versions 0+.
    pub start_offset: i64,
}

impl Part for RemoteEpoch {
    const LEAST: usize = 13;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            epoch: r.i32()?,
            start_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.epoch);
        w.i64(self.start_offset);
        w.no_tags();
        Ok(())
    }
}

/// `RemoteConfig` of `RemoteSegmentIndex`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RemoteConfig {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub value: Str,
}

impl Part for RemoteConfig {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            name: r.string(true)?,
            value: r.string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.string(true, &self.value)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for RemoteSegmentIndex {
    const NAME: &'static str = "RemoteSegmentIndex";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
