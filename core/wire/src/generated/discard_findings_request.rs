//! `DiscardFindingsRequest`, api key 9007, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Request, Str, WireError, Writer};

/// `DiscardFindingsRequest`, api key 9007, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct DiscardFindingsRequest {
    /// Versions 0+.
    pub names: Vec<Str>,
}

impl Part for DiscardFindingsRequest {
    const LEAST: usize = 2;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            names: r.strings(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.strings(true, &self.names)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for DiscardFindingsRequest {
    const NAME: &'static str = "DiscardFindingsRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for DiscardFindingsRequest {
    const API_KEY: i16 = 9007;
    type Response = super::discard_findings_response::DiscardFindingsResponse;
}
