//! Highwater's protocol logic, as one synchronous state machine over plain data.
//!
//! A driver creates a [`Node`] with [`Node::start`], and passes each [`Event`] to [`Node::step`]. It then carries out the
//! [`Effect`]s, and reports their completions as further events. The core does no I/O, reads no clock and draws no random
//! numbers, so the broker, the simulator and the model checker all run the same code.
//!
//! ```text
//! request, completion, due timer ── Event ──> Node::step ── Effect ──> response, append, call, proposal
//! ```
//!
//! The only voter of a new cluster proposes the cluster's first command once it is the active controller:
//!
//! ```
//! use highwater_core::{Boot, BrokerId, Config, Effect, Event, MetaEvent, Node, Now, QuorumRole, Time, Wall};
//!
//! let config = Config::new(BrokerId(1), "localhost", 9092);
//! let boot = Boot { incarnation: [1; 16], new_cluster_id: [2; 16], directory: [3; 16], stopped_epoch: None };
//! let mut node = Node::start(config, boot, Vec::new(), None);
//!
//! let now = Now { mono: Time::from_micros(0), wall: Wall(0) };
//! let mut effects = Vec::new();
//! for event in [MetaEvent::Restored(Default::default()), MetaEvent::Role(QuorumRole::Active { term: 1 })] {
//!     node.step(now, Event::Meta(event), &mut effects);
//! }
//! assert!(effects.iter().any(|effect| matches!(effect, Effect::Propose(..))));
//! ```
//!
//! This crate is internal to Highwater. Any release may change it.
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
pub mod finding;
mod handlers;
pub mod health;
mod ids;
mod image;
pub mod invariant;
mod lazy_map;
mod limit_cap;
pub mod log;
mod membership;
pub mod mirror;
mod monitoring;
pub mod mutant;
mod names;
mod node;
mod notice;
mod older_releases;
#[doc(hidden)]
pub mod pattern;
pub mod probe;
mod protocol;
mod quorum;
mod read_plan;
pub mod records;
pub mod recovery;
pub mod remote;
pub mod replica;
mod scan;
pub mod security;
pub mod share;
mod time;
mod turn;

pub use highwater_wire as wire;

pub use config::{Advertised, Boot, Config, FlushPolicy, Setting, ValueType};
pub use effect::{Append, Cut, Effect, Outbox, SegmentOp};
pub use error::{ErrorCode, Fault, Lack};
pub use event::{
    CorruptRange, Event, LogEvent, Lost, MetaEvent, Outcome, QuarantinedCopy, QuarantinedLog, Sign,
    StoredRecord,
};
pub use ids::{
    BrokerId, CallId, ConnId, Epoch, Gen, LogId, MetaIndex, Offset, Peer, ProposalId, ReadId,
    ReqId, SegmentId, TXN_INDEX,
};
pub use node::Node;
pub use notice::Notice;
pub use protocol::{Answer, Fetched, FetchedPartition};
pub use quorum::{QuorumMember, QuorumRole, VoterChange, VoterChangeError};
pub use time::{Now, Time, TimerId, Timers, Wall};

/// Kafka's APIs as a driver sees them: requests, responses, and which are served.
pub mod api {
    pub use crate::handlers::api_versions;
    pub use crate::protocol::{
        APIS, Api, Body, Client, Control, FetchReply, Origin, Produce, ProducePartition,
        ProduceTopic, RecordsResponse, Reply, Request, Response, decode, decode_from, served,
    };
}

/// The cluster's metadata: commands, and the image that they build.
pub mod metadata {
    pub use crate::command::{
        Command, FEATURES, Feature, INDEX_FILES_METADATA_VERSION, KAFKA, LATEST_METADATA_VERSION,
        METADATA_VERSION, MIN_METADATA_VERSION, OLDEST_PEER_METADATA_VERSION, Record,
        SAFE_DEFAULTS_METADATA_VERSION, TAGGED_FIELDS_METADATA_VERSION, TRANSACTION_VERSION,
    };
    pub use crate::image::{
        BROKER_LOGGER, DEFAULT_REPLICAS, Delta, Endpoint, Image, PartitionImage, Reassignment,
        Registration, RemoteLog, ResourceType, STORE_ID, Topic, addresses, broker_synonym,
        dynamic_configs, is_valid_topic_config, normalize_topic_config,
    };
    pub use crate::remote::segment::{RemoteSegment, UploadId};
}

/// What a node shows to its operators.
pub mod observe {
    pub use crate::monitoring::{
        ClusterSeen, Condition, LogSeen, OffsetSeen, PartitionSeen, ShareSeen, Status, TieredSizes,
        ask_leader, cluster,
    };
    pub use crate::node::{share_offsets, uncommitted, unread_remote};
}
