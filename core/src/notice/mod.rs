//! What the core reports for logs and metrics.

mod group_states;

pub use group_states::{GroupState, Phase};

use alloc::collections::BTreeMap;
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
pub enum Notice {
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
    /// A follower truncates its partial copy of a compacted log from `end` to `to`, and copies the rest again.
    CopyRestarted {
        folder: String,
        end: Offset,
        to: Offset,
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
    /// These are all the levels that are now set at run time, by logger. The driver applies them.
    LogLevelsChanged(BTreeMap<Str, Str>),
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
    /// A consumer group resumes, and retention or DeleteRecords has removed offsets that it had not read.
    GroupRecordsDeleted {
        group: Str,
        folder: String,
        records: i64,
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
    /// The controller rejected a registration, because a running process has the broker id.
    DuplicateBroker {
        /// The broker id.
        broker: BrokerId,
        /// The first client address of the running process.
        running: Str,
        /// The first client address of the rejected process.
        rejected: Str,
    },
    /// A client needs an internal topic, and too few brokers can hold its replicas.
    InternalTopicWaits {
        /// The topic.
        topic: Str,
        /// The replicas that it must have.
        replication_factor: i16,
        /// The registered brokers that are not cordoned.
        brokers: usize,
    },
    /// The controller does not balance replicas, because only some brokers have a rack.
    MixedRacks,
    /// The controller has elected a leader because of `unclean.leader.election.enable`.
    UncleanElection {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The new leader, and what is lost.
        outcome: Str,
    },
    /// A broker has registered with an old copy of its data directory.
    OutdatedDirectory {
        /// The broker id.
        broker: BrokerId,
    },
    /// This broker's object store is not the cluster's, so it uploads and deletes nothing.
    WrongStore {
        /// The id of the cluster's store. Empty if the store lacks the objects of an earlier release.
        expected: Str,
        /// The id of this broker's store.
        found: Str,
    },
    /// A copy of this cluster, or another cluster, uses this cluster's objects, so none is deleted.
    OtherHistory {
        /// The key of the marker that shows it.
        marker: Str,
    },
    /// The share groups of this broker have reached `group.share.max.state.bytes`, so a group reads no further.
    ShareBudgetReached {
        /// The group.
        group: Str,
    },
    /// A coordinator has deleted the offsets of an empty group, because there are too many.
    GroupEvicted {
        /// The group.
        group: Str,
    },
    /// A leader rejects a new producer, because too many have written recently.
    ProducerLimitReached {
        /// `TOPIC-PARTITION`.
        partition: Str,
    },
    /// A share group's reads of a partition keep returning no batch.
    ShareReadsFail {
        /// The group.
        group: Str,
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// Where the reads start.
        offset: Offset,
    },
    /// This broker has asked the controller for topics that a client's request creates implicitly.
    TopicsRequested {
        /// The topics.
        topics: Vec<Str>,
        /// The client's principal.
        principal: Str,
        /// The client's address, as in [`crate::api::Client::host`].
        host: Str,
        /// The client's `client.id`.
        client_id: Str,
    },
    /// The leader of a tiered partition steps down, because it lacks records that a follower has and that are not uploaded yet.
    GapHandedOver {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The follower that has the records.
        follower: BrokerId,
    },
    /// A leader moves a tiered partition's start to that of its local log, because a deletion had reached only this replica.
    DeletionCompleted {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The new log start offset.
        start: Offset,
    },
    /// A cleanly elected leader lacks committed records, and the partition goes on. The remote log shows that, or this
    /// follower's log, or a lost replica is being reassigned. A driver records it for the health check, before it changes the log.
    LogRolledBack {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The first offset that the leader lacks.
        leader_end: Offset,
        /// The offsets below this one are known to have been committed.
        committed_end: Offset,
    },
    /// A broker has restarted with less than it had fsynced, and some partition relies on its replica. A driver records it for the
    /// health check.
    BrokerRolledBack {
        /// That broker.
        broker: BrokerId,
        /// The `TOPIC-PARTITION` that shows it to another broker, or one that relies on this broker.
        partition: Str,
    },
    /// A replica has corrupt batches, and intact ones after them.
    CorruptRange {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The first offset that cannot be read.
        start: Offset,
        /// The next offset that can.
        end: Offset,
    },
}

impl Notice {
    /// Returns true if the core repeats this notice for as long as its condition lasts, so that a driver must limit how often it logs it.
    pub fn is_recurring(&self) -> bool {
        matches!(
            self,
            Self::DuplicateBroker { .. }
                | Self::InternalTopicWaits { .. }
                | Self::MixedRacks
                | Self::UncleanElection { .. }
                | Self::OutdatedDirectory { .. }
                | Self::WrongStore { .. }
                | Self::OtherHistory { .. }
                | Self::ShareBudgetReached { .. }
                | Self::ProducerLimitReached { .. }
                | Self::ShareReadsFail { .. }
                | Self::GapHandedOver { .. }
                | Self::DeletionCompleted { .. }
                | Self::LogRolledBack { .. }
                | Self::BrokerRolledBack { .. }
                | Self::CorruptRange { .. }
        )
    }
}
