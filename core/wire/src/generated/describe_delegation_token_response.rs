//! `DescribeDelegationTokenResponse`, api key 41, versions 1-3, flexible 2+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::message::lacking;
use crate::{Message, Part, Reader, Str, WireError, Writer};

/// `DescribeDelegationTokenResponse`, api key 41, versions 1-3, flexible 2+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct DescribeDelegationTokenResponse {
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 0+.
    pub tokens: Vec<DescribedDelegationToken>,
    /// Versions 0+.
    pub throttle_time_ms: i32,
}

impl Part for DescribeDelegationTokenResponse {
    const LEAST: usize = 8;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let flexible = v >= 2;
        let it = Self {
            error_code: r.i16()?,
            tokens: r.array(flexible, v)?,
            throttle_time_ms: r.i32()?,
        };
        if flexible {
            r.skip_tags()?;
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        let flexible = v >= 2;
        w.error_code(self.error_code);
        w.array(flexible, v, &self.tokens)?;
        w.i32(self.throttle_time_ms);
        if flexible {
            w.no_tags();
        }
        Ok(())
    }
}

/// `DescribedDelegationToken` of `DescribeDelegationTokenResponse`, versions 1-3.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct DescribedDelegationToken {
    /// Versions 0+.
    pub principal_type: Str,
    /// Versions 0+.
    pub principal_name: Str,
    /// Versions 3+.
    pub token_requester_principal_type: Str,
    /// Versions 3+.
    pub token_requester_principal_name: Str,
    /// Versions 0+.
    pub issue_timestamp: i64,
    /// Versions 0+.
    pub expiry_timestamp: i64,
    /// Versions 0+.
    pub max_timestamp: i64,
    /// Versions 0+.
    pub token_id: Str,
    /// Versions 0+.
    pub hmac: Bytes,
    /// Versions 0+.
    pub renewers: Vec<DescribedDelegationTokenRenewer>,
}

impl Part for DescribedDelegationToken {
    const LEAST: usize = 30;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let flexible = v >= 2;
        let it = Self {
            principal_type: r.string(flexible)?,
            principal_name: r.string(flexible)?,
            token_requester_principal_type: if v >= 3 {
                r.string(flexible)?
            } else {
                Str::default()
            },
            token_requester_principal_name: if v >= 3 {
                r.string(flexible)?
            } else {
                Str::default()
            },
            issue_timestamp: r.i64()?,
            expiry_timestamp: r.i64()?,
            max_timestamp: r.i64()?,
            token_id: r.string(flexible)?,
            hmac: r.bytes(flexible)?,
            renewers: r.array(flexible, v)?,
        };
        if flexible {
            r.skip_tags()?;
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        let flexible = v >= 2;
        w.string(flexible, &self.principal_type)?;
        w.string(flexible, &self.principal_name)?;
        if v >= 3 {
            w.string(flexible, &self.token_requester_principal_type)?;
        } else {
            lacking(
                self.token_requester_principal_type.is_empty(),
                "DescribedDelegationToken.token_requester_principal_type",
                v,
            )?;
        }
        if v >= 3 {
            w.string(flexible, &self.token_requester_principal_name)?;
        } else {
            lacking(
                self.token_requester_principal_name.is_empty(),
                "DescribedDelegationToken.token_requester_principal_name",
                v,
            )?;
        }
        w.i64(self.issue_timestamp);
        w.i64(self.expiry_timestamp);
        w.i64(self.max_timestamp);
        w.string(flexible, &self.token_id)?;
        w.bytes(flexible, &self.hmac)?;
        w.array(flexible, v, &self.renewers)?;
        if flexible {
            w.no_tags();
        }
        Ok(())
    }
}

/// `DescribedDelegationTokenRenewer` of `DescribeDelegationTokenResponse`, versions 1-3.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct DescribedDelegationTokenRenewer {
    /// Versions 0+.
    pub principal_type: Str,
    /// Versions 0+.
    pub principal_name: Str,
}

impl Part for DescribedDelegationTokenRenewer {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let flexible = v >= 2;
        let it = Self {
            principal_type: r.string(flexible)?,
            principal_name: r.string(flexible)?,
        };
        if flexible {
            r.skip_tags()?;
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        let flexible = v >= 2;
        w.string(flexible, &self.principal_type)?;
        w.string(flexible, &self.principal_name)?;
        if flexible {
            w.no_tags();
        }
        Ok(())
    }
}

impl Message for DescribeDelegationTokenResponse {
    const NAME: &'static str = "DescribeDelegationTokenResponse";
    const MIN_VERSION: i16 = 1;
    const MAX_VERSION: i16 = 3;
    const FLEXIBLE_FROM: Option<i16> = Some(2);
}
