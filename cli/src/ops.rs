//! Operations on a cluster, with typed results. The commands and the console only render them.
//!
//! Nothing here writes to standard output. A warning goes through [`crate::out::warn`], which the console collects.

pub(crate) mod acls;
pub(crate) mod brokers;
pub(crate) mod configs;
pub(crate) mod discard;
pub(crate) mod durability;
pub(crate) mod figure;
pub(crate) mod groups;
pub(crate) mod health;
pub(crate) mod lag;
pub(crate) mod log_dirs;
pub(crate) mod moves;
pub(crate) mod queues;
pub(crate) mod quorum;
pub(crate) mod redrive;
pub(crate) mod reset;
pub(crate) mod share;
pub(crate) mod stalls;
pub(crate) mod topics;
pub(crate) mod upgrade;
