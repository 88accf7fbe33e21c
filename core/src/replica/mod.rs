//! This broker's replicas of partitions.
//!
//! [`ReplicaTable`] has the replicas, each a [`Partition`]. Every other part owns its broker-wide state, and borrows the table:
//!
//! | Part | Job | Also uses |
//! | --- | --- | --- |
//! | `history` | Decides every quarantine, and reports every rollback. The other parts ask it before they discard records. | `maintenance` |
//! | `append` | Validates and appends batches | |
//! | `maintenance` | Checkpoints, retention, compaction and the scrubber | |
//! | `leading` | The ISR, the high watermark, followers' fetch sessions and the leader's lease | `maintenance` |
//! | `following` | Fetches from leaders, and truncation | `append`, `maintenance` |
//! | `tiering` | Uploads, sweeps and checks of the object store | `maintenance` |
//! | `disk_health` | Offline, suspended and quarantined logs | `following` |
//! | `hosting` | [`Replicas`], which owns all of these, and handles the events that concern several | All |
//!
//! A part reports changes to the rest of the broker as a [`Change`](crate::turn::Change).

mod append;
mod disk_health;
mod following;
mod history;
mod hosting;
mod leading;
mod lifecycle;
mod maintenance;
mod partition;
mod settings;
mod table;
mod throttle;
mod tiering;

pub(crate) use append::{Accepted, Acks, Rejected};
pub use append::{Admissions, Strangers};
pub use following::{Follower, parting};
pub(crate) use history::Removal;
pub use hosting::Replicas;
pub(crate) use leading::{
    INCREMENTAL_FETCH, SessionState, divergence, has_longer_log, is_tail_unverifiable,
};
pub use leading::{InSync, Leader, Progress, Wish, diverging};
pub use lifecycle::{Phase, Role, State};
pub use partition::Partition;
pub use settings::{LOG_APPEND_TIME, Settings};
pub(crate) use table::ReplicaTable;
pub(crate) use throttle::{Account, Throttle};
pub use tiering::{TieredSizes, TieringRules};
pub(crate) use tiering::{Tiering, is_compacted, is_set};

pub use crate::names::folder;
pub use crate::records::demands::Demands;
