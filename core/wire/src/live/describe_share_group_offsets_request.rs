//! `DescribeShareGroupOffsetsRequest`, api key 90, versions 0-1, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Request, WireError, Writer};

pub use crate::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
pub use crate::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestTopic;

/// `DescribeShareGroupOffsetsRequest`, api key 90, versions 0-1, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct DescribeShareGroupOffsetsRequest {
    /// Versions 0+.
    pub groups: Vec<DescribeShareGroupOffsetsRequestGroup>,
}

impl Part for DescribeShareGroupOffsetsRequest {
    const LEAST: usize = 2;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            groups: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.array(true, v, &self.groups)?;
        w.no_tags();
        Ok(())
    }
}

impl From<crate::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequest>
    for DescribeShareGroupOffsetsRequest
{
    fn from(
        from: crate::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequest,
    ) -> Self {
        Self {
            groups: from.groups,
        }
    }
}

impl From<DescribeShareGroupOffsetsRequest>
    for crate::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequest
{
    fn from(from: DescribeShareGroupOffsetsRequest) -> Self {
        Self {
            groups: from.groups,
        }
    }
}

impl Message for DescribeShareGroupOffsetsRequest {
    const NAME: &'static str = "DescribeShareGroupOffsetsRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 1;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for DescribeShareGroupOffsetsRequest {
    const API_KEY: i16 = 90;
    type Response = super::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponse;
}
