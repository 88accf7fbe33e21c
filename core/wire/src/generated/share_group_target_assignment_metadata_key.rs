//! `ShareGroupTargetAssignmentMetadataKey`, coordinator record key 12, version 0.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `ShareGroupTargetAssignmentMetadataKey`, coordinator record key 12, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareGroupTargetAssignmentMetadataKey {
    /// Version 0.
    pub group_id: Str,
}

impl Part for ShareGroupTargetAssignmentMetadataKey {
    const LEAST: usize = 2;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        Ok(Self {
            group_id: r.string(false)?,
        })
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(false, &self.group_id)?;
        Ok(())
    }
}

impl Message for ShareGroupTargetAssignmentMetadataKey {
    const NAME: &'static str = "ShareGroupTargetAssignmentMetadataKey";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = None;
}

impl ShareGroupTargetAssignmentMetadataKey {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 12;
}
