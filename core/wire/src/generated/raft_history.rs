//! `RaftHistory`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, WireError, Writer};

/// `RaftHistory`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftHistory {
    /// Versions 0+.
    pub end_term: i64,
    /// Versions 0+, default -1.
    pub end_index: i64,
    /// Versions 0+.
    pub terms: Vec<RaftTerm>,
}

impl Default for RaftHistory {
    fn default() -> Self {
        Self {
            end_term: 0,
            end_index: -1,
            terms: Vec::new(),
        }
    }
}

impl Part for RaftHistory {
    const LEAST: usize = 18;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            end_term: r.i64()?,
            end_index: r.i64()?,
            terms: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i64(self.end_term);
        w.i64(self.end_index);
        w.array(true, v, &self.terms)?;
        w.no_tags();
        Ok(())
    }
}

/// `RaftTerm` of `RaftHistory`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftTerm {
    /// Versions 0+.
    pub term: i64,
    /// Versions 0+.
    pub process: i64,
    /// Versions 0+.
    pub elected_ms: i64,
    /// Versions 0+.
    pub previous_term: i64,
    /// Versions 0+.
    pub previous_index: i64,
    /// Versions 0+.
    pub committed_index: i64,
}

impl Part for RaftTerm {
    const LEAST: usize = 49;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            term: r.i64()?,
            process: r.i64()?,
            elected_ms: r.i64()?,
            previous_term: r.i64()?,
            previous_index: r.i64()?,
            committed_index: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.term);
        w.i64(self.process);
        w.i64(self.elected_ms);
        w.i64(self.previous_term);
        w.i64(self.previous_index);
        w.i64(self.committed_index);
        w.no_tags();
        Ok(())
    }
}

impl Message for RaftHistory {
    const NAME: &'static str = "RaftHistory";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
