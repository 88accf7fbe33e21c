//! The copier's errors, and which of them it retries.

use std::fmt;
use std::time::Duration;

use highwater_core::ErrorCode;

use crate::client::{Whom, passes};
use crate::io::clock;

pub type Result<T> = std::result::Result<T, Error>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Retriable,
    /// An operator must act, for example by granting a right.
    Fatal,
    /// The two logs differ, so the copy must not continue.
    Diverged,
}

#[derive(Clone, Debug)]
pub struct Error {
    pub kind: Kind,
    /// Kafka's error code, or 0.
    code: i16,
    message: String,
}

impl Error {
    pub fn retriable(message: String) -> Self {
        Self {
            kind: Kind::Retriable,
            code: 0,
            message,
        }
    }

    pub fn fatal(message: String) -> Self {
        Self {
            kind: Kind::Fatal,
            code: 0,
            message,
        }
    }

    pub(super) fn diverged(message: String) -> Self {
        Self {
            kind: Kind::Diverged,
            code: 0,
            message,
        }
    }

    pub fn is(&self, code: ErrorCode) -> bool {
        self.code == code.code()
    }

    /// Waits a moment if the error is retriable, and returns it otherwise. The first call sets `deadline` to `timeout` from now.
    pub async fn back_off(self, deadline: &mut Option<Duration>, timeout: Duration) -> Result<()> {
        if self.kind != Kind::Retriable
            || clock::mono()
                >= *deadline.get_or_insert_with(|| clock::mono().saturating_add(timeout))
        {
            return Err(self);
        }
        clock::sleep(BACKOFF).await;
        Ok(())
    }
}

pub(super) const BACKOFF: Duration = Duration::from_millis(200);

/// Turns a response's error code into a result. `what` names the subject.
pub(super) fn check(code: i16, message: Option<&str>, what: impl FnOnce() -> String) -> Result<()> {
    match code {
        0 => Ok(()),
        code => Err(crate::Error::refused(what(), code, message).into()),
    }
}

impl From<crate::Error> for Error {
    fn from(error: crate::Error) -> Self {
        // Metadata can lag, so a missing topic or broker is retriable.
        let is_retriable =
            passes(Whom::Leader("", 0), &error) || matches!(error, crate::Error::Missing(_));
        Self {
            kind: if is_retriable {
                Kind::Retriable
            } else {
                Kind::Fatal
            },
            code: error.code().unwrap_or(0),
            message: error.to_string(),
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

/// Evaluates an attempt until it succeeds, fails for good, or has failed for the timeout.
#[doc(hidden)]
#[macro_export]
macro_rules! mirror_retry {
    ($timeout:expr, $attempt:expr) => {{
        let (timeout, mut deadline) = ($timeout, None);
        loop {
            let result: $crate::mirror::Result<_> = Box::pin(async { $attempt }).await;
            match result {
                Ok(value) => break Ok(value),
                Err(error) => {
                    if let Err(error) = error.back_off(&mut deadline, timeout).await {
                        break Err(error);
                    }
                }
            }
        }
    }};
}
