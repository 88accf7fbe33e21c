//! Streams groups of KIP-1071, in which the coordinator assigns the tasks of a Kafka Streams application.
//!
//! The first member brings the [`topology`]. The coordinator derives from it, and from the topics that exist, which tasks there are
//! and which internal topics are missing ([`layout`]). From there on the protocol is that of consumer groups: a change raises the
//! group epoch, the next heartbeat computes a [`target`] assignment, and each member moves towards its target ([`reconcile`]).
//!
//! What must survive a failover is in records, and changes only through [`edit::Edit`].

mod describe;
mod edit;
mod endpoints;
mod group;
mod heartbeat;
mod layout;
mod lifecycle;
mod reconcile;
mod records;
mod response;
mod settings;
mod sticky;
mod target;
#[cfg(test)]
mod tests;
mod topology;

pub use group::StreamsGroup;
pub(crate) use heartbeat::StreamsHeartbeat;
pub(crate) use response::streams_heartbeat_refused;
pub(crate) use topology::Topology;
