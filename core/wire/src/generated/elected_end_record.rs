//! `ElectedEndRecord`, record key 18, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Uuid, WireError, Writer};

/// `ElectedEndRecord`, record key 18, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ElectedEndRecord {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub end_offset: i64,
    /// Versions 0+.
    pub last_epoch: i32,
    /// Versions 0+, tag 0.
    pub was_compacted: bool,
    /// Versions 0+, tag 1.
    pub raised_epoch: i32,
}

impl Part for ElectedEndRecord {
    const LEAST: usize = 33;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            end_offset: r.i64()?,
            last_epoch: r.i32()?,
            was_compacted: false,
            raised_epoch: 0,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.was_compacted = r.bool()?,
                1 => it.raised_epoch = r.i32()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i64(self.end_offset);
        w.i32(self.last_epoch);
        let tags = w.open_tags();
        if self.was_compacted {
            let tag = w.open_tag(&tags, 0);
            w.bool(self.was_compacted);
            w.close_tag(tag)?;
        }
        if self.raised_epoch != 0 {
            let tag = w.open_tag(&tags, 1);
            w.i32(self.raised_epoch);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for ElectedEndRecord {
    const NAME: &'static str = "ElectedEndRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl ElectedEndRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 18;
}
