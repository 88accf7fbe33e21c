//! `DescribeFindingsRequest`, api key 9006, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, Request, WireError, Writer};

/// `DescribeFindingsRequest`, api key 9006, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct DescribeFindingsRequest {}

impl Part for DescribeFindingsRequest {
    const LEAST: usize = 1;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {};
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.no_tags();
        Ok(())
    }
}

impl Message for DescribeFindingsRequest {
    const NAME: &'static str = "DescribeFindingsRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for DescribeFindingsRequest {
    const API_KEY: i16 = 9006;
    type Response = super::describe_findings_response::DescribeFindingsResponse;
}
