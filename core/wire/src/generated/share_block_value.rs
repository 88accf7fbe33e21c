//! `ShareBlockValue`, coordinator record key 9001, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use bytes::Bytes;

use crate::{Message, Part, Reader, WireError, Writer};

/// `ShareBlockValue`, coordinator record key 9001, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareBlockValue {
    /// Versions 0+.
    pub records: Bytes,
}

impl Part for ShareBlockValue {
    const LEAST: usize = 2;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            records: r.bytes(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.bytes(true, &self.records)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for ShareBlockValue {
    const NAME: &'static str = "ShareBlockValue";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl ShareBlockValue {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 9001;
}
