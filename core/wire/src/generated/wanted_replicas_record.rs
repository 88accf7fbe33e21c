//! `WantedReplicasRecord`, record key 21, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Uuid, WireError, Writer};

/// `WantedReplicasRecord`, record key 21, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct WantedReplicasRecord {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub replicas: i16,
}

impl Part for WantedReplicasRecord {
    const LEAST: usize = 19;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            replicas: r.i16()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i16(self.replicas);
        w.no_tags();
        Ok(())
    }
}

impl Message for WantedReplicasRecord {
    const NAME: &'static str = "WantedReplicasRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl WantedReplicasRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 21;
}
