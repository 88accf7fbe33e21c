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
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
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
}

impl Part for RemoteLogChange {
    const LEAST: usize = 54;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            generation: r.i64()?,
            partition: r.i32()?,
            leader_epoch: r.i32()?,
            start_offset: r.i64()?,
            attempt: r.i32()?,
            base_offset: r.i64()?,
            segment: r.bytes(true)?,
        };
        r.skip_tags()?;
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
        w.no_tags();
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
