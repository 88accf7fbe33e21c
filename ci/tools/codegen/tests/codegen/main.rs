//! The generator and its output. `budget.rs` is a separate program, because it counts the process's allocations.

mod crossing;
mod in_step;
#[path = "../../../../../core/wire/tests/wire/listing/mod.rs"]
mod listing;
mod released;
mod round_trip;
