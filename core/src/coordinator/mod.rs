//! Coordinators: replicated state machines over partitions. A request is decided on, its records are appended to
//! the coordinator's partition, the state is changed at once, and only the reply waits for the high watermark.
//! A reply that reads waits for the end of the log that it saw. Whoever stops leading the partition drops the
//! state; whoever begins to lead it reads the log back.

mod assignor;
mod classic;
mod consumer;
mod expiry;
mod groups;
mod join;
mod member;
mod modern;
mod offsets;
mod pending;
mod records;
mod runtime;
mod share;
mod streams;
mod subscriptions;
mod transactions;

#[doc(hidden)]
pub use assignor::assign_uniformly;
pub use classic::Classic;
pub(crate) use classic::{join_refused, sync_refused};
pub use consumer::{
    Assignment, ClassicClient, ConsumerGroup, MemberState, Partitions, Subscription,
};
pub(crate) use consumer::{Context, Heartbeat, heartbeat_refused};
pub use groups::Groups;
pub(crate) use join::{GroupLimits, Join};
pub use member::Member;
pub(crate) use modern::Members;
pub(crate) use modern::must_rejoin;
pub use offsets::Committed;
pub(crate) use offsets::Committer;
pub use pending::Pending;
pub use runtime::Coordinator;
pub(crate) use runtime::{Coordinators, Machine, reply_committed};
pub(crate) use share::share_heartbeat_refused;
pub use share::{ShareGroup, ShareMember, StoredPartition};
pub use streams::StreamsGroup;
pub(crate) use streams::{StreamsHeartbeat, Topology, streams_heartbeat_refused};
pub(crate) use transactions::{BUMPED, NO_ID, Speaker, TopicPartition};
pub use transactions::{Phase as TransactionPhase, Transaction, Transactions};

pub use crate::config::{Assignor, ConsumerGroupSettings, MigrationPolicy, StreamsGroupSettings};
pub use crate::names::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, partition_of};
pub use crate::notice::{GroupState, Phase};

use alloc::vec::Vec;
use core::time::Duration;

use crate::ids::{LogId, Offset, ReqId};
use crate::notice::Notice;
use crate::protocol::{Asked, Response};
use crate::records::HEADER_LEN;
use crate::records::build::{NewRecord, Producer};
use crate::time::{TimerId, Wall};
use crate::wire::Str;

/// What a decision wants done, besides the change of state that it made.
#[derive(Debug)]
pub(crate) struct Effects {
    /// The partition of the coordinator that decides.
    pub(crate) log: LogId,
    /// What the records are stamped with.
    pub(crate) wall: Wall,
    /// The time by which state expires.
    expiry_time: Wall,
    /// Offset of the first of the records.
    pub(crate) end: Offset,
    /// Bytes of a batch at most (`max.message.bytes` of the coordinator's topic).
    max_bytes: usize,
    /// To be appended, in as few batches as they fit in. Each fits one by itself.
    pub(crate) records: Vec<NewRecord>,
    /// The producer in whose transaction they are written, if they are.
    pub(crate) by: Producer,
    /// Names of what is to be carried out once everything appended so far, `records` included, is committed.
    pub(crate) awaited: Vec<Str>,
    /// Replies that need not wait.
    pub(crate) now: Vec<(ReqId, Response)>,
    /// Replies that wait until everything appended so far, `records` included, is committed.
    pub(crate) committed: Vec<(ReqId, Response)>,
    /// Requests of members that wait for their group, each with its response if the coordinator stops.
    waiting: Vec<(ReqId, Response)>,
    /// Events to log.
    notes: Vec<Notice>,
    /// Timers to arm for so long, or to forget, in this order.
    timers: Vec<(TimerId, Option<Duration>)>,
}

impl Effects {
    fn new(log: LogId, wall: Wall, end: Offset, max_bytes: usize) -> Self {
        Self {
            log,
            wall,
            expiry_time: wall,
            end,
            max_bytes,
            records: Vec::new(),
            by: Producer::NONE,
            awaited: Vec::new(),
            now: Vec::new(),
            committed: Vec::new(),
            waiting: Vec::new(),
            notes: Vec::new(),
            timers: Vec::new(),
        }
    }

    /// Arms a timer, or moves it.
    pub(crate) fn arm(&mut self, timer: TimerId, span: Duration) {
        self.timers.push((timer, Some(span)));
    }

    /// Forgets a timer, if it is armed.
    pub(crate) fn disarm(&mut self, timer: TimerId) {
        self.timers.push((timer, None));
    }

    /// True if these records can be appended together, as one batch. What cannot is to be refused, as in Kafka, before
    /// the state is changed: a batch that is too large could be neither replicated nor read back.
    pub(crate) fn fits(&self, records: &[NewRecord]) -> bool {
        records.is_empty()
            || HEADER_LEN + records.iter().map(NewRecord::size).sum::<usize>() <= self.max_bytes
    }
}

/// A join or a sync that its group will answer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Awaiting {
    pub(crate) id: ReqId,
    pub(crate) version: i16,
}

impl Asked {
    pub(crate) fn awaiting(&self) -> Awaiting {
        let (id, version) = (self.id, self.version);
        Awaiting { id, version }
    }
}
