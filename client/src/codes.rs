//! Kafka's error codes: their names, whether they are retriable, what they mean and what to do about them.

/// What a client should know of an error code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Code {
    /// The number on the wire.
    pub code: i16,
    /// The name that Kafka gives it.
    pub name: &'static str,
    /// The error is retriable: refresh the metadata and send the request again.
    pub passes: bool,
    /// What it means, if the broker does not say more.
    pub means: &'static str,
    /// What to do next; empty if there is nothing to say.
    pub next: &'static str,
}

const fn code(
    code: i16,
    name: &'static str,
    passes: bool,
    means: &'static str,
    next: &'static str,
) -> Code {
    Code {
        code,
        name,
        passes,
        means,
        next,
    }
}

const RETRIABLE: bool = true;
const FATAL: bool = false;

const NO_LEADER: &str = "the partition has no available leader";
const STALE_LEADER: &str = "the partition's leader is changing";
const MIN_ISR: &str = "the ISR has fewer replicas than min.insync.replicas";
const RECREATED: &str = "the topic was deleted and created again";
pub(crate) const BROKERS: &str = "check which brokers are up, and read their logs";
const ACLS: &str = "ask the cluster's administrator for access";
const STOP: &str = "stop its consumers first";
const RETRY: &str = "try again";
const SAME_ID: &str = "check whether another producer uses the same transactional ID";

/// Sorted by code. Codes that this client's requests cannot cause are omitted.
#[rustfmt::skip]
const CODES: &[Code] = &[
    code(-1, "UNKNOWN_SERVER_ERROR", FATAL, "the broker had an unexpected error", "see the broker's log"),
    code(1, "OFFSET_OUT_OF_RANGE", FATAL, "the offset is outside the partition's log", "use an offset between the log start and the log end"),
    code(2, "CORRUPT_MESSAGE", RETRIABLE, "the record batch failed the broker's validation", ""),
    code(3, "UNKNOWN_TOPIC_OR_PARTITION", FATAL, "the topic or partition does not exist", "list the topics to check the name"),
    code(5, "LEADER_NOT_AVAILABLE", RETRIABLE, NO_LEADER, BROKERS),
    code(6, "NOT_LEADER_OR_FOLLOWER", RETRIABLE, "the broker is not the partition's leader", BROKERS),
    code(7, "REQUEST_TIMED_OUT", RETRIABLE, "the request timed out on the broker", BROKERS),
    code(8, "BROKER_NOT_AVAILABLE", RETRIABLE, "the broker is not available", BROKERS),
    code(9, "REPLICA_NOT_AVAILABLE", RETRIABLE, "the replica is not available", BROKERS),
    code(10, "MESSAGE_TOO_LARGE", FATAL, "the record is larger than the topic allows", "raise the topic's max.message.bytes"),
    code(13, "NETWORK_EXCEPTION", RETRIABLE, "a connection between brokers failed", BROKERS),
    code(14, "COORDINATOR_LOAD_IN_PROGRESS", RETRIABLE, "the coordinator is not ready yet", "if this persists, check that the cluster has an active controller"),
    code(15, "COORDINATOR_NOT_AVAILABLE", RETRIABLE, "the coordinator is not available", BROKERS),
    code(16, "NOT_COORDINATOR", RETRIABLE, "the coordinator has moved to another broker", BROKERS),
    code(17, "INVALID_TOPIC_EXCEPTION", FATAL, "the topic name is invalid, or the topic is internal", "a name has up to 249 letters, digits, '.', '_' and '-'"),
    code(18, "RECORD_LIST_TOO_LARGE", FATAL, "the record batch is larger than a log segment", "raise the topic's segment.bytes"),
    code(19, "NOT_ENOUGH_REPLICAS", RETRIABLE, MIN_ISR, BROKERS),
    code(20, "NOT_ENOUGH_REPLICAS_AFTER_APPEND", RETRIABLE, MIN_ISR, BROKERS),
    code(22, "ILLEGAL_GENERATION", FATAL, "the group has rebalanced without this member", "join the group again"),
    code(23, "INCONSISTENT_GROUP_PROTOCOL", FATAL, "the group's members do not support the range assignor, or are not consumers", "use another group, or none"),
    code(24, "INVALID_GROUP_ID", FATAL, "the group ID is invalid", "use a name that is not empty"),
    code(25, "UNKNOWN_MEMBER_ID", FATAL, "the group is active, so only its members can commit offsets", STOP),
    code(26, "INVALID_SESSION_TIMEOUT", FATAL, "the session timeout is outside the range that the broker allows", "check group.min.session.timeout.ms and group.max.session.timeout.ms"),
    code(27, "REBALANCE_IN_PROGRESS", FATAL, "the group is rebalancing", RETRY),
    code(29, "TOPIC_AUTHORIZATION_FAILED", FATAL, "this client is not authorized to access the topic", ACLS),
    code(30, "GROUP_AUTHORIZATION_FAILED", FATAL, "this client is not authorized to access the group", ACLS),
    code(31, "CLUSTER_AUTHORIZATION_FAILED", FATAL, "this client is not authorized for this cluster operation", ACLS),
    code(32, "INVALID_TIMESTAMP", FATAL, "the record's timestamp is outside the range that the topic allows", "check the clocks, and the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms"),
    code(33, "UNSUPPORTED_SASL_MECHANISM", FATAL, "the broker does not support the SASL mechanism", ""),
    code(35, "UNSUPPORTED_VERSION", FATAL, "the broker does not support this request", "check the broker's version"),
    code(36, "TOPIC_ALREADY_EXISTS", FATAL, "the topic already exists", "choose another name, or delete the topic first"),
    code(37, "INVALID_PARTITIONS", FATAL, "the number of partitions is invalid", "a topic's partition count can only grow"),
    code(38, "INVALID_REPLICATION_FACTOR", FATAL, "the replication factor is invalid", "it cannot exceed the number of live brokers"),
    code(39, "INVALID_REPLICA_ASSIGNMENT", FATAL, "the replica assignment is invalid", "give every partition the same number of distinct, existing brokers"),
    code(40, "INVALID_CONFIG", FATAL, "the config name or value is invalid", ""),
    code(41, "NOT_CONTROLLER", RETRIABLE, "the cluster has no active controller", BROKERS),
    code(42, "INVALID_REQUEST", FATAL, "the broker rejected the request as invalid", ""),
    code(44, "POLICY_VIOLATION", FATAL, "a cluster or topic policy forbids this request", "for example, you cannot delete records from a topic with cleanup.policy=compact"),
    code(45, "OUT_OF_ORDER_SEQUENCE_NUMBER", FATAL, "the broker is missing earlier records from this producer", "see the broker's log"),
    code(46, "DUPLICATE_SEQUENCE_NUMBER", FATAL, "the records are already stored", ""),
    code(47, "INVALID_PRODUCER_EPOCH", FATAL, "the producer was fenced, or its transaction timed out", SAME_ID),
    code(48, "INVALID_TXN_STATE", FATAL, "the transaction's state does not allow this operation", ""),
    code(49, "INVALID_PRODUCER_ID_MAPPING", FATAL, "the producer ID does not belong to this transactional ID", SAME_ID),
    code(50, "INVALID_TRANSACTION_TIMEOUT", FATAL, "the transaction timeout exceeds the broker's transaction.max.timeout.ms", "use a shorter timeout"),
    code(51, "CONCURRENT_TRANSACTIONS", RETRIABLE, "the previous transaction is still completing", RETRY),
    code(52, "TRANSACTION_COORDINATOR_FENCED", FATAL, "a newer transaction coordinator has written to the partition", ""),
    code(53, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", FATAL, "this client is not authorized to use the transactional ID", ACLS),
    code(54, "SECURITY_DISABLED", FATAL, "the cluster has no authorizer", ""),
    code(56, "KAFKA_STORAGE_ERROR", RETRIABLE, "the broker has a disk error, or its disk is full, or it cannot read from the object store", "see the broker's log"),
    code(57, "LOG_DIR_NOT_FOUND", FATAL, "the log directory does not exist", ""),
    code(58, "SASL_AUTHENTICATION_FAILED", FATAL, "authentication failed", "check the credentials and the sasl.* settings"),
    code(59, "UNKNOWN_PRODUCER_ID", FATAL, "the broker has no state for this producer", "start the producer again"),
    code(68, "NON_EMPTY_GROUP", FATAL, "the group has active members", STOP),
    code(69, "GROUP_ID_NOT_FOUND", FATAL, "the group does not exist", "list the groups to check the name"),
    code(72, "LISTENER_NOT_FOUND", RETRIABLE, "the leader lacks the listener that this client connected through", "check the leader's listeners and advertised.listeners"),
    code(73, "TOPIC_DELETION_DISABLED", FATAL, "topic deletion is disabled", "set delete.topic.enable=true on the brokers"),
    code(74, "FENCED_LEADER_EPOCH", RETRIABLE, STALE_LEADER, BROKERS),
    code(75, "UNKNOWN_LEADER_EPOCH", RETRIABLE, STALE_LEADER, BROKERS),
    code(76, "UNSUPPORTED_COMPRESSION_TYPE", FATAL, "the broker does not support this compression codec", "choose another codec"),
    code(78, "OFFSET_NOT_AVAILABLE", RETRIABLE, "the new leader's high watermark has not caught up yet", RETRY),
    code(79, "MEMBER_ID_REQUIRED", FATAL, "the member must join again with its assigned member ID", ""),
    code(80, "PREFERRED_LEADER_NOT_AVAILABLE", FATAL, "the preferred replica is down or not in the ISR", BROKERS),
    code(81, "GROUP_MAX_SIZE_REACHED", FATAL, "the group has reached its maximum size", "raise group.max.size on the brokers"),
    code(82, "FENCED_INSTANCE_ID", FATAL, "another member has joined with the same group.instance.id", ""),
    code(83, "ELIGIBLE_LEADERS_NOT_AVAILABLE", FATAL, "no live replica is eligible to become leader", BROKERS),
    code(84, "ELECTION_NOT_NEEDED", FATAL, "the partition does not need a leader election", ""),
    code(85, "NO_REASSIGNMENT_IN_PROGRESS", FATAL, "the partition is not being reassigned", ""),
    code(86, "GROUP_SUBSCRIBED_TO_TOPIC", FATAL, "the group is subscribed to the topic", STOP),
    code(87, "INVALID_RECORD", FATAL, "the record failed the broker's validation", "records in a compacted topic need a key"),
    code(88, "UNSTABLE_OFFSET_COMMIT", RETRIABLE, "an open transaction has pending offset commits", RETRY),
    code(89, "THROTTLING_QUOTA_EXCEEDED", RETRIABLE, "the client has exceeded its quota", "try again later"),
    code(90, "PRODUCER_FENCED", FATAL, "the producer was fenced, or its transaction timed out", SAME_ID),
    code(91, "RESOURCE_NOT_FOUND", FATAL, "the user or credential does not exist", "list the users to check the name"),
    code(92, "DUPLICATE_RESOURCE", FATAL, "the request names a user twice", ""),
    code(93, "UNACCEPTABLE_CREDENTIAL", FATAL, "the broker does not accept the credential", ""),
    code(95, "INVALID_UPDATE_VERSION", FATAL, "the cluster cannot use this feature level", "check that every node is up and runs the new release"),
    code(100, "UNKNOWN_TOPIC_ID", RETRIABLE, RECREATED, RETRY),
    code(103, "INCONSISTENT_TOPIC_ID", RETRIABLE, RECREATED, RETRY),
    code(104, "INCONSISTENT_CLUSTER_ID", FATAL, "the request is meant for another cluster", "check the cluster id and the addresses"),
    code(105, "TRANSACTIONAL_ID_NOT_FOUND", FATAL, "the transactional ID does not exist", "list the transactions to check the ID"),
    code(110, "FENCED_MEMBER_EPOCH", FATAL, "the member's epoch is outdated", "join the group again"),
    code(120, "TRANSACTION_ABORTABLE", FATAL, "the transaction failed and must be aborted", RETRY),
    code(121, "INVALID_RECORD_STATE", FATAL, "this member does not hold the record's lock", "if the lock expired, raise the group's share.record.lock.duration.ms"),
    code(122, "SHARE_SESSION_NOT_FOUND", RETRIABLE, "the share session has ended", ""),
    code(123, "INVALID_SHARE_SESSION_EPOCH", RETRIABLE, "the share session's epoch does not match", ""),
    code(124, "FENCED_STATE_EPOCH", RETRIABLE, "the share group's offsets were reset", RETRY),
    code(126, "DUPLICATE_VOTER", FATAL, "the node is already a voter", ""),
    code(127, "VOTER_NOT_FOUND", FATAL, "the node is not a voter", "list the voters to check the id"),
    code(133, "SHARE_SESSION_LIMIT_REACHED", RETRIABLE, "the broker has its maximum number of share sessions", "raise group.share.max.share.sessions on the brokers"),
];

/// What is known of an error code.
pub fn about(code: i16) -> Code {
    let found = CODES.binary_search_by_key(&code, |known| known.code);
    let unknown = Code {
        code,
        name: "UNKNOWN",
        passes: false,
        means: "the broker rejected the request",
        next: "look up the code in Kafka's protocol guide",
    };
    found.map_or(unknown, |at| CODES[at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_found() {
        assert!(CODES.is_sorted_by_key(|known| known.code));
        for known in CODES {
            assert_eq!(about(known.code), *known);
        }
        assert_eq!(about(9999).name, "UNKNOWN");
    }
}
