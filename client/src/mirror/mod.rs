//! Copies topics between clusters at equal offsets. Only the `highwater` command and the simulator use it.
//!
//! `docs/internals/mirroring.md` explains the design. All state is in the two clusters, so a copier may be killed or run twice.
#![allow(
    missing_docs,
    reason = "hidden, and not a part of the library's interface"
)]

mod back;
mod cluster;
mod compare;
mod configs;
mod copier;
mod cut;
mod destination;
mod durability;
mod error;
mod fetch;
mod follow_groups;
mod groups;
mod listing;
mod markers;
mod move_group;
mod pace;
mod progress;
mod promote;
mod published;
mod quiet;
mod records;
mod shares;
mod source;
mod status;
mod survey;

use std::sync::Arc;
use std::time::Duration;

pub use back::WayBack;
pub use cluster::{Cluster, Edge, Offsets, Place};
pub use compare::Comparison;
#[cfg(feature = "backup")]
pub(crate) use configs::reconcile_compaction_lags;
pub use configs::{Configs, TopicConfigs};
pub use copier::run;
pub use cut::{Cut, PendingCut};
pub use destination::Append;
pub use durability::{Capacity, Durability, Overrides};
pub use error::{Error, Kind, Result};
pub use groups::{GroupOffsets, Groups};
#[cfg(feature = "backup")]
pub(crate) use markers::abort;
pub use move_group::{Direction, GroupsAhead};
pub use pace::Pace;
pub use progress::{Cause, Problem};
pub use promote::Promotion;
pub use published::Published;
pub use shares::{Shares, share_warnings};
pub use source::{Chunk, Position, headers};
pub use status::{Lag, PartitionStatus, TopicStatus};
pub use survey::{State, Survey};

use crate::Config;

/// Selects topics or groups by their names in the source.
pub type Filter = Arc<dyn Fn(&str) -> bool + Send + Sync>;

/// Receives progress and problems, as sentences for the operator.
pub type Report = Arc<dyn Fn(&str) + Send + Sync>;

/// What to copy, from where and to where.
#[derive(Clone)]
pub struct Options {
    pub source: Config,
    pub destination: Config,
    pub topics: Filter,
    /// `None` copies no group offsets.
    pub groups: Option<Filter>,
    /// Precedes the names of topics and groups in the destination.
    pub prefix: String,
    /// For new mirrors.
    pub durability: Overrides,
    /// The time between cuts, and between searches for new topics.
    pub interval: Duration,
    /// The limit on the bytes of one round of fetches. Each leader may exceed it by one batch.
    pub fetch_bytes: i32,
    pub pace: Pace,
    pub report: Report,
}

/// Connections to both clusters.
pub struct Mirror {
    pub source: Cluster,
    pub destination: Cluster,
    options: Options,
    progress: progress::Shared,
}

impl Mirror {
    pub fn new(options: &Options) -> Result<Self> {
        let mut source = Cluster::new(&options.source, "the source", "")?;
        let mut destination =
            Cluster::new(&options.destination, "the destination", &options.prefix)?;
        for cluster in [&mut source, &mut destination] {
            cluster.window = pace::Window::new(options.fetch_bytes);
            cluster.report = options.report.clone();
        }
        source.pace = options.pace.clone();
        Ok(Self {
            source,
            destination,
            options: options.clone(),
            progress: progress::Shared::default(),
        })
    }

    /// Returns connections for another loop of the same copier.
    fn sibling(&self) -> Result<Self> {
        Ok(Self {
            progress: self.progress.clone(),
            ..Self::new(&self.options)?
        })
    }

    fn report(&self, text: impl ToString) {
        (self.options.report)(&text.to_string());
    }
}
