//! What `highwater test` and `highwater-sim` share: the schedule of aimed faults, the delivery checker and the timeline.
//!
//! An *aimed* fault strikes at one of the application's own steps, such as just after a Produce request. This crate has no I/O and
//! no clock. Each of the two drivers passes it the application's bytes, and carries out what it returns:
//!
//! ```text
//! application <-> driver <-> brokers
//!                  |  ^
//!            bytes v  | bytes to forward or hold, operations on processes
//!               Application <- Aim <- Schedule
//! ```
//!
//! This crate is internal to Highwater. Any release may change it. To test an application, use one of the drivers.

mod application;
pub mod delivery;
mod episode;
mod lint;
mod schedule;
mod story;
pub mod timeline;
mod traffic;
mod usage;

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{RngCore, SeedableRng};

pub use application::{Application, Counts, Forward, Passage, Target, Ticket};
pub use episode::{Episode, Operation, Timing};
pub use lint::Warning;
pub use schedule::{Action, Aim, Point, PointKind, Schedule, Side};
pub use story::{Event, Note, Sent};
pub use traffic::{Conversation, Direction, Leave, Member, Partition, Protocol, Topics};
pub use usage::TopicUsage;

/// Longer IDs are truncated for display.
const MAX_ID_BYTES: usize = 100;

/// Returns a record's ID as reports and timelines show it: in quotes, and with only printable ASCII characters.
pub fn quoted(id: &[u8]) -> String {
    format!("\"{}\"", id[..id.len().min(MAX_ID_BYTES)].escape_ascii())
}

/// Escapes control characters, so that a user's text cannot control a terminal or span several lines.
pub fn printable(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if character.is_control() {
            escaped.extend(character.escape_debug());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Mixes the bits of a number.
fn mix(value: u64) -> u64 {
    SplitMix64::seed_from_u64(value).next_u64()
}
