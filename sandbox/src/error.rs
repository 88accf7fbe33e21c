//! Why a call to the sandbox failed.

use std::{fmt, io};

/// Why a call to the sandbox failed. The text is a complete message.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Error {
    /// An argument is wrong, such as an unknown node, topic or setting.
    InvalidArgument(String),
    /// The call is impossible in the cluster's current state, such as a restart of a running node.
    InvalidState(String),
    /// The cluster did not reach the expected state within [`crate::Builder::timeout`].
    Timeout(String),
    /// A node has failed, or the operating system refused a port, a thread or a file.
    Failed(String),
}

pub(crate) type Result<T> = std::result::Result<T, Error>;

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::InvalidArgument(text)
        | Self::InvalidState(text)
        | Self::Timeout(text)
        | Self::Failed(text)) = self;
        f.write_str(text)
    }
}

impl std::error::Error for Error {}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}
