//! `ShareStateRequest`, api key 9003, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{Message, Part, Reader, Request, Str, Uuid, WireError, Writer};

/// `ShareStateRequest`, api key 9003, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareStateRequest {
    /// Versions 0+.
    pub group_id: Str,
    /// Versions 0+.
    pub partitions: Vec<ShareStateWrite>,
}

impl Part for ShareStateRequest {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            group_id: r.string(true)?,
            partitions: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.string(true, &self.group_id)?;
        w.array(true, v, &self.partitions)?;
        w.no_tags();
        Ok(())
    }
}

/// `ShareStateWrite` of `ShareStateRequest`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareStateWrite {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub leader_epoch: i32,
    /// Versions 0+.
    pub token: i64,
    /// Versions 0+.
    pub sequence: i64,
    /// Versions 0+, tag 0.
    pub lost_loads: i64,
    /// Versions 0+.
    pub progress: Bytes,
    /// Versions 0+.
    pub blocks: Vec<ShareBlockWrite>,
}

impl Part for ShareStateWrite {
    const LEAST: usize = 43;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            leader_epoch: r.i32()?,
            token: r.i64()?,
            sequence: r.i64()?,
            lost_loads: 0,
            progress: r.bytes(true)?,
            blocks: r.array(true, v)?,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.lost_loads = r.i64()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i32(self.leader_epoch);
        w.i64(self.token);
        w.i64(self.sequence);
        w.bytes(true, &self.progress)?;
        w.array(true, v, &self.blocks)?;
        let tags = w.open_tags();
        if self.lost_loads != 0 {
            let tag = w.open_tag(&tags, 0);
            w.i64(self.lost_loads);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `ShareBlockWrite` of `ShareStateRequest`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareBlockWrite {
    /// Versions 0+.
    pub index: i64,
    /// Versions 0+.
    pub records: Bytes,
}

impl Part for ShareBlockWrite {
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

impl Message for ShareStateRequest {
    const NAME: &'static str = "ShareStateRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for ShareStateRequest {
    const API_KEY: i16 = 9003;
    type Response = super::share_state_response::ShareStateResponse;
}
