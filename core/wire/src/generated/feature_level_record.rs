//! `FeatureLevelRecord`, record key 9, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `FeatureLevelRecord`, record key 9, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct FeatureLevelRecord {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub level: i16,
    /// Versions 0+, tag 0.
    pub brokers_without_min_isr: Vec<i32>,
}

impl Part for FeatureLevelRecord {
    const LEAST: usize = 4;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            name: r.string(true)?,
            level: r.i16()?,
            brokers_without_min_isr: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.brokers_without_min_isr = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.i16(self.level);
        let tags = w.open_tags();
        if !self.brokers_without_min_isr.is_empty() {
            let tag = w.open_tag(&tags, 0);
            w.array(true, v, &self.brokers_without_min_isr)?;
            w.close_tag(tag)?;
        }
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
