//! `ScramCredentialRecord`, record key 13, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use bytes::Bytes;

use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `ScramCredentialRecord`, record key 13, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ScramCredentialRecord {
    /// Versions 0+.
    pub user: Str,
    /// Versions 0+.
    pub mechanism: i8,
    /// Versions 0+.
    pub iterations: i32,
    /// Versions 0+.
    pub salt: Bytes,
    /// Versions 0+.
    pub stored_key: Bytes,
    /// Versions 0+.
    pub server_key: Bytes,
    /// Versions 0+.
    pub removed: bool,
}

impl Part for ScramCredentialRecord {
    const LEAST: usize = 11;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            user: r.string(true)?,
            mechanism: r.i8()?,
            iterations: r.i32()?,
            salt: r.bytes(true)?,
            stored_key: r.bytes(true)?,
            server_key: r.bytes(true)?,
            removed: r.bool()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.user)?;
        w.i8(self.mechanism);
        w.i32(self.iterations);
        w.bytes(true, &self.salt)?;
        w.bytes(true, &self.stored_key)?;
        w.bytes(true, &self.server_key)?;
        w.bool(self.removed);
        w.no_tags();
        Ok(())
    }
}

impl Message for ScramCredentialRecord {
    const NAME: &'static str = "ScramCredentialRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl ScramCredentialRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 13;
}
