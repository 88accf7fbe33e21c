//! What a node records about itself: counters and log lines. `monitoring` serves the counters.

#[cfg(simulated)]
pub(crate) mod audit;
pub(crate) mod counts;
pub(crate) mod events;
mod notices;
mod topic_bytes;

use std::collections::BTreeMap;
use std::sync::OnceLock;

use highwater_core::wire::Str;

type ApplyLogLevels = Box<dyn Fn(&BTreeMap<Str, Str>) + Send + Sync>;

/// Applies the levels that are set at run time, by logger. The program sets it, because it owns the process's log subscriber.
pub static APPLY_LOG_LEVELS: OnceLock<ApplyLogLevels> = OnceLock::new();
