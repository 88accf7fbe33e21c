//! `RemoteTopicRecord`, record key 15, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `RemoteTopicRecord`, record key 15, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RemoteTopicRecord {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub enabled: bool,
    /// Versions 0+.
    pub generation: i64,
    /// Versions 0+.
    pub source: Str,
}

impl Part for RemoteTopicRecord {
    const LEAST: usize = 27;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            enabled: r.bool()?,
            generation: r.i64()?,
            source: r.string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.bool(self.enabled);
        w.i64(self.generation);
        w.string(true, &self.source)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for RemoteTopicRecord {
    const NAME: &'static str = "RemoteTopicRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl RemoteTopicRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 15;
}
