//! The protocol of Highwater, as plain synchronous state machines over plain data.
//!
//! [`Node::handle`] takes an [`Input`] and pushes [`Output`]s: it performs no I/O, reads no clock, draws no
//! randomness. A node that is driven this way stays at the feature level and the API versions of release 0.3.0.
//!
//! Highwater's own broker, simulator and models drive the same `Node` through the hidden module `live`. Hidden items are unstable.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod balance;
mod broker;
mod checkpoint;
mod command;
mod config;
mod controller;
pub mod coordinator;
mod effect;
mod error;
mod event;
#[doc(hidden)]
pub mod finding;
mod handlers;
pub mod health;
mod ids;
mod image;
pub mod invariant;
mod lazy_map;
#[doc(hidden)]
pub mod live;
pub mod log;
mod membership;
#[doc(hidden)]
pub mod mirror;
mod monitoring;
pub mod mutant;
mod names;
mod node;
mod note;
mod older_releases;
mod options;
mod pattern;
#[doc(hidden)]
pub mod probe;
mod protocol;
mod quorum;
mod read_plan;
pub mod records;
pub mod recovery;
mod released;
pub mod remote;
pub mod replica;
mod scan;
pub mod security;
pub mod share;
mod time;
mod turn;

pub use highwater_wire as wire;

pub use config::{Advertised, Boot, Config, FlushPolicy, Setting, ValueType};
pub use effect::{Append, Cut, SegmentOp};
pub use error::{ErrorCode, Fault, Lack};
pub use event::{LogEvent, Lost, Outcome};
pub use ids::{
    BrokerId, CallId, ConnId, Epoch, Gen, LogId, MetaIndex, Offset, Peer, ProposalId, ReadId,
    ReqId, SegmentId, TXN_INDEX,
};
pub use node::Node;
pub use note::{Note, Notice};
pub use protocol::{Fetched, FetchedPartition};
pub use quorum::{QuorumMember, QuorumRole, VoterChange, VoterChangeError};
pub use released::{Answer, Input, MetaEvent, Options, Outbox, Output, api, metadata, observe};
pub use time::{Now, Time, TimerId, Timers, Wall};
