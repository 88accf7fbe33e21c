//! `ShareGroupMetadataValue`, coordinator record key 11, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `ShareGroupMetadataValue`, coordinator record key 11, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareGroupMetadataValue {
    /// Versions 0+.
    pub epoch: i32,
    /// Versions 0+.
    pub metadata_hash: i64,
    /// Versions 0+, tag 9000, ignorable. Highwater's own.
    pub emptied_at: i64,
    /// Versions 0+, tag 9001, ignorable. Highwater's own.
    pub last_topics: Vec<Str>,
}

impl Part for ShareGroupMetadataValue {
    const LEAST: usize = 13;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            epoch: r.i32()?,
            metadata_hash: r.i64()?,
            emptied_at: 0,
            last_topics: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                9000 => it.emptied_at = r.i64()?,
                9001 => it.last_topics = r.strings(true)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.epoch);
        w.i64(self.metadata_hash);
        let tags = w.open_tags();
        if self.emptied_at != 0 {
            let tag = w.open_tag(&tags, 9000);
            w.i64(self.emptied_at);
            w.close_tag(tag)?;
        }
        if !self.last_topics.is_empty() {
            let tag = w.open_tag(&tags, 9001);
            w.strings(true, &self.last_topics)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for ShareGroupMetadataValue {
    const NAME: &'static str = "ShareGroupMetadataValue";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl ShareGroupMetadataValue {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 11;
}
