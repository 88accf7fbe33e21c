//! `LaterMetadataRecord`, record key 20, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, WireError, Writer};

/// `LaterMetadataRecord`, record key 20, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LaterMetadataRecord {
    /// Versions 0+.
    pub node_id: i32,
    /// Versions 0+.
    pub is_reported: bool,
}

impl Part for LaterMetadataRecord {
    const LEAST: usize = 6;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            node_id: r.i32()?,
            is_reported: r.bool()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.node_id);
        w.bool(self.is_reported);
        w.no_tags();
        Ok(())
    }
}

impl Message for LaterMetadataRecord {
    const NAME: &'static str = "LaterMetadataRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl LaterMetadataRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 20;
}
