//! `RaftIntroduction`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use bytes::Bytes;

use crate::{Message, Part, Reader, WireError, Writer};

/// `RaftIntroduction`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftIntroduction {
    /// Versions 0+.
    pub process: i64,
    /// Versions 0+.
    pub history: Bytes,
}

impl Part for RaftIntroduction {
    const LEAST: usize = 10;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            process: r.i64()?,
            history: r.bytes(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.process);
        w.bytes(true, &self.history)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for RaftIntroduction {
    const NAME: &'static str = "RaftIntroduction";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
