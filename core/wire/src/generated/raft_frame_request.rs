//! `RaftFrameRequest`, api key 9000, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use bytes::Bytes;

use crate::{Message, Part, Reader, Request, Uuid, WireError, Writer};

/// `RaftFrameRequest`, api key 9000, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftFrameRequest {
    /// Versions 0+.
    pub from: i32,
    /// Versions 0+.
    pub frame: Bytes,
    /// Versions 0+, tag 0.
    pub cluster_id: Uuid,
}

impl Part for RaftFrameRequest {
    const LEAST: usize = 6;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            from: r.i32()?,
            frame: r.bytes(true)?,
            cluster_id: Uuid::ZERO,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.cluster_id = r.uuid()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.from);
        w.bytes(true, &self.frame)?;
        let tags = w.open_tags();
        if self.cluster_id != Uuid::ZERO {
            let tag = w.open_tag(&tags, 0);
            w.uuid(self.cluster_id);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for RaftFrameRequest {
    const NAME: &'static str = "RaftFrameRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for RaftFrameRequest {
    const API_KEY: i16 = 9000;
    type Response = super::raft_frame_response::RaftFrameResponse;
}
