//! Tests of the storage engine, with a `rig` in place of the core.

mod compaction;
mod directories;
#[cfg(simulated)]
mod exhaustion;
mod fetch;
#[cfg(simulated)]
mod journal;
mod logs;
#[cfg(simulated)]
mod many_logs;
#[cfg(simulated)]
mod offload;
mod offset_index;
#[cfg(simulated)]
mod overlap;
#[cfg(simulated)]
mod pipeline;
#[cfg(simulated)]
mod power_loss;
#[cfg(simulated)]
mod racing_checkpoints;
pub(crate) mod rig;
#[cfg(simulated)]
mod write_behind;

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::{Append, Fault, Offset, SegmentId};
use tokio::sync::mpsc;

use super::*;
use crate::io::clock;
use crate::testing::*;
