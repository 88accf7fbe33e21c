//! `ClusterRecord`, record key 0, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `ClusterRecord`, record key 0, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ClusterRecord {
    /// Versions 0+.
    pub cluster_id: Uuid,
    /// Versions 0+, nullable, tag 0, default null.
    pub configured_id: Option<Str>,
}

impl Part for ClusterRecord {
    const LEAST: usize = 17;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            cluster_id: r.uuid()?,
            configured_id: None,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.configured_id = r.opt_string(true)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.cluster_id);
        let tags = w.open_tags();
        if self.configured_id.is_some() {
            let tag = w.open_tag(&tags, 0);
            w.opt_string(true, self.configured_id.as_ref())?;
            w.close_tag(tag)?;
        }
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
