//! What goes wrong for a client, and what to do next.

use std::fmt;
use std::io;

use highwater_core::ErrorCode;
use highwater_security::sasl::PROVIDER_UNAVAILABLE;

use crate::codes::{BROKERS, about};

/// The error of a client call. Its text says what to do next.
#[derive(Debug)]
pub enum Error {
    /// No broker could be reached, or a login failed because the identity provider is unavailable.
    Unreachable {
        /// The addresses that were tried, separated by commas.
        addresses: String,
        /// The error of the last address.
        why: io::Error,
    },
    /// A request was sent, but no response arrived. The broker may have executed it.
    Unanswered {
        /// The broker's address.
        address: String,
        /// The I/O error or timeout.
        why: io::Error,
    },
    /// A broker rejected the request with an error code.
    Refused {
        /// The operation that failed.
        what: String,
        /// Kafka's error code.
        code: i16,
        /// The broker's error message, if it sent one.
        said: Option<String>,
    },
    /// The client and the broker support no common version of an API.
    Versions {
        /// The API's name.
        request: &'static str,
        /// The broker's lowest and highest version, or `None` if it lacks the API.
        theirs: Option<(i16, i16)>,
    },
    /// The request cannot be encoded in the broker's version of the API, or the response is malformed.
    Protocol(io::Error),
    /// Something that the call needs does not exist. The text names it.
    Missing(String),
}

impl Error {
    /// Returns [`Error::Refused`] for the operation `what`. An empty message counts as none.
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

    /// Returns Kafka's error code if this is [`Error::Refused`].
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
