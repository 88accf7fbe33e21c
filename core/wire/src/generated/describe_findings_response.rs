//! `DescribeFindingsResponse`, api key 9006, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `DescribeFindingsResponse`, api key 9006, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct DescribeFindingsResponse {
    /// Versions 0+.
    pub throttle_time_ms: i32,
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 0+.
    pub is_starting: bool,
    /// Versions 0+.
    pub is_truncated: bool,
    /// Versions 0+.
    pub findings: Vec<BrokerFinding>,
    /// Versions 0+.
    pub copies: Vec<DescribedCopy>,
    /// Versions 0+.
    pub later_metadata: Vec<Str>,
    /// Versions 0+.
    pub store_id: Str,
    /// Versions 0+.
    pub is_original: bool,
    /// Versions 0+.
    pub defaults: Vec<BrokerDefault>,
    /// Versions 0+.
    pub last_commits: Vec<LastCommit>,
    /// Versions 0+.
    pub commit_markers: Vec<ExpectedMarker>,
    /// Versions 0+.
    pub pending_offsets: Vec<PendingOffset>,
}

impl Part for DescribeFindingsResponse {
    const LEAST: usize = 18;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            is_starting: r.bool()?,
            is_truncated: r.bool()?,
            findings: r.array(true, v)?,
            copies: r.array(true, v)?,
            later_metadata: r.strings(true)?,
            store_id: r.string(true)?,
            is_original: r.bool()?,
            defaults: r.array(true, v)?,
            last_commits: r.array(true, v)?,
            commit_markers: r.array(true, v)?,
            pending_offsets: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.bool(self.is_starting);
        w.bool(self.is_truncated);
        w.array(true, v, &self.findings)?;
        w.array(true, v, &self.copies)?;
        w.strings(true, &self.later_metadata)?;
        w.string(true, &self.store_id)?;
        w.bool(self.is_original);
        w.array(true, v, &self.defaults)?;
        w.array(true, v, &self.last_commits)?;
        w.array(true, v, &self.commit_markers)?;
        w.array(true, v, &self.pending_offsets)?;
        w.no_tags();
        Ok(())
    }
}

/// `BrokerFinding` of `DescribeFindingsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct BrokerFinding {
    /// Versions 0+.
    pub kind: Str,
    /// Versions 0+.
    pub subject: Str,
    /// Versions 0+.
    pub cause: Str,
    /// Versions 0+, default -1.
    pub first_offset: i64,
    /// Versions 0+, default -1.
    pub end_offset: i64,
}

impl Default for BrokerFinding {
    fn default() -> Self {
        Self {
            kind: Str::default(),
            subject: Str::default(),
            cause: Str::default(),
            first_offset: -1,
            end_offset: -1,
        }
    }
}

impl Part for BrokerFinding {
    const LEAST: usize = 20;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            kind: r.string(true)?,
            subject: r.string(true)?,
            cause: r.string(true)?,
            first_offset: r.i64()?,
            end_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.kind)?;
        w.string(true, &self.subject)?;
        w.string(true, &self.cause)?;
        w.i64(self.first_offset);
        w.i64(self.end_offset);
        w.no_tags();
        Ok(())
    }
}

/// `DescribedCopy` of `DescribeFindingsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct DescribedCopy {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub cause: Str,
    /// Versions 0+.
    pub bytes: i64,
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+, default -1.
    pub partition: i32,
    /// Versions 0+.
    pub is_topic_deleted: bool,
    /// Versions 0+.
    pub may_have_more: bool,
    /// Versions 0+, default -1.
    pub first_offset: i64,
    /// Versions 0+, default -1.
    pub end_offset: i64,
    /// Versions 0+.
    pub committed: Vec<ExpectedRecord>,
    /// Versions 0+.
    pub last: Vec<ExpectedRecord>,
}

impl Default for DescribedCopy {
    fn default() -> Self {
        Self {
            name: Str::default(),
            cause: Str::default(),
            bytes: 0,
            topic_id: Uuid::ZERO,
            partition: -1,
            is_topic_deleted: false,
            may_have_more: false,
            first_offset: -1,
            end_offset: -1,
            committed: Vec::new(),
            last: Vec::new(),
        }
    }
}

impl Part for DescribedCopy {
    const LEAST: usize = 51;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            name: r.string(true)?,
            cause: r.string(true)?,
            bytes: r.i64()?,
            topic_id: r.uuid()?,
            partition: r.i32()?,
            is_topic_deleted: r.bool()?,
            may_have_more: r.bool()?,
            first_offset: r.i64()?,
            end_offset: r.i64()?,
            committed: r.array(true, v)?,
            last: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.string(true, &self.cause)?;
        w.i64(self.bytes);
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.bool(self.is_topic_deleted);
        w.bool(self.may_have_more);
        w.i64(self.first_offset);
        w.i64(self.end_offset);
        w.array(true, v, &self.committed)?;
        w.array(true, v, &self.last)?;
        w.no_tags();
        Ok(())
    }
}

/// `BrokerDefault` of `DescribeFindingsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct BrokerDefault {
    /// Versions 0+.
    pub key: Str,
    /// Versions 0+.
    pub value: Str,
}

impl Part for BrokerDefault {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            key: r.string(true)?,
            value: r.string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.key)?;
        w.string(true, &self.value)?;
        w.no_tags();
        Ok(())
    }
}

/// `LastCommit` of `DescribeFindingsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LastCommit {
    /// Versions 0+.
    pub topic: Str,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub producer_epoch: i16,
}

impl Part for LastCommit {
    const LEAST: usize = 16;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic: r.string(true)?,
            partition: r.i32()?,
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.topic)?;
        w.i32(self.partition);
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.no_tags();
        Ok(())
    }
}

/// `ExpectedMarker` of `DescribeFindingsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExpectedMarker {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub offset: i64,
    /// Versions 0+.
    pub leader_epoch: i32,
    /// Versions 0+.
    pub producer_id: i64,
}

impl Part for ExpectedMarker {
    const LEAST: usize = 41;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            offset: r.i64()?,
            leader_epoch: r.i32()?,
            producer_id: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i64(self.offset);
        w.i32(self.leader_epoch);
        w.i64(self.producer_id);
        w.no_tags();
        Ok(())
    }
}

/// `PendingOffset` of `DescribeFindingsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct PendingOffset {
    /// Versions 0+.
    pub group_id: Str,
    /// Versions 0+.
    pub topic: Str,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub offset: i64,
}

impl Part for PendingOffset {
    const LEAST: usize = 15;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            group_id: r.string(true)?,
            topic: r.string(true)?,
            partition: r.i32()?,
            offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.group_id)?;
        w.string(true, &self.topic)?;
        w.i32(self.partition);
        w.i64(self.offset);
        w.no_tags();
        Ok(())
    }
}

/// `ExpectedRecord` of `DescribeFindingsResponse`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ExpectedRecord {
    /// Versions 0+.
    pub offset: i64,
    /// Versions 0+, default -1.
    pub leader_epoch: i32,
    /// Versions 0+.
    pub is_remote: bool,
    /// Versions 0+, default -1.
    pub crc: i64,
}

impl Default for ExpectedRecord {
    fn default() -> Self {
        Self {
            offset: 0,
            leader_epoch: -1,
            is_remote: false,
            crc: -1,
        }
    }
}

impl Part for ExpectedRecord {
    const LEAST: usize = 22;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            offset: r.i64()?,
            leader_epoch: r.i32()?,
            is_remote: r.bool()?,
            crc: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.offset);
        w.i32(self.leader_epoch);
        w.bool(self.is_remote);
        w.i64(self.crc);
        w.no_tags();
        Ok(())
    }
}

impl Message for DescribeFindingsResponse {
    const NAME: &'static str = "DescribeFindingsResponse";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
