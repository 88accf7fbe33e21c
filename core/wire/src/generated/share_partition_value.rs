//! `SharePartitionValue`, coordinator record key 9000, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use bytes::Bytes;

use crate::{Message, Part, Reader, WireError, Writer};

/// `SharePartitionValue`, coordinator record key 9000, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SharePartitionValue {
    /// Versions 0+.
    pub leader_epoch: i32,
    /// Versions 0+.
    pub token: i64,
    /// Versions 0+.
    pub sequence: i64,
    /// Versions 0+, tag 0.
    pub lost_loads: i64,
    /// Versions 0+.
    pub progress: Bytes,
}

impl Part for SharePartitionValue {
    const LEAST: usize = 22;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            leader_epoch: r.i32()?,
            token: r.i64()?,
            sequence: r.i64()?,
            lost_loads: 0,
            progress: r.bytes(true)?,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.lost_loads = r.i64()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.leader_epoch);
        w.i64(self.token);
        w.i64(self.sequence);
        w.bytes(true, &self.progress)?;
        let tags = w.open_tags();
        if self.lost_loads != 0 {
            let tag = w.open_tag(&tags, 0);
            w.i64(self.lost_loads);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for SharePartitionValue {
    const NAME: &'static str = "SharePartitionValue";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl SharePartitionValue {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 9000;
}
