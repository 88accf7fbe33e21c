//! Replicas of partitions: each a log, and the part that this broker plays in it. What becomes of them changes here only; who
//! waits for a replica is told what has changed ([`crate::turn::Change`]).

mod admissions;
mod alter_partition;
mod append;
mod asks;
mod checkpoints;
mod client_append;
mod compaction;
mod deprecated;
mod doubt;
mod fetcher;
mod follower;
mod followers;
mod hosting;
mod in_sync;
mod leader;
mod lifecycle;
mod logs;
mod markers;
mod mixed_copy;
mod moves;
mod partition;
mod replicas;
mod retention;
mod scrub;
mod settings;
mod step_down;
mod strangers;
mod suspend;
mod throttle;
mod txn_index;
mod unproven;

pub(crate) use admissions::Admission;
pub use admissions::Admissions;
pub(crate) use asks::NEXT;
pub(crate) use client_append::{Accepted, Acks, Rejected};
pub use follower::{Follower, diverging, parting};
pub(crate) use followers::{is_tail_unverifiable, parts};
pub use in_sync::{InSync, Wish};
pub use leader::{Leader, Progress};
pub use lifecycle::{Phase, Role, State};
pub use partition::{Partition, folder};
pub use replicas::Replicas;
pub use settings::{Demands, LOG_APPEND_TIME, Settings};
pub use strangers::Strangers;
pub(crate) use unproven::has_more;
