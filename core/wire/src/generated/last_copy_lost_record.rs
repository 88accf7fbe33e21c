//! `LastCopyLostRecord`, record key 17, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Uuid, WireError, Writer};

/// `LastCopyLostRecord`, record key 17, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LastCopyLostRecord {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub broker_id: i32,
    /// Versions 0+.
    pub holder: Uuid,
}

impl Part for LastCopyLostRecord {
    const LEAST: usize = 41;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            broker_id: r.i32()?,
            holder: r.uuid()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i32(self.broker_id);
        w.uuid(self.holder);
        w.no_tags();
        Ok(())
    }
}

impl Message for LastCopyLostRecord {
    const NAME: &'static str = "LastCopyLostRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl LastCopyLostRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 17;
}
