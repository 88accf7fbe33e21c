//! `ForwardedRequest`, api key 9001, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use bytes::Bytes;

use crate::{Message, Part, Reader, Request, Str, WireError, Writer};

/// `ForwardedRequest`, api key 9001, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ForwardedRequest {
    /// Versions 0+.
    pub principal: Str,
    /// Versions 0+.
    pub host: Str,
    /// Versions 0+.
    pub client_id: Str,
    /// Versions 0+.
    pub api_key: i16,
    /// Versions 0+.
    pub api_version: i16,
    /// Versions 0+.
    pub body: Bytes,
}

impl Part for ForwardedRequest {
    const LEAST: usize = 9;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            principal: r.string(true)?,
            host: r.string(true)?,
            client_id: r.string(true)?,
            api_key: r.i16()?,
            api_version: r.i16()?,
            body: r.bytes(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.principal)?;
        w.string(true, &self.host)?;
        w.string(true, &self.client_id)?;
        w.i16(self.api_key);
        w.i16(self.api_version);
        w.bytes(true, &self.body)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for ForwardedRequest {
    const NAME: &'static str = "ForwardedRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for ForwardedRequest {
    const API_KEY: i16 = 9001;
    type Response = super::forwarded_response::ForwardedResponse;
}
