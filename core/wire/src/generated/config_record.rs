//! `ConfigRecord`, record key 6, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `ConfigRecord`, record key 6, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ConfigRecord {
    /// Versions 0+.
    pub resource: Str,
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+, nullable, default null.
    pub value: Option<Str>,
    /// Versions 0+, tag 0, default 2.
    pub resource_type: i8,
}

impl Default for ConfigRecord {
    fn default() -> Self {
        Self {
            resource: Str::default(),
            name: Str::default(),
            value: None,
            resource_type: 2,
        }
    }
}

impl Part for ConfigRecord {
    const LEAST: usize = 4;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            resource: r.string(true)?,
            name: r.string(true)?,
            value: r.opt_string(true)?,
            resource_type: 2,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.resource_type = r.i8()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.resource)?;
        w.string(true, &self.name)?;
        w.opt_string(true, self.value.as_ref())?;
        let tags = w.open_tags();
        if self.resource_type != 2 {
            let tag = w.open_tag(&tags, 0);
            w.i8(self.resource_type);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for ConfigRecord {
    const NAME: &'static str = "ConfigRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl ConfigRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 6;
}
