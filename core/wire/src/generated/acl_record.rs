//! `AclRecord`, record key 12, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `AclRecord`, record key 12, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct AclRecord {
    /// Versions 0+.
    pub resource_type: i8,
    /// Versions 0+.
    pub pattern_type: i8,
    /// Versions 0+.
    pub resource_name: Str,
    /// Versions 0+.
    pub principal: Str,
    /// Versions 0+.
    pub host: Str,
    /// Versions 0+.
    pub operation: i8,
    /// Versions 0+.
    pub permission_type: i8,
    /// Versions 0+.
    pub removed: bool,
}

impl Part for AclRecord {
    const LEAST: usize = 9;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            resource_type: r.i8()?,
            pattern_type: r.i8()?,
            resource_name: r.string(true)?,
            principal: r.string(true)?,
            host: r.string(true)?,
            operation: r.i8()?,
            permission_type: r.i8()?,
            removed: r.bool()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i8(self.resource_type);
        w.i8(self.pattern_type);
        w.string(true, &self.resource_name)?;
        w.string(true, &self.principal)?;
        w.string(true, &self.host)?;
        w.i8(self.operation);
        w.i8(self.permission_type);
        w.bool(self.removed);
        w.no_tags();
        Ok(())
    }
}

impl Message for AclRecord {
    const NAME: &'static str = "AclRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl AclRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 12;
}
