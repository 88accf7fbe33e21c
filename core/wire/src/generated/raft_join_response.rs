//! `RaftJoinResponse`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `RaftJoinResponse`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftJoinResponse {
    /// Versions 0+.
    pub result: i8,
    /// Versions 0+.
    pub last_term: i64,
    /// Versions 0+, default -1.
    pub last_index: i64,
    /// Versions 0+.
    pub node_id: i32,
    /// Versions 0+.
    pub directory: Uuid,
    /// Versions 0+.
    pub address: Str,
}

impl Default for RaftJoinResponse {
    fn default() -> Self {
        Self {
            result: 0,
            last_term: 0,
            last_index: -1,
            node_id: 0,
            directory: Uuid::ZERO,
            address: Str::default(),
        }
    }
}

impl Part for RaftJoinResponse {
    const LEAST: usize = 39;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            result: r.i8()?,
            last_term: r.i64()?,
            last_index: r.i64()?,
            node_id: r.i32()?,
            directory: r.uuid()?,
            address: r.string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i8(self.result);
        w.i64(self.last_term);
        w.i64(self.last_index);
        w.i32(self.node_id);
        w.uuid(self.directory);
        w.string(true, &self.address)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for RaftJoinResponse {
    const NAME: &'static str = "RaftJoinResponse";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
