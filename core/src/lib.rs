//! The protocol of Highwater, as plain synchronous state machines over plain data.
//!
//! [`Node::handle`] takes an [`Input`] and pushes [`Output`]s: it performs no I/O, reads no clock, draws no
//! randomness. Real nodes, the simulator and the models drive the same `Node`.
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
mod error;
mod handlers;
pub mod health;
mod ids;
mod image;
mod input;
pub mod invariant;
mod lazy_map;
pub mod log;
mod membership;
mod monitoring;
pub mod mutant;
mod names;
mod node;
mod note;
mod options;
mod output;
mod pattern;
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
pub use error::{ErrorCode, Fault, Lack};
pub use ids::{
    BrokerId, CallId, ConnId, Epoch, Gen, LogId, MetaIndex, Offset, Peer, ProposalId, ReadId,
    ReqId, SegmentId, TXN_INDEX,
};
pub use input::{Input, LogEvent, Lost, MetaEvent, Outcome};
pub use node::Node;
pub use note::{Note, Notice};
pub use options::Options;
pub use output::{Append, Cut, Outbox, Output, SegmentOp};
pub use protocol::{Answer, Fetched, FetchedPartition};
pub use quorum::{QuorumMember, QuorumRole, VoterChange, VoterChangeError};
pub use released::{api, metadata, observe};
pub use time::{Now, Time, TimerId, Timers, Wall};
