//! What a node records about itself: counters and log lines. `monitoring` serves the counters.

#[cfg(simulated)]
pub(crate) mod audit;
pub(crate) mod counts;
pub(crate) mod events;
mod notices;
mod topic_bytes;
