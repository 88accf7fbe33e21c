//! The public surface of release 0.3.0, as an adapter over [`crate::live`]. Nothing else builds on it, and no feature edits it.
//!
//! A type that can change has a frozen copy here. It converts to the live type with `From`, and back with `TryFrom`, which fails for
//! what is newer than 0.3.0. A node that is made by [`Node::new`](crate::Node::new) yields nothing newer, because it supports only that
//! release's feature levels and APIs. A type that has not changed is re-exported.
#![allow(
    unreachable_patterns,
    reason = "a wildcard waits for variants that later releases add"
)]
#![allow(
    clippy::useless_conversion,
    reason = "a message is converted in case that it changes"
)]

pub mod api;
mod messages;
pub mod metadata;
mod methods;
mod node;
pub mod observe;
mod table;

pub use messages::Answer;
pub use node::{Input, MetaEvent, Options, Outbox, Output};

/// The error of a conversion: release 0.3.0 has no such variant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooNew;

/// Matches `$value`. The listed variants of `$from` become those of `$to` with the same names and fields, and further arms follow.
macro_rules! convert_variants {
    ($value:expr, $from:ident => $to:ident [$($variant:ident $fields:tt),+ $(,)?] $($arms:tt)*) => {
        match $value {
            $($from::$variant $fields => $to::$variant $fields,)+
            $($arms)*
        }
    };
}

use convert_variants;
