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

/// The likely cause of an I/O error. It travels inside the `io::Error`, because callers match on the fields of [`Error`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Suspect {
    /// The address came from the cluster's metadata.
    AdvertisedAddress,
    /// The broker closed a new connection at its first request.
    MissingLogin,
}

#[derive(Debug)]
struct Suspected(Suspect, io::Error);

impl fmt::Display for Suspected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.1.fmt(f)
    }
}

impl std::error::Error for Suspected {}

impl Suspect {
    pub(crate) fn add_to(self, why: io::Error) -> io::Error {
        io::Error::new(why.kind(), Suspected(self, why))
    }

    pub(crate) fn remove(why: io::Error) -> io::Error {
        why.downcast()
            .map_or_else(|why| why, |Suspected(_, why)| why)
    }

    fn of(why: &io::Error) -> Option<Self> {
        Some(why.get_ref()?.downcast_ref::<Suspected>()?.0)
    }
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
        let copy = |why: &io::Error| {
            let copy = io::Error::new(why.kind(), why.to_string());
            match Suspect::of(why) {
                Some(suspect) => suspect.add_to(copy),
                None => copy,
            }
        };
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
            Self::Unreachable { addresses, why }
                if Suspect::of(why) == Some(Suspect::AdvertisedAddress) =>
            {
                write!(
                    f,
                    "no broker responds at {addresses} ({why}), which the cluster advertises: check that this broker is running, \
                     and that its advertised.listeners has an address that this machine can reach"
                )
            }
            Self::Unanswered { address, why }
                if Suspect::of(why) == Some(Suspect::MissingLogin) =>
            {
                write!(
                    f,
                    "the broker at {address} closed a new connection at its first request, as it does if it requires SASL: set \
                     security.protocol and sasl.*, which the command line reads from --command-config; if the broker has failed \
                     instead, the operation may be done even so"
                )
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
                // Kafka's stock sentence for an unknown topic seems to blame one broker.
                let said = said.as_deref();
                let said = said.filter(|said| !said.starts_with("This server does not host"));
                let said = said.unwrap_or(known.means);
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
