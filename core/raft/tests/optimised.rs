//! The quorum's slowest tests, with all their seeds. `cargo test-optimised` runs them.

#[path = "voters/cluster/mod.rs"]
#[allow(
    dead_code,
    unused_imports,
    reason = "the other tests in `voters` use the rest"
)]
mod cluster;
#[path = "voters/quorum.rs"]
mod quorum;
#[path = "voters/schedules.rs"]
mod schedules;

const SEED_DIVISOR: u64 = 1;
