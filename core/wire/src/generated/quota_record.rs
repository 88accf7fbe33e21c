//! `QuotaRecord`, record key 14, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Float64, Message, Part, Reader, Str, WireError, Writer};

/// `QuotaRecord`, record key 14, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct QuotaRecord {
    /// Versions 0+.
    pub entity: Vec<QuotaEntityPart>,
    /// Versions 0+.
    pub key: Str,
    /// Versions 0+.
    pub value: Float64,
    /// Versions 0+.
    pub removed: bool,
}

impl Part for QuotaRecord {
    const LEAST: usize = 12;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            entity: r.array(true, v)?,
            key: r.string(true)?,
            value: r.f64()?,
            removed: r.bool()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.array(true, v, &self.entity)?;
        w.string(true, &self.key)?;
        w.f64(self.value);
        w.bool(self.removed);
        w.no_tags();
        Ok(())
    }
}

/// `QuotaEntityPart` of `QuotaRecord`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct QuotaEntityPart {
    /// Versions 0+.
    pub entity_type: Str,
    /// Versions 0+, nullable.
    pub entity_name: Option<Str>,
}

impl Default for QuotaEntityPart {
    fn default() -> Self {
        Self {
            entity_type: Str::default(),
            entity_name: Some(Str::default()),
        }
    }
}

impl Part for QuotaEntityPart {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            entity_type: r.string(true)?,
            entity_name: r.opt_string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.entity_type)?;
        w.opt_string(true, self.entity_name.as_ref())?;
        w.no_tags();
        Ok(())
    }
}

impl Message for QuotaRecord {
    const NAME: &'static str = "QuotaRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl QuotaRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 14;
}
