//! `WriteTxnMarkersResponse`, api key 27, versions 1-2, flexible 1+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `WriteTxnMarkersResponse`, api key 27, versions 1-2, flexible 1+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct WriteTxnMarkersResponse {
    /// Versions 0+.
    pub markers: Vec<WritableTxnMarkerResult>,
}

impl Part for WriteTxnMarkersResponse {
    const LEAST: usize = 2;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            markers: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.array(true, v, &self.markers)?;
        w.no_tags();
        Ok(())
    }
}

/// `WritableTxnMarkerResult` of `WriteTxnMarkersResponse`, versions 1-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct WritableTxnMarkerResult {
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub topics: Vec<WritableTxnMarkerTopicResult>,
}

impl Part for WritableTxnMarkerResult {
    const LEAST: usize = 10;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            producer_id: r.i64()?,
            topics: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i64(self.producer_id);
        w.array(true, v, &self.topics)?;
        w.no_tags();
        Ok(())
    }
}

/// `WritableTxnMarkerTopicResult` of `WriteTxnMarkersResponse`, versions 1-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct WritableTxnMarkerTopicResult {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub partitions: Vec<WritableTxnMarkerPartitionResult>,
}

impl Part for WritableTxnMarkerTopicResult {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            name: r.string(true)?,
            partitions: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.array(true, v, &self.partitions)?;
        w.no_tags();
        Ok(())
    }
}

/// `WritableTxnMarkerPartitionResult` of `WriteTxnMarkersResponse`, versions 1-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct WritableTxnMarkerPartitionResult {
    /// Versions 0+.
    pub partition_index: i32,
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 1+, tag 9001. Highwater's own.
    pub topic_id: Uuid,
    /// Versions 1+, tag 9002, default -1. Highwater's own.
    pub marker_offset: i64,
    /// Versions 1+, tag 9003, default -1. Highwater's own.
    pub leader_epoch: i32,
}

impl Default for WritableTxnMarkerPartitionResult {
    fn default() -> Self {
        Self {
            partition_index: 0,
            error_code: 0,
            topic_id: Uuid::ZERO,
            marker_offset: -1,
            leader_epoch: -1,
        }
    }
}

impl Part for WritableTxnMarkerPartitionResult {
    const LEAST: usize = 7;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            partition_index: r.i32()?,
            error_code: r.i16()?,
            topic_id: Uuid::ZERO,
            marker_offset: -1,
            leader_epoch: -1,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                9001 => it.topic_id = r.uuid()?,
                9002 => it.marker_offset = r.i64()?,
                9003 => it.leader_epoch = r.i32()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.partition_index);
        w.error_code(self.error_code);
        let tags = w.open_tags();
        if self.topic_id != Uuid::ZERO {
            let tag = w.open_tag(&tags, 9001);
            w.uuid(self.topic_id);
            w.close_tag(tag)?;
        }
        if self.marker_offset != -1 {
            let tag = w.open_tag(&tags, 9002);
            w.i64(self.marker_offset);
            w.close_tag(tag)?;
        }
        if self.leader_epoch != -1 {
            let tag = w.open_tag(&tags, 9003);
            w.i32(self.leader_epoch);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for WriteTxnMarkersResponse {
    const NAME: &'static str = "WriteTxnMarkersResponse";
    const MIN_VERSION: i16 = 1;
    const MAX_VERSION: i16 = 2;
    const FLEXIBLE_FROM: Option<i16> = Some(1);
}
