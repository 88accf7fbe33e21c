//! Consumer groups of KIP-848, in which the coordinator assigns partitions.
//!
//! A change of members, subscriptions or topics raises the group epoch. The next heartbeat computes a target assignment for that
//! epoch ([`target`]). Each member then moves towards its own target, one heartbeat at a time ([`reconcile`]).
//!
//! Unlike a classic group, all of this state is in records, and changes only through [`edit::Edit`].

mod batching;
mod classic_members;
mod edit;
mod group;
mod heartbeat;
mod lifecycle;
mod migration;
mod racks;
mod reconcile;
mod records;
mod regex;
mod settings;
mod target;
#[cfg(test)]
mod tests;

pub use group::{Assignment, ClassicClient, ConsumerGroup, MemberState, Partitions, Subscription};
pub(crate) use heartbeat::{Heartbeat, heartbeat_refused};
pub(crate) use settings::Context;
