//! `RaftRoute`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `RaftRoute`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftRoute {
    /// Versions 0+.
    pub directory: Uuid,
    /// Versions 0+.
    pub reply_to: Str,
}

impl Part for RaftRoute {
    const LEAST: usize = 18;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            directory: r.uuid()?,
            reply_to: r.string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.directory);
        w.string(true, &self.reply_to)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for RaftRoute {
    const NAME: &'static str = "RaftRoute";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
