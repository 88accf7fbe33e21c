//! What the core reports for logs and metrics.

mod group_states;
mod notice;

pub use group_states::{GroupState, Phase};
pub(crate) use notice::MAX_PENDING;
pub use notice::Notice;

use alloc::string::String;
use alloc::vec::Vec;

use crate::error::{Fault, Lack};
use crate::ids::{BrokerId, Epoch, LogId, Offset, ProposalId};
use crate::remote::RemoteError;
use crate::wire::{Str, Uuid};

/// Something that happened, for logs and metrics.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(
    missing_docs,
    reason = "each variant says what happened, in the words of its fields"
)]
pub enum Note {
    Registered {
        broker_epoch: i64,
    },
    /// This broker acts as the leader of a partition from now on.
    LeaderStarted {
        topic_id: Uuid,
        folder: String,
        epoch: Epoch,
        end: Offset,
    },
    LogOpened {
        log: LogId,
        folder: String,
        start: Offset,
        end: Offset,
        cut_bytes: u64,
    },
    LogFailed {
        log: LogId,
        folder: String,
        fault: Fault,
    },
    LogRefilled {
        log: LogId,
        folder: String,
    },
    /// A follower drops its partial copy of a compacted log, which ends at `end`, and copies the log from the start.
    CopyRestarted {
        folder: String,
        end: Offset,
    },
    LeaderDamaged {
        folder: String,
        leader: BrokerId,
        offset: Offset,
    },
    DiskHangs {
        logs: usize,
    },
    DiskGoesOn,
    LogSuspended {
        log: LogId,
        folder: String,
        lack: Lack,
    },
    LogResumed {
        log: LogId,
        folder: String,
    },
    CoordinatorLoads {
        folder: String,
    },
    /// After a blackout a leader has waited long to hear how much another has.
    FollowerAwaited {
        folder: String,
        follower: BrokerId,
    },
    /// After a blackout a leader finds that another has more, and makes way.
    LogShorter {
        folder: String,
        end: Offset,
        follower: BrokerId,
        follower_end: Offset,
    },
    /// A part of a log is lost.
    LogRotten {
        folder: String,
        segment: Offset,
        position: u64,
    },
    /// Superseded records were removed from a log: its sealed segments have so many bytes now.
    LogCompacted {
        log: LogId,
        folder: String,
        upto: Offset,
        bytes: u64,
    },
    LogTruncated {
        log: LogId,
        folder: String,
        from: Offset,
        to: Offset,
    },
    BrokerFenced {
        broker: BrokerId,
    },
    /// A broker came back with another data folder, and nobody is known to have all that it held.
    DataLost {
        broker: BrokerId,
    },
    RegistrationRefused {
        code: i16,
    },
    TopicCreated {
        name: Str,
        partitions: u32,
    },
    /// The controller gives a topic of format 0 the configs that keep its records.
    TopicMigrated {
        name: Str,
        added_configs: Vec<(Str, Str)>,
    },
    /// A topic of format 0 has a config that its release ignored, and that deletes records from now on.
    RetentionEnforced {
        name: Str,
        key: Str,
        value: Str,
    },
    /// The ISR of a partition that this broker leads has changed.
    IsrChanged {
        folder: String,
        from: Vec<BrokerId>,
        to: Vec<BrokerId>,
    },
    /// A broker has registered, or the controller has fenced or unfenced it.
    BrokerStateChanged {
        broker: BrokerId,
        is_fenced: bool,
    },
    /// A group starts a rebalance, completes one, or loses its last member.
    GroupStateChanged {
        group: Str,
        state: Phase,
        generation: i32,
        members: usize,
    },
    /// A consumer group (KIP-848) has a new state or a new epoch.
    ConsumerGroupStateChanged {
        group: Str,
        state: GroupState,
        epoch: i32,
        members: usize,
    },
    /// A Streams group (KIP-1071) has a new state or a new epoch.
    StreamsGroupStateChanged {
        group: Str,
        state: GroupState,
        epoch: i32,
        members: usize,
    },
    /// A config of a topic, a group or client metrics is stored, and has no effect.
    ConfigIgnored {
        resource: Str,
        key: Str,
        value: Str,
        consequence: &'static str,
    },
    /// A request of this API was denied, as a whole or in part. It is the request's first denial.
    AccessDenied {
        api: i16,
        denial: crate::security::Denial,
    },
    TopicRemoved {
        name: Str,
    },
    Reassigned {
        folder: String,
        replicas: Vec<BrokerId>,
        is_done: bool,
    },
    ReplicaRemoved {
        folder: String,
    },
    /// The metadata lists an upload of this leader.
    SegmentUploaded {
        folder: String,
        base: Offset,
        end: Offset,
        bytes: u32,
    },
    /// A replica drops its log, which ends at `from`, and continues at the end of the remote log.
    RestartedAtRemoteEnd {
        folder: String,
        from: Offset,
        to: Offset,
    },
    /// A consumer is sent record bytes from the object store.
    RemoteFetched {
        log: LogId,
        bytes: u64,
    },
    /// An operation on the object store has failed. `folder` is empty if it concerns no partition.
    RemoteFailed {
        operation: &'static str,
        folder: String,
        error: RemoteError,
    },
    /// Retention or DeleteRecords has removed offsets that a share group had not finished.
    ShareRecordsDeleted {
        group: Str,
        folder: String,
        records: i64,
    },
    /// A share group's dead letters cannot be written. Their records are kept, and the write is tried again.
    DeadLettersFailed {
        group: Str,
        folder: String,
        reason: String,
    },
    CommandRefused {
        proposal: ProposalId,
    },
}
