//! `RaftJoinRequest`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `RaftJoinRequest`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftJoinRequest {
    /// Versions 0+.
    pub directory: Uuid,
    /// Versions 0+.
    pub address: Str,
    /// Versions 0+.
    pub is_controller: bool,
    /// Versions 0+.
    pub has_log: bool,
    /// Versions 0+.
    pub is_static_voter: bool,
}

impl Part for RaftJoinRequest {
    const LEAST: usize = 21;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            directory: r.uuid()?,
            address: r.string(true)?,
            is_controller: r.bool()?,
            has_log: r.bool()?,
            is_static_voter: r.bool()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.directory);
        w.string(true, &self.address)?;
        w.bool(self.is_controller);
        w.bool(self.has_log);
        w.bool(self.is_static_voter);
        w.no_tags();
        Ok(())
    }
}

impl Message for RaftJoinRequest {
    const NAME: &'static str = "RaftJoinRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
