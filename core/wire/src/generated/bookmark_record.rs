//! `BookmarkRecord`, record key 19, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, WireError, Writer};

/// `BookmarkRecord`, record key 19, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct BookmarkRecord {
    /// Versions 0+.
    pub broker_id: i32,
    /// Versions 0+.
    pub index: i64,
}

impl Part for BookmarkRecord {
    const LEAST: usize = 13;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            broker_id: r.i32()?,
            index: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.broker_id);
        w.i64(self.index);
        w.no_tags();
        Ok(())
    }
}

impl Message for BookmarkRecord {
    const NAME: &'static str = "BookmarkRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl BookmarkRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 19;
}
