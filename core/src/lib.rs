//! The protocol of Highwater, as plain synchronous state machines over plain data.
//!
//! [`Node::handle`] takes an [`Input`] and pushes [`Output`]s: it performs no I/O, reads no clock, draws no
//! randomness. Real nodes, the simulator and the models drive the same `Node`.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod api;
pub mod balance;
mod broker;
mod calls;
mod checkpoint;
mod config;
mod controller;
pub mod coordinator;
mod error;
pub mod health;
mod ids;
mod input;
pub mod invariant;
mod lazy_map;
pub mod log;
mod membership;
pub mod metadata;
pub mod mutant;
mod node;
mod notice;
pub mod observe;
mod options;
mod output;
mod pattern;
mod quorum;
mod reader;
pub mod records;
pub mod recovery;
pub mod remote;
pub mod replica;
pub mod security;
pub mod share;
mod time;
mod turn;
mod waiting;

pub use highwater_wire as wire;

pub use calls::{Answer, Fetched, FetchedPartition};
pub use config::{Advertised, Config, FlushPolicy, Setting, ValueType};
pub use error::ErrorCode;
pub use ids::{
    BrokerId, CallId, ConnId, Epoch, Gen, LogId, MetaIndex, Offset, Peer, ProposalId, ReadId,
    ReqId, SegmentId, TXN_INDEX,
};
pub use input::{Boot, Fault, Input, Lack, LogEvent, Lost, MetaEvent, Outcome, QuorumRole};
pub use node::Node;
pub use notice::Notice;
pub use options::Options;
pub use output::{Append, Cut, Note, Outbox, Output, SegmentOp};
pub use quorum::{QuorumMember, VoterChange, VoterChangeError};
pub use time::{Now, Time, TimerId, Timers, Wall};
