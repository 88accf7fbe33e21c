//! `RaftJoinRequest`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use bytes::Bytes;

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
    /// Versions 0+, tag 0.
    pub history: Bytes,
}

impl Part for RaftJoinRequest {
    const LEAST: usize = 21;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            directory: r.uuid()?,
            address: r.string(true)?,
            is_controller: r.bool()?,
            has_log: r.bool()?,
            is_static_voter: r.bool()?,
            history: Bytes::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.history = r.bytes(true)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.directory);
        w.string(true, &self.address)?;
        w.bool(self.is_controller);
        w.bool(self.has_log);
        w.bool(self.is_static_voter);
        let tags = w.open_tags();
        if !self.history.is_empty() {
            let tag = w.open_tag(&tags, 0);
            w.bytes(true, &self.history)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for RaftJoinRequest {
    const NAME: &'static str = "RaftJoinRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
