"""The keys of the APIs that Highwater serves, by Kafka's names."""
KEYS = {"Produce": 0, "Fetch": 1, "ListOffsets": 2, "Metadata": 3, "OffsetCommit": 8, "OffsetFetch": 9, "FindCoordinator": 10, "JoinGroup": 11,
        "Heartbeat": 12, "LeaveGroup": 13, "SyncGroup": 14, "DescribeGroups": 15, "ListGroups": 16, "ApiVersions": 18, "CreateTopics": 19,
        "DeleteTopics": 20, "DeleteRecords": 21, "InitProducerId": 22, "OffsetForLeaderEpoch": 23, "AddPartitionsToTxn": 24, "AddOffsetsToTxn": 25,
        "EndTxn": 26, "WriteTxnMarkers": 27, "TxnOffsetCommit": 28, "DescribeAcls": 29, "CreateAcls": 30, "DeleteAcls": 31, "DescribeConfigs": 32,
        "AlterConfigs": 33, "AlterReplicaLogDirs": 34, "DescribeLogDirs": 35, "CreatePartitions": 37, "DeleteGroups": 42, "ElectLeaders": 43,
        "IncrementalAlterConfigs": 44, "ListPartitionReassignments": 46, "OffsetDelete": 47, "DescribeQuorum": 55, "UpdateFeatures": 57,
        "DescribeCluster": 60, "DescribeProducers": 61, "UnregisterBroker": 64, "DescribeTransactions": 65, "ListTransactions": 66,
        "ListConfigResources": 74, "DescribeTopicPartitions": 75}
