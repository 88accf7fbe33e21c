//! `ClusterRecord`, record key 0, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Uuid, WireError, Writer};

/// `ClusterRecord`, record key 0, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ClusterRecord {
    /// Versions 0+.
    pub cluster_id: Uuid,
}

impl Part for ClusterRecord {
    const LEAST: usize = 17;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            cluster_id: r.uuid()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.cluster_id);
        w.no_tags();
        Ok(())
    }
}

impl Message for ClusterRecord {
    const NAME: &'static str = "ClusterRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl ClusterRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 0;
}
