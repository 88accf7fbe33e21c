//! Which APIs are served, to whom, and in which versions: Kafka 4.4's ranges.
//!
//! An entry makes all that is mechanical about an API: its place in what is announced, its variants, and how they are decoded
//! and encoded. The compiler then asks for its error response ([`Refuse`]), its authorization rule and its handler.

use alloc::boxed::Box;

use super::Produce;
use crate::error::ErrorCode;
use crate::wire;
use crate::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, AddRaftVoterRequest,
    AllocateProducerIdsRequest, AlterClientQuotasRequest, AlterConfigsRequest,
    AlterPartitionReassignmentsRequest, AlterPartitionRequest, AlterRemoteLogsRequest,
    AlterReplicaLogDirsRequest, AlterShareGroupOffsetsRequest, AlterUserScramCredentialsRequest,
    ApiVersionsRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest,
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, CreateAclsRequest,
    CreateDelegationTokenRequest, CreatePartitionsRequest, CreateTopicsRequest, DeleteAclsRequest,
    DeleteGroupsRequest, DeleteRecordsRequest, DeleteShareGroupOffsetsRequest, DeleteTopicsRequest,
    DescribeAclsRequest, DescribeClientQuotasRequest, DescribeClusterRequest,
    DescribeConfigsRequest, DescribeDelegationTokenRequest, DescribeFindingsRequest,
    DescribeGroupsRequest, DescribeLogDirsRequest, DescribeProducersRequest, DescribeQuorumRequest,
    DescribeShareGroupOffsetsRequest, DescribeTopicPartitionsRequest, DescribeTransactionsRequest,
    DescribeUserScramCredentialsRequest, DiscardFindingsRequest, ElectLeadersRequest,
    EndTxnRequest, ExpireDelegationTokenRequest, FetchRequest, FindCoordinatorRequest,
    HeartbeatRequest, IncrementalAlterConfigsRequest, InitProducerIdRequest, JoinGroupRequest,
    LeaveGroupRequest, ListConfigResourcesRequest, ListGroupsRequest, ListOffsetsRequest,
    ListPartitionReassignmentsRequest, ListShareRecordsRequest, ListTransactionsRequest,
    MetadataRequest, MirrorAppendRequest, OffsetCommitRequest, OffsetDeleteRequest,
    OffsetFetchRequest, OffsetForLeaderEpochRequest, ProduceRequest, RemoveRaftVoterRequest,
    RenewDelegationTokenRequest, SaslAuthenticateRequest, SaslHandshakeRequest,
    ShareAcknowledgeRequest, ShareFetchRequest, ShareGroupDescribeRequest,
    ShareGroupHeartbeatRequest, ShareStateRequest, StreamsGroupDescribeRequest,
    StreamsGroupHeartbeatRequest, SyncGroupRequest, TxnOffsetCommitRequest,
    UnregisterBrokerRequest, UpdateFeaturesRequest, WriteTxnMarkersRequest,
};
use crate::wire::{Message, Reader, WireError, Writer};

/// An API that the node serves: its key, and the versions that it takes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Api {
    /// Number of the API.
    pub key: i16,
    /// Lowest version that is served.
    pub min: i16,
    /// Highest version that is served.
    pub max: i16,
}

/// An answer that waits for something, and may have to say that it did not come.
pub(crate) trait Refuse {
    /// What was about to be granted is not, for this reason. What was refused already stays as it is.
    fn refuse(&mut self, code: ErrorCode);
}

/// A request that the active controller decides on. It may not be there to decide.
pub(crate) trait Decided: wire::Request {
    /// The answer of which nothing is known yet: it has a place for each thing that was asked.
    fn unanswered(&self, version: i16) -> Self::Response;
}

/// Makes of a decoded request what the node takes.
trait Receive<Wire> {
    fn receive(version: i16, wire: Wire) -> Self;
}

impl<Wire> Receive<Wire> for Wire {
    fn receive(_: i16, wire: Wire) -> Self {
        wire
    }
}

impl Receive<ProduceRequest> for Produce {
    fn receive(version: i16, wire: ProduceRequest) -> Self {
        Self::from_request(version, wire)
    }
}

/// This request is larger than any other, and would make every input and output larger.
impl Receive<ConsumerGroupHeartbeatRequest> for Box<ConsumerGroupHeartbeatRequest> {
    fn receive(_: i16, wire: ConsumerGroupHeartbeatRequest) -> Self {
        Self::new(wire)
    }
}

impl Receive<ShareFetchRequest> for Box<ShareFetchRequest> {
    fn receive(_: i16, wire: ShareFetchRequest) -> Self {
        Self::new(wire)
    }
}

impl Receive<StreamsGroupHeartbeatRequest> for Box<StreamsGroupHeartbeatRequest> {
    fn receive(_: i16, wire: StreamsGroupHeartbeatRequest) -> Self {
        Self::new(wire)
    }
}

/// The type of a request's body in the node: that of the wire, unless another is named.
macro_rules! body {
    ($wire:ty) => {
        $wire
    };
    ($wire:ty, $checked:ty) => {
        $checked
    };
}

macro_rules! apis {
    (
        broker { $($name:ident: $wire:ty $(=> $checked:ty)?, $min:literal..=$max:literal;)+ }
        reads { $($read:ident: $read_wire:ty, $read_min:literal..=$read_max:literal;)+ }
        brokers_too { $($both:ident: $both_wire:ty $(=> $both_checked:ty)?, $both_min:literal..=$both_max:literal;)+ }
        peers { $($peer:ident: $peer_wire:ty, $peer_min:literal..=$peer_max:literal;)+ }
        controller { $($asked:ident: $asked_wire:ty, $asked_min:literal..=$asked_max:literal;)+ }
        brokers_only { $($own:ident: $own_wire:ty, $own_min:literal..=$own_max:literal;)+ }
    ) => {
        /// What clients may ask.
        pub const APIS: &[Api] = &[
            $(Api { key: <$wire as wire::Request>::API_KEY, min: $min, max: $max },)+
            $(Api { key: <$read_wire as wire::Request>::API_KEY, min: $read_min, max: $read_max },)+
            $(Api { key: <$both_wire as wire::Request>::API_KEY, min: $both_min, max: $both_max },)+
            $(Api { key: <$asked_wire as wire::Request>::API_KEY, min: $asked_min, max: $asked_max },)+
        ];

        /// What brokers ask beyond that: served where brokers connect, and announced to nobody.
        pub(super) const PEER_APIS: &[Api] = &[
            $(Api { key: <$own_wire as wire::Request>::API_KEY, min: $own_min, max: $own_max },)+
            $(Api { key: <$peer_wire as wire::Request>::API_KEY, min: $peer_min, max: $peer_max },)+
        ];

        /// A request's body.
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        #[allow(missing_docs, reason = "one variant for each API, named after it")]
        pub enum Body {
            $($name(body!($wire $(, $checked)?)),)+
            $($read($read_wire),)+
            $($both(body!($both_wire $(, $both_checked)?)),)+
            $($peer($peer_wire),)+
            /// What only the active controller decides.
            Control(Control),
        }

        /// A request that only the active controller decides on.
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        #[allow(missing_docs, reason = "one variant for each API, named after it")]
        pub enum Control {
            $($asked($asked_wire),)+
            $($own($own_wire),)+
        }

        /// A response's body.
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        #[allow(missing_docs, reason = "one variant for each API, named after it")]
        pub enum Response {
            $($name(<$wire as wire::Request>::Response),)+
            $($both(<$both_wire as wire::Request>::Response),)+
            $($peer(<$peer_wire as wire::Request>::Response),)+
            $($asked(<$asked_wire as wire::Request>::Response),)+
            $($own(<$own_wire as wire::Request>::Response),)+
        }

        $(impl From<$asked_wire> for Body {
            fn from(request: $asked_wire) -> Self {
                Self::Control(Control::$asked(request))
            }
        })+

        $(impl From<$own_wire> for Body {
            fn from(request: $own_wire) -> Self {
                Self::Control(Control::$own(request))
            }
        })+

        impl Body {
            /// The key of its API.
            pub fn key(&self) -> i16 {
                match self {
                    $(Self::$name(_) => <$wire as wire::Request>::API_KEY,)+
                    $(Self::$read(_) => <$read_wire as wire::Request>::API_KEY,)+
                    $(Self::$both(_) => <$both_wire as wire::Request>::API_KEY,)+
                    $(Self::$peer(_) => <$peer_wire as wire::Request>::API_KEY,)+
                    $(Self::Control(Control::$asked(_)) => <$asked_wire as wire::Request>::API_KEY,)+
                    $(Self::Control(Control::$own(_)) => <$own_wire as wire::Request>::API_KEY,)+
                }
            }

            /// Decodes the body of a request; `None` if there is no such API.
            pub(super) fn decode(key: i16, version: i16, r: &mut Reader) -> Result<Option<Self>, WireError> {
                Ok(Some(match key {
                    $(<$wire as wire::Request>::API_KEY => {
                        Self::$name(Receive::receive(version, <$wire>::decode(r, version)?))
                    })+
                    $(<$read_wire as wire::Request>::API_KEY => Self::$read(Message::decode(r, version)?),)+
                    $(<$both_wire as wire::Request>::API_KEY => Self::$both(Receive::receive(version, <$both_wire>::decode(r, version)?)),)+
                    $(<$peer_wire as wire::Request>::API_KEY => Self::$peer(Message::decode(r, version)?),)+
                    $(<$asked_wire as wire::Request>::API_KEY => {
                        Self::Control(Control::$asked(Message::decode(r, version)?))
                    })+
                    $(<$own_wire as wire::Request>::API_KEY => {
                        Self::Control(Control::$own(Message::decode(r, version)?))
                    })+
                    _ => return Ok(None),
                }))
            }

            /// Encodes the body of a call.
            ///
            /// # Errors
            /// If brokers do not call this API, or a field cannot be expressed in `version`.
            pub(crate) fn encode(&self, w: &mut Writer, version: i16) -> Result<(), WireError> {
                match self {
                    $(Self::$name(_) => Err(WireError::Version { message: stringify!($name), version }),)+
                    $(Self::$read(body) => body.encode(w, version),)+
                    $(Self::$both(body) => body.encode(w, version),)+
                    $(Self::$peer(body) => body.encode(w, version),)+
                    $(Self::Control(Control::$asked(body)) => body.encode(w, version),)+
                    $(Self::Control(Control::$own(body)) => body.encode(w, version),)+
                }
            }
        }

        impl Response {
            /// What was about to be granted is not, for this reason.
            pub(crate) fn refuse(&mut self, code: ErrorCode) {
                match self {
                    $(Self::$name(body) => body.refuse(code),)+
                    $(Self::$both(body) => body.refuse(code),)+
                    $(Self::$peer(body) => body.refuse(code),)+
                    $(Self::$asked(body) => body.refuse(code),)+
                    $(Self::$own(body) => body.refuse(code),)+
                }
            }

            /// Encodes the body.
            ///
            /// # Errors
            /// If a field cannot be expressed in `version`: a bug of whoever made the response.
            pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), WireError> {
                match self {
                    $(Self::$name(body) => body.encode(w, version),)+
                    $(Self::$both(body) => body.encode(w, version),)+
                    $(Self::$peer(body) => body.encode(w, version),)+
                    $(Self::$asked(body) => body.encode(w, version),)+
                    $(Self::$own(body) => body.encode(w, version),)+
                }
            }

            /// Decodes another broker's answer to a call; `None` if brokers do not ask that.
            pub(crate) fn decode(key: i16, version: i16, r: &mut Reader) -> Result<Option<Self>, WireError> {
                Ok(Some(match key {
                    $(<$both_wire as wire::Request>::API_KEY => Self::$both(Message::decode(r, version)?),)+
                    $(<$peer_wire as wire::Request>::API_KEY => Self::$peer(Message::decode(r, version)?),)+
                    $(<$asked_wire as wire::Request>::API_KEY => Self::$asked(Message::decode(r, version)?),)+
                    $(<$own_wire as wire::Request>::API_KEY => Self::$own(Message::decode(r, version)?),)+
                    _ => return Ok(None),
                }))
            }
        }
    };
}

apis! {
    // Answered by the broker that is asked.
    broker {
        Metadata: MetadataRequest, 0..=13;
        OffsetCommit: OffsetCommitRequest, 2..=10;
        OffsetFetch: OffsetFetchRequest, 1..=10;
        FindCoordinator: FindCoordinatorRequest, 0..=6;
        JoinGroup: JoinGroupRequest, 0..=9;
        Heartbeat: HeartbeatRequest, 0..=4;
        LeaveGroup: LeaveGroupRequest, 0..=5;
        SyncGroup: SyncGroupRequest, 0..=5;
        DescribeGroups: DescribeGroupsRequest, 0..=6;
        ConsumerGroupHeartbeat: ConsumerGroupHeartbeatRequest => Box<ConsumerGroupHeartbeatRequest>, 0..=1;
        ConsumerGroupDescribe: ConsumerGroupDescribeRequest, 0..=1;
        ListGroups: ListGroupsRequest, 0..=5;
        StreamsGroupHeartbeat: StreamsGroupHeartbeatRequest => Box<StreamsGroupHeartbeatRequest>, 0..=1;
        StreamsGroupDescribe: StreamsGroupDescribeRequest, 0..=1;
        ApiVersions: ApiVersionsRequest, 0..=5;
        InitProducerId: InitProducerIdRequest, 0..=5;
        DeleteGroups: DeleteGroupsRequest, 0..=3;
        DeleteRecords: DeleteRecordsRequest, 0..=2;
        OffsetForLeaderEpoch: OffsetForLeaderEpochRequest, 2..=4;
        DescribeAcls: DescribeAclsRequest, 1..=3;
        DescribeConfigs: DescribeConfigsRequest, 1..=4;
        AlterReplicaLogDirs: AlterReplicaLogDirsRequest, 1..=2;
        DescribeLogDirs: DescribeLogDirsRequest, 1..=5;
        ListPartitionReassignments: ListPartitionReassignmentsRequest, 0..=0;
        OffsetDelete: OffsetDeleteRequest, 0..=0;
        AddOffsetsToTxn: AddOffsetsToTxnRequest, 0..=4;
        EndTxn: EndTxnRequest, 0..=5;
        TxnOffsetCommit: TxnOffsetCommitRequest, 0..=6;
        DescribeProducers: DescribeProducersRequest, 0..=0;
        DescribeTransactions: DescribeTransactionsRequest, 0..=0;
        ListTransactions: ListTransactionsRequest, 0..=2;
        DescribeCluster: DescribeClusterRequest, 0..=2;
        ListConfigResources: ListConfigResourcesRequest, 0..=1;
        DescribeTopicPartitions: DescribeTopicPartitionsRequest, 0..=0;
        DescribeClientQuotas: DescribeClientQuotasRequest, 0..=1;
        DescribeUserScramCredentials: DescribeUserScramCredentialsRequest, 0..=0;
        SaslHandshake: SaslHandshakeRequest, 0..=1;
        SaslAuthenticate: SaslAuthenticateRequest, 0..=2;
        CreateDelegationToken: CreateDelegationTokenRequest, 1..=3;
        RenewDelegationToken: RenewDelegationTokenRequest, 1..=2;
        ExpireDelegationToken: ExpireDelegationTokenRequest, 1..=2;
        DescribeDelegationToken: DescribeDelegationTokenRequest, 1..=3;
        ShareGroupHeartbeat: ShareGroupHeartbeatRequest, 1..=1;
        ShareGroupDescribe: ShareGroupDescribeRequest, 1..=1;
        ShareFetch: ShareFetchRequest => Box<ShareFetchRequest>, 1..=2;
        ShareAcknowledge: ShareAcknowledgeRequest, 1..=2;
        DescribeShareGroupOffsets: DescribeShareGroupOffsetsRequest, 0..=1;
        AlterShareGroupOffsets: AlterShareGroupOffsetsRequest, 0..=0;
        DeleteShareGroupOffsets: DeleteShareGroupOffsetsRequest, 0..=0;
        ListShareRecords: ListShareRecordsRequest, 0..=0;
        MirrorAppend: MirrorAppendRequest, 0..=0;
        DescribeFindings: DescribeFindingsRequest, 0..=0;
        DiscardFindings: DiscardFindingsRequest, 0..=0;
    }
    // The same, with bytes of logs that the driver reads (`Reply::Fetch`).
    reads {
        Fetch: FetchRequest, 4..=18;
    }
    // The same, and brokers ask one another.
    brokers_too {
        Produce: ProduceRequest => Produce, 3..=13;
        ListOffsets: ListOffsetsRequest, 1..=11;
        AddPartitionsToTxn: AddPartitionsToTxnRequest, 0..=5;
        WriteTxnMarkers: WriteTxnMarkersRequest, 1..=2;
    }
    // The same, and only brokers ask.
    peers {
        ShareState: ShareStateRequest, 0..=0;
    }
    // Decided by the active controller, whomever clients ask.
    controller {
        CreateTopics: CreateTopicsRequest, 2..=7;
        DeleteTopics: DeleteTopicsRequest, 1..=6;
        AlterConfigs: AlterConfigsRequest, 0..=2;
        CreatePartitions: CreatePartitionsRequest, 0..=3;
        ElectLeaders: ElectLeadersRequest, 0..=2;
        IncrementalAlterConfigs: IncrementalAlterConfigsRequest, 0..=1;
        AlterPartitionReassignments: AlterPartitionReassignmentsRequest, 0..=1;
        DescribeQuorum: DescribeQuorumRequest, 0..=2;
        UpdateFeatures: UpdateFeaturesRequest, 0..=2;
        UnregisterBroker: UnregisterBrokerRequest, 0..=0;
        AddRaftVoter: AddRaftVoterRequest, 0..=1;
        RemoveRaftVoter: RemoveRaftVoterRequest, 0..=0;
        CreateAcls: CreateAclsRequest, 1..=3;
        DeleteAcls: DeleteAclsRequest, 1..=3;
        AlterClientQuotas: AlterClientQuotasRequest, 0..=1;
        AlterUserScramCredentials: AlterUserScramCredentialsRequest, 0..=0;
    }
    // The same, and asked by brokers only.
    brokers_only {
        AlterPartition: AlterPartitionRequest, 3..=3;
        BrokerRegistration: BrokerRegistrationRequest, 4..=4;
        BrokerHeartbeat: BrokerHeartbeatRequest, 2..=2;
        AllocateProducerIds: AllocateProducerIdsRequest, 0..=0;
        AlterRemoteLogs: AlterRemoteLogsRequest, 0..=0;
    }
}
