//! `RaftJoinResponse`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use bytes::Bytes;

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
    /// Versions 0+, tag 0.
    pub history: Bytes,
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
            history: Bytes::new(),
        }
    }
}

impl Part for RaftJoinResponse {
    const LEAST: usize = 39;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            result: r.i8()?,
            last_term: r.i64()?,
            last_index: r.i64()?,
            node_id: r.i32()?,
            directory: r.uuid()?,
            address: r.string(true)?,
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
        w.i8(self.result);
        w.i64(self.last_term);
        w.i64(self.last_index);
        w.i32(self.node_id);
        w.uuid(self.directory);
        w.string(true, &self.address)?;
        let tags = w.open_tags();
        if !self.history.is_empty() {
            let tag = w.open_tag(&tags, 0);
            w.bytes(true, &self.history)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for RaftJoinResponse {
    const NAME: &'static str = "RaftJoinResponse";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
