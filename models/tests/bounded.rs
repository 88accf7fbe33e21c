//! Exhausts two bounds that take seconds without optimisation. `optimised.rs` has a bound of every model.

mod command;

use command::exhaust;

#[test]
fn one_log() {
    exhaust("one-log-small", "AckBeforeAppend");
}

#[test]
fn offsets() {
    exhaust("offsets-small", "CommitBeforeHighWatermark");
}
