//! `BrokerReport`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Uuid, WireError, Writer};

/// `BrokerReport`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct BrokerReport {
    /// Versions 0+.
    pub store_id: Uuid,
    /// Versions 0+.
    pub logs: Vec<ReportedLog>,
}

impl Part for BrokerReport {
    const LEAST: usize = 18;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            store_id: r.uuid()?,
            logs: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.store_id);
        w.array(true, v, &self.logs)?;
        w.no_tags();
        Ok(())
    }
}

/// `ReportedLog` of `BrokerReport`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ReportedLog {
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
}

impl Part for ReportedLog {
    const LEAST: usize = 37;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            leader_epoch: r.i32()?,
            last_epoch: r.i32()?,
            end_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i32(self.leader_epoch);
        w.i32(self.last_epoch);
        w.i64(self.end_offset);
        w.no_tags();
        Ok(())
    }
}

impl Message for BrokerReport {
    const NAME: &'static str = "BrokerReport";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
