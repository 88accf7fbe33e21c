//! `AlterRemoteLogsRequest`, api key 9002, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{Message, Part, Reader, Request, Uuid, WireError, Writer};

/// `AlterRemoteLogsRequest`, api key 9002, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct AlterRemoteLogsRequest {
    /// Versions 0+.
    pub broker_id: i32,
    /// Versions 0+.
    pub broker_epoch: i64,
    /// Versions 0+.
    pub logs: Vec<RemoteLogChange>,
}

impl Part for AlterRemoteLogsRequest {
    const LEAST: usize = 14;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            broker_id: r.i32()?,
            broker_epoch: r.i64()?,
            logs: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.broker_id);
        w.i64(self.broker_epoch);
        w.array(true, v, &self.logs)?;
        w.no_tags();
        Ok(())
    }
}

/// `RemoteLogChange` of `AlterRemoteLogsRequest`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RemoteLogChange {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub generation: i64,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub leader_epoch: i32,
    /// Versions 0+.
    pub start_offset: i64,
    /// Versions 0+.
    pub attempt: i32,
    /// Versions 0+.
    pub base_offset: i64,
    /// Versions 0+.
    pub segment: Bytes,
    /// Versions 0+, tag 0, default -1.
    pub arrival_ms: i64,
}

impl Default for RemoteLogChange {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            generation: 0,
            partition: 0,
            leader_epoch: 0,
            start_offset: 0,
            attempt: 0,
            base_offset: 0,
            segment: Bytes::new(),
            arrival_ms: -1,
        }
    }
}

impl Part for RemoteLogChange {
    const LEAST: usize = 54;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            topic_id: r.uuid()?,
            generation: r.i64()?,
            partition: r.i32()?,
            leader_epoch: r.i32()?,
            start_offset: r.i64()?,
            attempt: r.i32()?,
            base_offset: r.i64()?,
            segment: r.bytes(true)?,
            arrival_ms: -1,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.arrival_ms = r.i64()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i64(self.generation);
        w.i32(self.partition);
        w.i32(self.leader_epoch);
        w.i64(self.start_offset);
        w.i32(self.attempt);
        w.i64(self.base_offset);
        w.bytes(true, &self.segment)?;
        let tags = w.open_tags();
        if self.arrival_ms != -1 {
            let tag = w.open_tag(&tags, 0);
            w.i64(self.arrival_ms);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for AlterRemoteLogsRequest {
    const NAME: &'static str = "AlterRemoteLogsRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for AlterRemoteLogsRequest {
    const API_KEY: i16 = 9002;
    type Response = super::alter_remote_logs_response::AlterRemoteLogsResponse;
}
