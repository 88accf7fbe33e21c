//! Kafka's error codes: the values by which a request is refused.

use alloc::string::String;

use crate::ids::{Epoch, Offset};
use crate::wire::Str;

macro_rules! error_codes {
    ($($name:ident = $code:literal,)+) => {
        /// An error code of the Kafka protocol. The names are Kafka's own, in this language's spelling.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(i16)]
        #[allow(
            missing_docs,
            reason = "the names are the protocol's; its specification says what each means"
        )]
        pub enum ErrorCode {
            $($name = $code,)+
        }

        impl ErrorCode {
            /// Returns the error with this number, if the broker uses it.
            pub fn from_code(code: i16) -> Option<Self> {
                match code {
                    $($code => Some(Self::$name),)+
                    _ => None,
                }
            }
        }
    };
}

error_codes! {
    UnknownServerError = -1,
    None = 0,
    OffsetOutOfRange = 1,
    CorruptMessage = 2,
    UnknownTopicOrPartition = 3,
    LeaderNotAvailable = 5,
    NotLeaderOrFollower = 6,
    RequestTimedOut = 7,
    BrokerNotAvailable = 8,
    MessageTooLarge = 10,
    OffsetMetadataTooLarge = 12,
    CoordinatorLoadInProgress = 14,
    CoordinatorNotAvailable = 15,
    NotCoordinator = 16,
    InvalidTopic = 17,
    NotEnoughReplicas = 19,
    InvalidRequiredAcks = 21,
    IllegalGeneration = 22,
    InconsistentGroupProtocol = 23,
    InvalidGroupId = 24,
    UnknownMemberId = 25,
    InvalidSessionTimeout = 26,
    RebalanceInProgress = 27,
    InvalidCommitOffsetSize = 28,
    TopicAuthorizationFailed = 29,
    GroupAuthorizationFailed = 30,
    ClusterAuthorizationFailed = 31,
    InvalidTimestamp = 32,
    UnsupportedSaslMechanism = 33,
    IllegalSaslState = 34,
    UnsupportedVersion = 35,
    TopicAlreadyExists = 36,
    InvalidPartitions = 37,
    InvalidReplicationFactor = 38,
    InvalidReplicaAssignment = 39,
    InvalidConfig = 40,
    NotController = 41,
    InvalidRequest = 42,
    UnsupportedForMessageFormat = 43,
    PolicyViolation = 44,
    OutOfOrderSequenceNumber = 45,
    InvalidProducerEpoch = 47,
    InvalidTxnState = 48,
    InvalidProducerIdMapping = 49,
    InvalidTransactionTimeout = 50,
    ConcurrentTransactions = 51,
    TransactionCoordinatorFenced = 52,
    TransactionalIdAuthorizationFailed = 53,
    SecurityDisabled = 54,
    OperationNotAttempted = 55,
    KafkaStorageError = 56,
    LogDirNotFound = 57,
    SaslAuthenticationFailed = 58,
    DelegationTokenAuthDisabled = 61,
    DelegationTokenRequestNotAllowed = 64,
    NonEmptyGroup = 68,
    GroupIdNotFound = 69,
    FetchSessionIdNotFound = 70,
    InvalidFetchSessionEpoch = 71,
    ListenerNotFound = 72,
    TopicDeletionDisabled = 73,
    FencedLeaderEpoch = 74,
    UnknownLeaderEpoch = 75,
    UnsupportedCompressionType = 76,
    StaleBrokerEpoch = 77,
    OffsetNotAvailable = 78,
    MemberIdRequired = 79,
    PreferredLeaderNotAvailable = 80,
    GroupMaxSizeReached = 81,
    FencedInstanceId = 82,
    EligibleLeadersNotAvailable = 83,
    ElectionNotNeeded = 84,
    NoReassignmentInProgress = 85,
    GroupSubscribedToTopic = 86,
    InvalidRecord = 87,
    UnstableOffsetCommit = 88,
    ThrottlingQuotaExceeded = 89,
    ProducerFenced = 90,
    ResourceNotFound = 91,
    DuplicateResource = 92,
    UnacceptableCredential = 93,
    InvalidUpdateVersion = 95,
    FeatureUpdateFailed = 96,
    UnknownTopicId = 100,
    DuplicateBrokerRegistration = 101,
    BrokerIdNotRegistered = 102,
    InconsistentTopicId = 103,
    InconsistentClusterId = 104,
    TransactionalIdNotFound = 105,
    FetchSessionTopicIdError = 106,
    IneligibleReplica = 107,
    OffsetMovedToTieredStorage = 109,
    FencedMemberEpoch = 110,
    UnreleasedInstanceId = 111,
    UnsupportedAssignor = 112,
    StaleMemberEpoch = 113,
    MismatchedEndpointType = 114,
    UnsupportedEndpointType = 115,
    TransactionAbortable = 120,
    InvalidRecordState = 121,
    ShareSessionNotFound = 122,
    InvalidShareSessionEpoch = 123,
    FencedStateEpoch = 124,
    DuplicateVoter = 126,
    VoterNotFound = 127,
    InvalidRegularExpression = 128,
    StreamsInvalidTopology = 130,
    ShareSessionLimitReached = 133,
}

impl ErrorCode {
    /// The number on the wire.
    pub fn code(self) -> i16 {
        self as i16
    }
}

/// Bytes of what a client is told at most.
const LONGEST_MESSAGE: usize = 1000;

/// Why a change is refused.
pub(crate) struct Reject {
    pub(crate) code: ErrorCode,
    pub(crate) message: String,
}

impl Reject {
    /// What the message quotes may be as long as a client likes, and an answer has room for some of it.
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let mut message = message.into();
        if message.len() > LONGEST_MESSAGE {
            message.truncate(message.floor_char_boundary(LONGEST_MESSAGE));
            message.push_str("...");
        }
        Self { code, message }
    }

    /// Returns `None` for an empty message, so that a client shows its own text for the code.
    pub(crate) fn into_message(self) -> Option<Str> {
        (!self.message.is_empty()).then(|| self.message.into())
    }
}

/// What keeps a log from taking in more for a while. Nothing in it is damaged.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Lack {
    /// Room on the disk (ENOSPC).
    Room,
    /// File descriptors of the process, or of the machine (EMFILE, ENFILE).
    Descriptors,
    /// A sync does not end: the disk may hang.
    Sync,
}

/// Why a log cannot be used. A fault is the machine's, not a client's.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Fault {
    /// The operating system refused a read, a write or a sync.
    Io,
    /// The leader's log lacks what this one knows to be committed: one of the two has lost data.
    Diverged {
        /// The leader's epoch.
        epoch: Epoch,
        /// Where the leader's log parts from this one.
        leader_end: Offset,
        /// This log's high watermark.
        hw: Offset,
    },
    /// The log may have acknowledged records that the leader lacks, so it is quarantined and not truncated. That follows an unclean
    /// election (KIP-460), a recovery, a leader's rollback, or the return of a directory that had been replaced.
    Overruled {
        /// Where the leader's log parts from this one.
        leader_end: Offset,
        /// Where this log ends.
        end: Offset,
    },
    /// A part of it is lost, and others have taken over who have all of it.
    Rotten,
    /// It ends with an epoch that the metadata does not know: a bit has flipped, or the metadata is older than the log.
    Ahead {
        /// The epoch of its last batch.
        epoch: Epoch,
        /// The latest that the metadata knows.
        known: Epoch,
    },
    /// Data that had been synced is damaged.
    Damaged {
        /// Segment.
        segment: Offset,
        /// Position of the first bad batch.
        position: u64,
    },
}
