//! The `throttle_time_ms` of a response (KIP-219).

use super::Response;

macro_rules! throttled {
    ($($name:ident)+) => {
        impl Response {
            /// Returns the response's `throttle_time_ms`, if it has that field.
            pub fn throttle_time_ms(&mut self) -> Option<&mut i32> {
                match self {
                    $(Self::$name(body) => Some(&mut body.throttle_time_ms),)+
                    Self::DescribeQuorum(_) | Self::SaslAuthenticate(_) | Self::SaslHandshake(_) | Self::WriteTxnMarkers(_) => None,
                }
            }
        }
    };
}

throttled! {
    StreamsGroupDescribe StreamsGroupHeartbeat
    AddOffsetsToTxn AddPartitionsToTxn AddRaftVoter AllocateProducerIds AlterClientQuotas AlterConfigs AlterPartition
    AlterPartitionReassignments AlterReplicaLogDirs AlterUserScramCredentials ApiVersions BrokerHeartbeat BrokerRegistration
    ConsumerGroupDescribe ConsumerGroupHeartbeat
    CreateAcls CreatePartitions CreateTopics DeleteAcls DeleteGroups DeleteRecords DeleteTopics DescribeAcls DescribeClientQuotas
    DescribeCluster DescribeConfigs DescribeGroups DescribeLogDirs DescribeProducers DescribeTopicPartitions DescribeTransactions
    DescribeUserScramCredentials ElectLeaders EndTxn FindCoordinator Heartbeat IncrementalAlterConfigs InitProducerId JoinGroup
    LeaveGroup ListConfigResources ListGroups ListOffsets ListPartitionReassignments ListTransactions Metadata OffsetCommit
    OffsetDelete OffsetFetch OffsetForLeaderEpoch Produce RemoveRaftVoter SyncGroup TxnOffsetCommit UnregisterBroker
    UpdateFeatures AlterRemoteLogs
    AlterShareGroupOffsets DeleteShareGroupOffsets DescribeShareGroupOffsets ShareAcknowledge ShareFetch ShareGroupDescribe
    ShareGroupHeartbeat ShareState ListShareRecords MirrorAppend DescribeFindings DiscardFindings
    CreateDelegationToken RenewDelegationToken ExpireDelegationToken DescribeDelegationToken
}
