//! A voter or observer of the metadata quorum: consensus on the order of commands, as a plain object.
//!
//! Consensus is openraft's, which is async inside. [`RaftPeer`] is not: it is told of frames, stored bytes, proposals
//! and the time, runs openraft until that has nothing to do, and says what it wants stored, sent and told to the
//! core. It performs no I/O and reads no clock, so equal inputs make equal outputs, in the simulator and in models.
//!
//! This crate is internal to Highwater. Any release may change it.

mod audit;
mod backoff;
mod codec;
mod config;
mod echo;
mod frame;
mod hearing;
mod history;
mod join;
mod journal;
mod machine;
mod membership;
mod network;
mod output;
mod peer;
mod promise;
mod reconfigure;
mod recover;
mod repeats;
mod routes;
mod runtime;
mod serve;
mod storage;
mod succession;
mod types;

pub use audit::{Audit, Commitment};
pub use codec::Malformed;
pub use config::{Identity, RaftConfig, Start};
pub use frame::is_from_member;
pub use join::JoinRefusal;
pub use journal::Saved;
pub use output::{Effect, Event, Newcomer, StoreFailed, Ticket};
pub use peer::RaftPeer;
