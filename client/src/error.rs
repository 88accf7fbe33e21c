//! What goes wrong for a client, and what to do next.

use std::fmt;
use std::io;

use highwater_core::ErrorCode;
use highwater_security::sasl::PROVIDER_UNAVAILABLE;

use crate::codes::{BROKERS, about};

/// Why something was not done. Its text says what to do next.
#[derive(Debug)]
pub enum Error {
    /// None of these addresses answers; the error is the last one's. Also a login during an outage of the identity provider.
    Unreachable {
        /// Who was asked, a comma between them.
        addresses: String,
        /// What became of it.
        why: io::Error,
    },
    /// A broker was reached and asked, and no answer came.
    Unanswered {
        /// Who was asked.
        address: String,
        /// What became of it.
        why: io::Error,
    },
    /// A broker refused what was asked for.
    Refused {
        /// What was asked for.
        what: String,
        /// Kafka's error code.
        code: i16,
        /// What the broker said of it.
        said: Option<String>,
    },
    /// Client and broker have no version of a request in common.
    Versions {
        /// The request's name.
        request: &'static str,
        /// The versions that the broker speaks, if it knows the request.
        theirs: Option<(i16, i16)>,
    },
    /// The request cannot say this in the version that the broker speaks, or what was answered makes no sense.
    Protocol(io::Error),
    /// Something that was asked for is not there; the text says what.
    Missing(String),
}

impl Error {
    /// A refusal by error code.
    pub fn refused(what: impl Into<String>, code: i16, said: Option<&str>) -> Self {
        Self::Refused {
            what: what.into(),
            code,
            said: said.filter(|said| !said.is_empty()).map(str::to_owned),
        }
    }

    /// True if what was asked for may be done all the same: no answer came, time ran out, or the controller was replaced amid it.
    pub(crate) fn leaves_open(&self) -> bool {
        let codes = [ErrorCode::RequestTimedOut, ErrorCode::NotController];
        matches!(self, Self::Unanswered { .. })
            || codes.iter().any(|code| self.code() == Some(code.code()))
    }

    /// Returns a copy, for a failure that several callers wait for.
    pub(crate) fn duplicate(&self) -> Self {
        let copy = |why: &io::Error| io::Error::new(why.kind(), why.to_string());
        match self {
            Self::Unreachable { addresses, why } => Self::Unreachable {
                addresses: addresses.clone(),
                why: copy(why),
            },
            Self::Unanswered { address, why } => Self::Unanswered {
                address: address.clone(),
                why: copy(why),
            },
            Self::Refused { what, code, said } => Self::refused(what, *code, said.as_deref()),
            Self::Versions { request, theirs } => Self::Versions {
                request,
                theirs: *theirs,
            },
            Self::Protocol(why) => Self::Protocol(copy(why)),
            Self::Missing(what) => Self::Missing(what.clone()),
        }
    }

    /// Kafka's error code, if that is what it is.
    pub fn code(&self) -> Option<i16> {
        match self {
            Self::Refused { code, .. } => Some(*code),
            _ => None,
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreachable { addresses, why } if why.kind() == PROVIDER_UNAVAILABLE => {
                write!(f, "cannot log in to {addresses}: {why}")
            }
            Self::Unreachable { addresses, why } => write!(
                f,
                "no broker responds at {addresses} ({why}): check that a broker is running there, or use another address"
            ),
            Self::Unanswered { address, why } => write!(
                f,
                "no response from the broker at {address} ({why}): the operation may be done even so; {BROKERS}"
            ),
            Self::Refused { what, code, said } => {
                let known = about(*code);
                let said = said.as_deref().unwrap_or(known.means);
                let said = said.trim_end_matches(['.', ' ']);
                write!(f, "{what}: {said} ({}, {code})", known.name)?;
                match known.next {
                    "" => Ok(()),
                    next => write!(f, "; {next}"),
                }
            }
            Self::Versions { request, theirs } => match theirs {
                Some((min, max)) => write!(
                    f,
                    "the broker supports versions {min} to {max} of {request}, and this client supports none of them \
                     (UNSUPPORTED_VERSION): upgrade the older of the two"
                ),
                None => write!(
                    f,
                    "the broker does not support {request} (UNSUPPORTED_VERSION)"
                ),
            },
            Self::Protocol(why) => {
                write!(
                    f,
                    "protocol error: {why}; check that the address is a Kafka listener, and check its security protocol"
                )
            }
            Self::Missing(what) => f.write_str(what),
        }
    }
}

impl std::error::Error for Error {}
