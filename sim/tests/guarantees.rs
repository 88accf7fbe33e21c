//! A few seeds of each delivery guarantee, and a mutant that they must catch. `optimised/seeds.rs` runs more.
//!
//! These tests have no `cfg`: if the command was built without the simulator they fail, and say why.

mod command;

use command::{check_caught, check_passes};

/// The minimum number of seeds, and of each kind of fault.
const TIMES: u64 = 3;

/// A group that commits after processing processes every acknowledged record.
#[test]
fn at_least_once_under_crashes_and_partitions() {
    check_passes("at-least-once", "commits", TIMES);
    check_caught("at-least-once", "CommittedOffsetTooHigh", "at-least-once");
}

/// A group that commits before processing processes no record twice.
#[test]
fn at_most_once_under_crashes_and_partitions() {
    check_passes("at-most-once", "commits", TIMES);
    // The checker reports the lost commit before the repeated records. A seed with only the latter is too rare for this tier.
    check_caught("at-most-once", "LoadOneChunk", "commit-regression");
}

/// A read_committed consumer gets every record of a committed transaction once, and none of an aborted one.
#[test]
fn exactly_once_under_crashes_and_partitions() {
    check_passes("exactly-once", "transactions", TIMES);
    check_caught("exactly-once", "IndexNotRead", "spec-read");
}
