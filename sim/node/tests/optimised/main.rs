//! The tests of whole nodes that are too slow without optimisation. `cargo test-optimised` runs them.
#![cfg(madsim)]

mod operations;
#[path = "../nodes/world.rs"]
#[allow(dead_code, reason = "the tests in `nodes` use the rest")]
mod world;
