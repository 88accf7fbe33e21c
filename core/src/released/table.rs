//! The APIs and versions of release 0.3.0.

use alloc::boxed::Box;

use super::TooNew;
use crate::protocol::{Api, Produce};
use crate::wire::{Message, WireError, Writer, generated};
use crate::{live, wire};

/// The type of a request's body.
macro_rules! body {
    ($wire:ident Box) => { Box<generated::$wire> };
    ($wire:ident Produce) => { Produce };
    ($wire:ident $($other:ident)?) => { generated::$wire };
}

/// Converts such a body, in either direction.
macro_rules! convert {
    ($body:ident Box) => {
        Box::new((*$body).into())
    };
    ($body:ident $($other:ident)?) => {
        $body.into()
    };
}

macro_rules! throttle {
    ($body:ident Unthrottled) => {{
        let _ = $body;
        None
    }};
    ($body:ident $($other:ident)?) => {
        Some(&mut $body.throttle_time_ms)
    };
}

macro_rules! key {
    ($wire:ident) => {
        <generated::$wire as wire::Request>::API_KEY
    };
}

/// Defines the enums from the requests that have a response, those that the controller decides, and Fetch.
macro_rules! enums {
    ([$($name:ident $wire:ident $($kind:ident)?,)+] [$($control:ident $control_wire:ident $($control_kind:ident)?,)+]) => {
        /// A request's body.
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        #[allow(missing_docs, reason = "one variant for each API, named after it")]
        pub enum Body {
            $($name(body!($wire $($kind)?)),)+
            Fetch(generated::FetchRequest),
            /// What only the active controller decides.
            Control(Control),
            /// Handled as [`Control::CreateAcls`], which is what `decode` returns.
            #[deprecated(note = "never decoded: match `Body::Control(Control::CreateAcls(_))`")]
            CreateAcls(generated::CreateAclsRequest),
            /// Handled as [`Control::DeleteAcls`], which is what `decode` returns.
            #[deprecated(note = "never decoded: match `Body::Control(Control::DeleteAcls(_))`")]
            DeleteAcls(generated::DeleteAclsRequest),
        }

        /// A request that only the active controller decides on.
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        #[allow(missing_docs, reason = "one variant for each API, named after it")]
        pub enum Control {
            $($control(generated::$control_wire),)+
        }

        /// A response's body.
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        #[allow(missing_docs, reason = "one variant for each API, named after it")]
        pub enum Response {
            $($name(<generated::$wire as wire::Request>::Response),)+
            $($control(<generated::$control_wire as wire::Request>::Response),)+
        }

        $(impl From<generated::$control_wire> for Body {
            fn from(request: generated::$control_wire) -> Self {
                Self::Control(Control::$control(request))
            }
        })+

        #[allow(deprecated, reason = "a driver may still construct the ACL variants")]
        impl Body {
            /// The key of its API.
            pub fn key(&self) -> i16 {
                match self {
                    $(Self::$name(_) => key!($wire),)+
                    $(Self::Control(Control::$control(_)) => key!($control_wire),)+
                    Self::Fetch(_) => key!(FetchRequest),
                    Self::CreateAcls(_) => key!(CreateAclsRequest),
                    Self::DeleteAcls(_) => key!(DeleteAclsRequest),
                }
            }
        }

        impl Response {
            /// Encodes the body.
            ///
            /// # Errors
            /// If a field cannot be expressed in `version`.
            pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), WireError> {
                match self {
                    $(Self::$name(body) => body.encode(w, version),)+
                    $(Self::$control(body) => body.encode(w, version),)+
                }
            }

            /// Returns the response's `throttle_time_ms`, if it has that field.
            pub fn throttle_time_ms(&mut self) -> Option<&mut i32> {
                match self {
                    $(Self::$name(body) => throttle!(body $($kind)?),)+
                    $(Self::$control(body) => throttle!(body $($control_kind)?),)+
                }
            }
        }

        #[allow(deprecated, reason = "a driver may still construct the ACL variants")]
        impl From<Body> for live::Body {
            fn from(body: Body) -> Self {
                match body {
                    $(Body::$name(body) => Self::$name(convert!(body $($kind)?)),)+
                    $(Body::Control(Control::$control(body)) => Self::Control(live::Control::$control(body.into())),)+
                    Body::Fetch(body) => Self::Fetch(body.into()),
                    Body::CreateAcls(body) => Body::from(body).into(),
                    Body::DeleteAcls(body) => Body::from(body).into(),
                }
            }
        }

        impl TryFrom<live::Body> for Body {
            type Error = TooNew;

            fn try_from(body: live::Body) -> Result<Self, TooNew> {
                Ok(match body {
                    $(live::Body::$name(body) => Self::$name(convert!(body $($kind)?)),)+
                    $(live::Body::Control(live::Control::$control(body)) => Self::Control(Control::$control(body.into())),)+
                    live::Body::Fetch(body) => Self::Fetch(body.into()),
                    _ => return Err(TooNew),
                })
            }
        }

        impl From<Response> for live::Response {
            fn from(response: Response) -> Self {
                match response {
                    $(Response::$name(body) => Self::$name(body.into()),)+
                    $(Response::$control(body) => Self::$control(body.into()),)+
                }
            }
        }

        impl TryFrom<live::Response> for Response {
            type Error = TooNew;

            fn try_from(response: live::Response) -> Result<Self, TooNew> {
                Ok(match response {
                    $(live::Response::$name(body) => Self::$name(body.into()),)+
                    $(live::Response::$control(body) => Self::$control(body.into()),)+
                    _ => return Err(TooNew),
                })
            }
        }
    };
}

macro_rules! frozen_apis {
    (
        broker { $($name:ident: $wire:ident $(=> $kind:ident)?, $min:literal..=$max:literal;)+ }
        reads { Fetch: $read:ident, $read_min:literal..=$read_max:literal; }
        brokers_too { $($both:ident: $both_wire:ident $(=> $both_kind:ident)?, $both_min:literal..=$both_max:literal;)+ }
        peers { $($peer:ident: $peer_wire:ident, $peer_min:literal..=$peer_max:literal;)+ }
        controller { $($asked:ident: $asked_wire:ident $(=> $asked_kind:ident)?, $asked_min:literal..=$asked_max:literal;)+ }
        brokers_only { $($own:ident: $own_wire:ident, $own_min:literal..=$own_max:literal;)+ }
    ) => {
        /// What clients may ask.
        pub const APIS: &[Api] = &[
            $(Api { key: key!($wire), min: $min, max: $max },)+
            Api { key: key!($read), min: $read_min, max: $read_max },
            $(Api { key: key!($both_wire), min: $both_min, max: $both_max },)+
            $(Api { key: key!($asked_wire), min: $asked_min, max: $asked_max },)+
        ];

        /// What only brokers may ask.
        pub(super) const PEER_APIS: &[Api] = &[
            $(Api { key: key!($own_wire), min: $own_min, max: $own_max },)+
            $(Api { key: key!($peer_wire), min: $peer_min, max: $peer_max },)+
        ];

        enums! {
            [$($name $wire $($kind)?,)+ $($both $both_wire $($both_kind)?,)+ $($peer $peer_wire,)+]
            [$($asked $asked_wire $($asked_kind)?,)+ $($own $own_wire,)+]
        }
    };
}

frozen_apis! {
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
        ConsumerGroupHeartbeat: ConsumerGroupHeartbeatRequest => Box, 0..=1;
        ConsumerGroupDescribe: ConsumerGroupDescribeRequest, 0..=1;
        ListGroups: ListGroupsRequest, 0..=5;
        StreamsGroupHeartbeat: StreamsGroupHeartbeatRequest => Box, 0..=1;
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
        SaslHandshake: SaslHandshakeRequest => Unthrottled, 0..=1;
        SaslAuthenticate: SaslAuthenticateRequest => Unthrottled, 0..=2;
        ShareGroupHeartbeat: ShareGroupHeartbeatRequest, 1..=1;
        ShareGroupDescribe: ShareGroupDescribeRequest, 1..=1;
        ShareFetch: ShareFetchRequest => Box, 1..=2;
        ShareAcknowledge: ShareAcknowledgeRequest, 1..=2;
        DescribeShareGroupOffsets: DescribeShareGroupOffsetsRequest, 0..=1;
        AlterShareGroupOffsets: AlterShareGroupOffsetsRequest, 0..=0;
        DeleteShareGroupOffsets: DeleteShareGroupOffsetsRequest, 0..=0;
    }
    reads {
        Fetch: FetchRequest, 4..=18;
    }
    brokers_too {
        Produce: ProduceRequest => Produce, 3..=13;
        ListOffsets: ListOffsetsRequest, 1..=11;
        AddPartitionsToTxn: AddPartitionsToTxnRequest, 0..=5;
        WriteTxnMarkers: WriteTxnMarkersRequest => Unthrottled, 1..=2;
    }
    peers {
        ShareState: ShareStateRequest, 0..=0;
    }
    controller {
        CreateTopics: CreateTopicsRequest, 2..=7;
        DeleteTopics: DeleteTopicsRequest, 1..=6;
        AlterConfigs: AlterConfigsRequest, 0..=2;
        CreatePartitions: CreatePartitionsRequest, 0..=3;
        ElectLeaders: ElectLeadersRequest, 0..=2;
        IncrementalAlterConfigs: IncrementalAlterConfigsRequest, 0..=1;
        AlterPartitionReassignments: AlterPartitionReassignmentsRequest, 0..=1;
        DescribeQuorum: DescribeQuorumRequest => Unthrottled, 0..=2;
        UpdateFeatures: UpdateFeaturesRequest, 0..=2;
        UnregisterBroker: UnregisterBrokerRequest, 0..=0;
        AddRaftVoter: AddRaftVoterRequest, 0..=1;
        RemoveRaftVoter: RemoveRaftVoterRequest, 0..=0;
        CreateAcls: CreateAclsRequest, 1..=3;
        DeleteAcls: DeleteAclsRequest, 1..=3;
        AlterClientQuotas: AlterClientQuotasRequest, 0..=1;
        AlterUserScramCredentials: AlterUserScramCredentialsRequest, 0..=0;
    }
    brokers_only {
        AlterPartition: AlterPartitionRequest, 3..=3;
        BrokerRegistration: BrokerRegistrationRequest, 4..=4;
        BrokerHeartbeat: BrokerHeartbeatRequest, 2..=2;
        AllocateProducerIds: AllocateProducerIdsRequest, 0..=0;
        AlterRemoteLogs: AlterRemoteLogsRequest, 0..=0;
    }
}
