//! `ShareBlockKey`, coordinator record key 9001, version 0.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `ShareBlockKey`, coordinator record key 9001, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareBlockKey {
    /// Versions 0+.
    pub group_id: Str,
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub index: i64,
}

impl Part for ShareBlockKey {
    const LEAST: usize = 30;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        Ok(Self {
            group_id: r.string(false)?,
            topic_id: r.uuid()?,
            partition: r.i32()?,
            index: r.i64()?,
        })
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(false, &self.group_id)?;
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i64(self.index);
        Ok(())
    }
}

impl Message for ShareBlockKey {
    const NAME: &'static str = "ShareBlockKey";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = None;
}

impl ShareBlockKey {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 9001;
}
