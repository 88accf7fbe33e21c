//! `FeatureLevelRecord`, record key 9, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `FeatureLevelRecord`, record key 9, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct FeatureLevelRecord {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub level: i16,
}

impl Part for FeatureLevelRecord {
    const LEAST: usize = 4;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            name: r.string(true)?,
            level: r.i16()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.i16(self.level);
        w.no_tags();
        Ok(())
    }
}

impl Message for FeatureLevelRecord {
    const NAME: &'static str = "FeatureLevelRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl FeatureLevelRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 9;
}
