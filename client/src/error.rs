//! What goes wrong for a client, and what to do next.

use std::fmt;
use std::io;

use highwater_core::ErrorCode;

use crate::codes::{BROKERS, about};

/// Why something was not done. Its text says what to do next.
#[derive(Debug)]
pub enum Error {
    /// None of these addresses answers; the error is the last one's.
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
            Self::Unreachable { addresses, why } => write!(
                f,
                "no broker answers at {addresses} ({why}): see that one runs there, or name another"
            ),
            Self::Unanswered { address, why } => write!(
                f,
                "the broker at {address} was asked and did not answer ({why}): it may be done all the same; {BROKERS}"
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
                    "the cluster speaks versions {min} to {max} of {request}, and this client none of them: \
                     one of the two is too old"
                ),
                None => write!(
                    f,
                    "the cluster does not know {request}: it is too old, or cannot do that"
                ),
            },
            Self::Protocol(why) => {
                write!(f, "{why}: see that a Kafka broker is what listens there")
            }
            Self::Missing(what) => f.write_str(what),
        }
    }
}

impl std::error::Error for Error {}
