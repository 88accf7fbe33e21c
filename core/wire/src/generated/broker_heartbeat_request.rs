//! `BrokerHeartbeatRequest`, api key 63, versions 0-2, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::message::lacking;
use crate::{Message, Part, Reader, Request, Uuid, WireError, Writer};

/// `BrokerHeartbeatRequest`, api key 63, versions 0-2, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct BrokerHeartbeatRequest {
    /// Versions 0+.
    pub broker_id: i32,
    /// Versions 0+, default -1.
    pub broker_epoch: i64,
    /// Versions 0+.
    pub current_metadata_offset: i64,
    /// Versions 0+.
    pub want_fence: bool,
    /// Versions 0+.
    pub want_shut_down: bool,
    /// Versions 1+, tag 0.
    pub offline_log_dirs: Vec<Uuid>,
    /// Versions 2+, nullable, tag 1, default null.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    /// Versions 0+, tag 9001. Highwater's own.
    pub offline_logs: Vec<OfflineTopic>,
    /// Versions 0+, tag 9002, default 1. Highwater's own.
    pub max_metadata_version: i16,
    /// Versions 0+, tag 9003. Highwater's own.
    pub electable_logs: Vec<ElectableLog>,
    /// Versions 0+, tag 9004. Highwater's own.
    pub proposed_store_id: Uuid,
    /// Versions 0+, tag 9005. Highwater's own.
    pub leaderless_logs: Vec<LeaderlessLog>,
    /// Versions 0+, tag 9006. Highwater's own.
    pub corrupt_logs: Vec<CorruptLog>,
    /// Versions 0+, tag 9007. Highwater's own.
    pub last_copies: Vec<LastCopy>,
    /// Versions 0+, tag 9008. Highwater's own.
    pub bookmark: i64,
    /// Versions 0+, tag 9009. Highwater's own.
    pub has_later_metadata: bool,
    /// Versions 0+, tag 9010. Highwater's own.
    pub has_no_later_metadata: bool,
    /// Versions 0+, tag 9011, default -1. Highwater's own.
    pub time_ms: i64,
    /// Versions 0+, tag 9012. Highwater's own.
    pub is_min_isr_unset: bool,
    /// Versions 0+, tag 9013, default -1. Highwater's own.
    pub free_bytes: i64,
    /// Versions 0+, tag 9014, default -1. Highwater's own.
    pub total_bytes: i64,
    /// Versions 0+, tag 9015. Highwater's own.
    pub growing_logs: Vec<GrowingLog>,
}

impl Default for BrokerHeartbeatRequest {
    fn default() -> Self {
        Self {
            broker_id: 0,
            broker_epoch: -1,
            current_metadata_offset: 0,
            want_fence: false,
            want_shut_down: false,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: None,
            offline_logs: Vec::new(),
            max_metadata_version: 1,
            electable_logs: Vec::new(),
            proposed_store_id: Uuid::ZERO,
            leaderless_logs: Vec::new(),
            corrupt_logs: Vec::new(),
            last_copies: Vec::new(),
            bookmark: 0,
            has_later_metadata: false,
            has_no_later_metadata: false,
            time_ms: -1,
            is_min_isr_unset: false,
            free_bytes: -1,
            total_bytes: -1,
            growing_logs: Vec::new(),
        }
    }
}

impl Part for BrokerHeartbeatRequest {
    const LEAST: usize = 23;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            broker_id: r.i32()?,
            broker_epoch: r.i64()?,
            current_metadata_offset: r.i64()?,
            want_fence: r.bool()?,
            want_shut_down: r.bool()?,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: None,
            offline_logs: Vec::new(),
            max_metadata_version: 1,
            electable_logs: Vec::new(),
            proposed_store_id: Uuid::ZERO,
            leaderless_logs: Vec::new(),
            corrupt_logs: Vec::new(),
            last_copies: Vec::new(),
            bookmark: 0,
            has_later_metadata: false,
            has_no_later_metadata: false,
            time_ms: -1,
            is_min_isr_unset: false,
            free_bytes: -1,
            total_bytes: -1,
            growing_logs: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 if v >= 1 => it.offline_log_dirs = r.array(true, v)?,
                1 if v >= 2 => it.cordoned_log_dirs = r.opt_array(true, v)?,
                9001 => it.offline_logs = r.array(true, v)?,
                9002 => it.max_metadata_version = r.i16()?,
                9003 => it.electable_logs = r.array(true, v)?,
                9004 => it.proposed_store_id = r.uuid()?,
                9005 => it.leaderless_logs = r.array(true, v)?,
                9006 => it.corrupt_logs = r.array(true, v)?,
                9007 => it.last_copies = r.array(true, v)?,
                9008 => it.bookmark = r.i64()?,
                9009 => it.has_later_metadata = r.bool()?,
                9010 => it.has_no_later_metadata = r.bool()?,
                9011 => it.time_ms = r.i64()?,
                9012 => it.is_min_isr_unset = r.bool()?,
                9013 => it.free_bytes = r.i64()?,
                9014 => it.total_bytes = r.i64()?,
                9015 => it.growing_logs = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.broker_id);
        w.i64(self.broker_epoch);
        w.i64(self.current_metadata_offset);
        w.bool(self.want_fence);
        w.bool(self.want_shut_down);
        if v < 1 {
            lacking(
                self.offline_log_dirs.is_empty(),
                "BrokerHeartbeatRequest.offline_log_dirs",
                v,
            )?;
        }
        if v < 2 {
            lacking(
                self.cordoned_log_dirs.is_none(),
                "BrokerHeartbeatRequest.cordoned_log_dirs",
                v,
            )?;
        }
        let tags = w.open_tags();
        if v >= 1 && !self.offline_log_dirs.is_empty() {
            let tag = w.open_tag(&tags, 0);
            w.array(true, v, &self.offline_log_dirs)?;
            w.close_tag(tag)?;
        }
        if v >= 2 && self.cordoned_log_dirs.is_some() {
            let tag = w.open_tag(&tags, 1);
            w.opt_array(true, v, self.cordoned_log_dirs.as_deref())?;
            w.close_tag(tag)?;
        }
        if !self.offline_logs.is_empty() {
            let tag = w.open_tag(&tags, 9001);
            w.array(true, v, &self.offline_logs)?;
            w.close_tag(tag)?;
        }
        if self.max_metadata_version != 1 {
            let tag = w.open_tag(&tags, 9002);
            w.i16(self.max_metadata_version);
            w.close_tag(tag)?;
        }
        if !self.electable_logs.is_empty() {
            let tag = w.open_tag(&tags, 9003);
            w.array(true, v, &self.electable_logs)?;
            w.close_tag(tag)?;
        }
        if self.proposed_store_id != Uuid::ZERO {
            let tag = w.open_tag(&tags, 9004);
            w.uuid(self.proposed_store_id);
            w.close_tag(tag)?;
        }
        if !self.leaderless_logs.is_empty() {
            let tag = w.open_tag(&tags, 9005);
            w.array(true, v, &self.leaderless_logs)?;
            w.close_tag(tag)?;
        }
        if !self.corrupt_logs.is_empty() {
            let tag = w.open_tag(&tags, 9006);
            w.array(true, v, &self.corrupt_logs)?;
            w.close_tag(tag)?;
        }
        if !self.last_copies.is_empty() {
            let tag = w.open_tag(&tags, 9007);
            w.array(true, v, &self.last_copies)?;
            w.close_tag(tag)?;
        }
        if self.bookmark != 0 {
            let tag = w.open_tag(&tags, 9008);
            w.i64(self.bookmark);
            w.close_tag(tag)?;
        }
        if self.has_later_metadata {
            let tag = w.open_tag(&tags, 9009);
            w.bool(self.has_later_metadata);
            w.close_tag(tag)?;
        }
        if self.has_no_later_metadata {
            let tag = w.open_tag(&tags, 9010);
            w.bool(self.has_no_later_metadata);
            w.close_tag(tag)?;
        }
        if self.time_ms != -1 {
            let tag = w.open_tag(&tags, 9011);
            w.i64(self.time_ms);
            w.close_tag(tag)?;
        }
        if self.is_min_isr_unset {
            let tag = w.open_tag(&tags, 9012);
            w.bool(self.is_min_isr_unset);
            w.close_tag(tag)?;
        }
        if self.free_bytes != -1 {
            let tag = w.open_tag(&tags, 9013);
            w.i64(self.free_bytes);
            w.close_tag(tag)?;
        }
        if self.total_bytes != -1 {
            let tag = w.open_tag(&tags, 9014);
            w.i64(self.total_bytes);
            w.close_tag(tag)?;
        }
        if !self.growing_logs.is_empty() {
            let tag = w.open_tag(&tags, 9015);
            w.array(true, v, &self.growing_logs)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `OfflineTopic` of `BrokerHeartbeatRequest`, versions 0-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct OfflineTopic {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partitions: Vec<i32>,
}

impl Part for OfflineTopic {
    const LEAST: usize = 18;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partitions: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.array(true, v, &self.partitions)?;
        w.no_tags();
        Ok(())
    }
}

/// `ElectableLog` of `BrokerHeartbeatRequest`, versions 0-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ElectableLog {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub partition_epoch: i32,
}

impl Part for ElectableLog {
    const LEAST: usize = 25;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            partition_epoch: r.i32()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i32(self.partition_epoch);
        w.no_tags();
        Ok(())
    }
}

/// `LeaderlessLog` of `BrokerHeartbeatRequest`, versions 0-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LeaderlessLog {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub leader_epoch: i32,
    /// Versions 0+.
    pub last_epoch: i32,
    /// Versions 0+.
    pub end_offset: i64,
    /// Versions 0+, tag 0.
    pub high_watermark: i64,
    /// Versions 0+, tag 1.
    pub start_offset: i64,
    /// Versions 0+, tag 2.
    pub is_stored: bool,
    /// Versions 0+, tag 3.
    pub was_compacted: bool,
}

impl Part for LeaderlessLog {
    const LEAST: usize = 37;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            leader_epoch: r.i32()?,
            last_epoch: r.i32()?,
            end_offset: r.i64()?,
            high_watermark: 0,
            start_offset: 0,
            is_stored: false,
            was_compacted: false,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.high_watermark = r.i64()?,
                1 => it.start_offset = r.i64()?,
                2 => it.is_stored = r.bool()?,
                3 => it.was_compacted = r.bool()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i32(self.leader_epoch);
        w.i32(self.last_epoch);
        w.i64(self.end_offset);
        let tags = w.open_tags();
        if self.high_watermark != 0 {
            let tag = w.open_tag(&tags, 0);
            w.i64(self.high_watermark);
            w.close_tag(tag)?;
        }
        if self.start_offset != 0 {
            let tag = w.open_tag(&tags, 1);
            w.i64(self.start_offset);
            w.close_tag(tag)?;
        }
        if self.is_stored {
            let tag = w.open_tag(&tags, 2);
            w.bool(self.is_stored);
            w.close_tag(tag)?;
        }
        if self.was_compacted {
            let tag = w.open_tag(&tags, 3);
            w.bool(self.was_compacted);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `CorruptLog` of `BrokerHeartbeatRequest`, versions 0-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CorruptLog {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
}

impl Part for CorruptLog {
    const LEAST: usize = 21;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.no_tags();
        Ok(())
    }
}

/// `LastCopy` of `BrokerHeartbeatRequest`, versions 0-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LastCopy {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
}

impl Part for LastCopy {
    const LEAST: usize = 21;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.no_tags();
        Ok(())
    }
}

/// `GrowingLog` of `BrokerHeartbeatRequest`, versions 0-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct GrowingLog {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub bytes: i64,
}

impl Part for GrowingLog {
    const LEAST: usize = 29;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            bytes: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i64(self.bytes);
        w.no_tags();
        Ok(())
    }
}

impl Message for BrokerHeartbeatRequest {
    const NAME: &'static str = "BrokerHeartbeatRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 2;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for BrokerHeartbeatRequest {
    const API_KEY: i16 = 63;
    type Response = super::broker_heartbeat_response::BrokerHeartbeatResponse;
}
