//! Every API that is announced, in each of its versions: a request that asks for nothing is answered at once.

use std::collections::BTreeSet;

use bytes::Bytes;
use highwater_core::api::{APIS, Client, Origin, decode};
use highwater_core::wire::{Message, Request, WireError, Writer, generated};

use crate::alone::Alone;

/// Asks each of these in all its versions; the keys of their APIs.
macro_rules! ask {
    ($alone:ident: $($request:ident)+) => {{
        let mut keys = BTreeSet::new();
        $(
            let key = <generated::$request as Request>::API_KEY;
            keys.insert(key);
            let served = APIS.iter().find(|api| api.key == key);
            let served = served.expect("it is announced");
            for version in served.min..=served.max {
                let mut w = Writer::new();
                let encoded = generated::$request::default().encode(&mut w, version);
                assert_eq!(encoded, Ok(()), "{} {version}", stringify!($request));
                let request = decode(key, version, Client::default(), w.into_parts().0);
                let request = request.expect("it was encoded");
                $alone.ask(version, request.body);
            }
        )+
        keys
    }};
}

#[test]
fn who_asks_for_nothing_is_answered() {
    let mut alone = Alone::new();
    let asked = ask!(alone:
        AddOffsetsToTxnRequest AddPartitionsToTxnRequest AlterConfigsRequest
        AddRaftVoterRequest AlterPartitionReassignmentsRequest RemoveRaftVoterRequest
        AlterReplicaLogDirsRequest ApiVersionsRequest CreateAclsRequest CreatePartitionsRequest
        CreateTopicsRequest DeleteAclsRequest DeleteGroupsRequest DeleteRecordsRequest
        DeleteTopicsRequest DescribeAclsRequest DescribeClusterRequest DescribeConfigsRequest
        DescribeGroupsRequest DescribeLogDirsRequest DescribeProducersRequest DescribeQuorumRequest
        DescribeTopicPartitionsRequest DescribeTransactionsRequest ElectLeadersRequest EndTxnRequest
        FetchRequest FindCoordinatorRequest HeartbeatRequest IncrementalAlterConfigsRequest
        InitProducerIdRequest JoinGroupRequest LeaveGroupRequest ListConfigResourcesRequest
        ListGroupsRequest ListOffsetsRequest ListPartitionReassignmentsRequest
        ListTransactionsRequest MetadataRequest OffsetCommitRequest OffsetDeleteRequest
        OffsetFetchRequest OffsetForLeaderEpochRequest ProduceRequest SyncGroupRequest
        AlterClientQuotasRequest AlterUserScramCredentialsRequest DescribeClientQuotasRequest
        DescribeUserScramCredentialsRequest SaslAuthenticateRequest SaslHandshakeRequest
        ConsumerGroupDescribeRequest ConsumerGroupHeartbeatRequest
        AlterShareGroupOffsetsRequest DeleteShareGroupOffsetsRequest DescribeShareGroupOffsetsRequest
        ShareAcknowledgeRequest ShareFetchRequest ShareGroupDescribeRequest ShareGroupHeartbeatRequest
        TxnOffsetCommitRequest UnregisterBrokerRequest UpdateFeaturesRequest WriteTxnMarkersRequest
        StreamsGroupDescribeRequest StreamsGroupHeartbeatRequest ListShareRecordsRequest MirrorAppendRequest
        DescribeFindingsRequest DiscardFindingsRequest
        CreateDelegationTokenRequest RenewDelegationTokenRequest ExpireDelegationTokenRequest DescribeDelegationTokenRequest
    );
    let announced: BTreeSet<i16> = APIS.iter().map(|api| api.key).collect();
    assert_eq!(asked, announced);
}

#[test]
fn nothing_is_served_to_clients_that_is_not_announced() {
    let is_refused = |key, version, origin| {
        let client = Client {
            origin,
            ..Client::default()
        };
        let decoded = decode(key, version, client, Bytes::new());
        matches!(decoded, Err(WireError::Version { .. }))
    };
    for api in APIS {
        for version in [api.min - 1, api.max + 1] {
            assert!(
                is_refused(api.key, version, Origin::Client),
                "{} {version}",
                api.key
            );
        }
    }
    let key = generated::AlterPartitionRequest::API_KEY;
    assert!(is_refused(key, 3, Origin::Client) && !is_refused(key, 3, Origin::Broker));
}
