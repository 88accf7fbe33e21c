//! The rule that authorizes each API. The compiler asks for one.

use super::{
    Guard, Verdict, admin, cluster, cluster_rows, data, group, groups, open, share, streams_groups,
    transactions,
};
use crate::protocol::{Body, Control, Decided, Response};
use crate::security::Operation::{
    Alter, AlterConfigs, ClusterAction, Describe, DescribeConfigs, Read,
};
use crate::wire::generated::{
    HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest,
};

macro_rules! rules {
    (broker { $($name:ident: $rule:expr;)+ } controller { $($control:ident: $control_rule:expr;)+ }) => {
        /// Applies the API's rule, which may remove forbidden resources from the request.
        pub(super) fn authorize(body: &mut Body, guard: &mut Guard<'_>) -> Verdict<Response> {
            match body {
                Body::Fetch(request) => data::fetch(guard, request),
                $(Body::$name(request) => ($rule)(guard, request).map(Response::$name),)+
                $(Body::Control(Control::$control(request)) => ($control_rule)(guard, request).map(Response::$control),)+
            }
        }

        /// Returns the response with a row for each part of the request, before the controller has decided any.
        pub(crate) fn unanswered(request: &Control, version: i16) -> Response {
            match request {
                $(Control::$control(request) => Response::$control(request.unanswered(version)),)+
            }
        }
    };
}

rules! {
    broker {
        Metadata: data::metadata;
        OffsetCommit: groups::offset_commit;
        OffsetFetch: groups::offset_fetch;
        FindCoordinator: groups::find_coordinator;
        JoinGroup: group(Read, |request: &JoinGroupRequest| &request.group_id);
        Heartbeat: group(Read, |request: &HeartbeatRequest| &request.group_id);
        LeaveGroup: group(Read, |request: &LeaveGroupRequest| &request.group_id);
        SyncGroup: group(Read, |request: &SyncGroupRequest| &request.group_id);
        DescribeGroups: groups::describe_groups;
        ConsumerGroupHeartbeat: groups::consumer_group_heartbeat;
        ConsumerGroupDescribe: groups::consumer_group_describe;
        ListGroups: groups::list_groups;
        StreamsGroupHeartbeat: streams_groups::heartbeat;
        StreamsGroupDescribe: streams_groups::describe;
        ApiVersions: open;
        InitProducerId: transactions::init_producer_id;
        DeleteGroups: groups::delete_groups;
        DeleteRecords: data::delete_records;
        OffsetForLeaderEpoch: data::offset_for_leader_epoch;
        DescribeAcls: cluster(Describe);
        DescribeConfigs: admin::describe_configs;
        AlterReplicaLogDirs: admin::alter_replica_log_dirs;
        DescribeLogDirs: cluster(Describe);
        ListPartitionReassignments: cluster(Describe);
        OffsetDelete: groups::offset_delete;
        AddOffsetsToTxn: transactions::add_offsets_to_txn;
        EndTxn: transactions::end_txn;
        TxnOffsetCommit: transactions::txn_offset_commit;
        DescribeProducers: data::describe_producers;
        DescribeTransactions: transactions::describe_transactions;
        ListTransactions: transactions::list_transactions;
        DescribeCluster: admin::describe_cluster;
        ListConfigResources: cluster(DescribeConfigs);
        DescribeTopicPartitions: data::describe_topic_partitions;
        DescribeClientQuotas: cluster(DescribeConfigs);
        DescribeUserScramCredentials: admin::describe_user_scram_credentials;
        SaslHandshake: open;
        SaslAuthenticate: open;
        CreateDelegationToken: open;
        RenewDelegationToken: open;
        ExpireDelegationToken: open;
        DescribeDelegationToken: open;
        ShareGroupHeartbeat: share::heartbeat;
        ShareGroupDescribe: share::describe;
        ShareFetch: share::fetch;
        ShareAcknowledge: share::acknowledge;
        DescribeShareGroupOffsets: share::describe_offsets;
        AlterShareGroupOffsets: share::alter_offsets;
        DeleteShareGroupOffsets: share::delete_offsets;
        ListShareRecords: share::list_records;
        MirrorAppend: cluster(Alter);
        DescribeFindings: cluster(DescribeConfigs);
        DiscardFindings: cluster(Alter);
        Produce: data::produce;
        ListOffsets: data::list_offsets;
        AddPartitionsToTxn: transactions::add_partitions_to_txn;
        WriteTxnMarkers: transactions::write_txn_markers;
        ShareState: cluster(ClusterAction);
    }
    controller {
        CreateTopics: admin::create_topics;
        DeleteTopics: admin::delete_topics;
        AlterConfigs: admin::alter_configs;
        CreatePartitions: admin::create_partitions;
        ElectLeaders: admin::elect_leaders;
        IncrementalAlterConfigs: admin::incremental_alter_configs;
        AlterPartitionReassignments: admin::alter_partition_reassignments;
        DescribeQuorum: cluster(Describe);
        UpdateFeatures: cluster(Alter);
        UnregisterBroker: cluster(Alter);
        AddRaftVoter: cluster(Alter);
        RemoveRaftVoter: cluster(Alter);
        CreateAcls: cluster_rows(Alter);
        DeleteAcls: cluster_rows(Alter);
        AlterClientQuotas: cluster_rows(AlterConfigs);
        AlterUserScramCredentials: cluster_rows(Alter);
        AlterPartition: cluster(ClusterAction);
        BrokerRegistration: cluster(ClusterAction);
        BrokerHeartbeat: cluster(ClusterAction);
        AllocateProducerIds: cluster(ClusterAction);
        AlterRemoteLogs: cluster(ClusterAction);
    }
}
