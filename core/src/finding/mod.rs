//! What is wrong with a cluster: the terms that brokers, their stored reports, the metrics and the health check share.
//!
//! The names of the kinds and the causes are stored, sent and used as labels, so they never change.

/// Defines an enum whose variants have stable names, and a description each.
macro_rules! named {
    ($(#[$meta:meta])* $type:ident { $($variant:ident = $name:literal: $description:literal,)* }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum $type {
            $(#[doc = $description] $variant,)*
        }

        impl $type {
            /// All variants, in order.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the stable name.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// Returns the description for an operator.
            pub fn description(self) -> &'static str {
                match self {
                    $(Self::$variant => $description,)*
                }
            }

            /// Returns the variant with this name. A later release may have names that this one lacks.
            pub fn parse(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|one| one.name() == name)
            }
        }
    };
}

mod cause;
mod kind;

use core::ops::Range;

pub use cause::Cause;
pub use kind::Kind;

use crate::ids::Offset;
use crate::wire::Str;

/// One thing that is wrong.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Finding {
    /// What is wrong.
    pub kind: Kind,
    /// What it concerns, in the form that its kind describes.
    pub subject: Str,
    /// What shows it, if its kind has several causes.
    pub cause: Option<Cause>,
    /// The offsets of the records at stake, if they are known.
    pub offsets: Option<Range<Offset>>,
}

impl Finding {
    /// Returns a finding without a cause or offsets.
    pub fn new(kind: Kind, subject: impl Into<Str>) -> Self {
        Self {
            kind,
            subject: subject.into(),
            cause: None,
            offsets: None,
        }
    }

    /// Sets the cause.
    #[must_use]
    pub fn because(self, cause: Cause) -> Self {
        let cause = Some(cause);
        Self { cause, ..self }
    }

    /// Sets the offsets at stake. An empty range means that they are unknown.
    #[must_use]
    pub fn at(self, offsets: Range<Offset>) -> Self {
        let offsets = Some(offsets).filter(|it| it.start >= 0 && !it.is_empty());
        Self { offsets, ..self }
    }
}

/// Returns how many offsets were deleted that a group had not read.
///
/// One alone does not count. It is a transaction marker whenever a client commits the offset after its last record, as most do.
pub fn deleted_unread(committed: Offset, log_start: Offset) -> i64 {
    match log_start.saturating_sub(committed) {
        count if count > 1 && committed >= 0 => count,
        _ => 0,
    }
}
