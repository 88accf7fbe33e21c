//! `RaftStandRequest`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, WireError, Writer};

/// `RaftStandRequest`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftStandRequest {
    /// Versions 0+.
    pub term: i64,
    /// Versions 0+.
    pub leader: i32,
    /// Versions 0+.
    pub last_term: i64,
    /// Versions 0+, default -1.
    pub last_index: i64,
}

impl Default for RaftStandRequest {
    fn default() -> Self {
        Self {
            term: 0,
            leader: 0,
            last_term: 0,
            last_index: -1,
        }
    }
}

impl Part for RaftStandRequest {
    const LEAST: usize = 29;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            term: r.i64()?,
            leader: r.i32()?,
            last_term: r.i64()?,
            last_index: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.term);
        w.i32(self.leader);
        w.i64(self.last_term);
        w.i64(self.last_index);
        w.no_tags();
        Ok(())
    }
}

impl Message for RaftStandRequest {
    const NAME: &'static str = "RaftStandRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
