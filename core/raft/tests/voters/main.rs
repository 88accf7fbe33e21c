//! Quorums of several voters, on a fake network and fake disks.

mod cluster;
mod disks;
mod hostile;
mod large;
mod quorum;
mod reverts;
mod schedules;
mod snapshots;

/// The slowest tests run only some of their seeds here, and all of them in `optimised.rs`.
const SEED_DIVISOR: u64 = 5;
