//! `ReassignmentRecord`, record key 11, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Uuid, WireError, Writer};

/// `ReassignmentRecord`, record key 11, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ReassignmentRecord {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub target: Vec<i32>,
    /// Versions 0+.
    pub done: bool,
}

impl Part for ReassignmentRecord {
    const LEAST: usize = 23;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            target: r.array(true, v)?,
            done: r.bool()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.array(true, v, &self.target)?;
        w.bool(self.done);
        w.no_tags();
        Ok(())
    }
}

impl Message for ReassignmentRecord {
    const NAME: &'static str = "ReassignmentRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl ReassignmentRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 11;
}
