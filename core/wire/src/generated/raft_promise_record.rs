//! `RaftPromiseRecord`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, WireError, Writer};

/// `RaftPromiseRecord`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftPromiseRecord {
    /// Versions 0+.
    pub known: bool,
    /// Versions 0+.
    pub term: i64,
    /// Versions 0+.
    pub last_term: i64,
    /// Versions 0+, default -1.
    pub last_index: i64,
}

impl Default for RaftPromiseRecord {
    fn default() -> Self {
        Self {
            known: false,
            term: 0,
            last_term: 0,
            last_index: -1,
        }
    }
}

impl Part for RaftPromiseRecord {
    const LEAST: usize = 26;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            known: r.bool()?,
            term: r.i64()?,
            last_term: r.i64()?,
            last_index: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.bool(self.known);
        w.i64(self.term);
        w.i64(self.last_term);
        w.i64(self.last_index);
        w.no_tags();
        Ok(())
    }
}

impl Message for RaftPromiseRecord {
    const NAME: &'static str = "RaftPromiseRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
