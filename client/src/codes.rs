//! Kafka's error codes as a client sees them: their names, which of them pass, what they mean and what to do about them.

/// What a client should know of an error code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Code {
    /// The number on the wire.
    pub code: i16,
    /// The name that Kafka gives it.
    pub name: &'static str,
    /// It may well pass: try again, after a look at who leads now.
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

const PASSES: bool = true;
const STAYS: bool = false;

const NO_LEADER: &str = "nobody leads it at the moment";
const NO_COORDINATOR: &str = "the group's coordinator is not ready";
pub(crate) const BROKERS: &str = "see which brokers are up, and what their logs say";
const FORBIDDEN: &str = "this client may not do that";
const ASK: &str = "ask who runs the cluster";
const STOP: &str = "stop its consumers first";

/// Ascending by code. What is missing cannot come of anything that this client asks.
#[rustfmt::skip]
const CODES: &[Code] = &[
    code(-1, "UNKNOWN_SERVER_ERROR", STAYS, "the broker failed", "its log says more"),
    code(1, "OFFSET_OUT_OF_RANGE", STAYS, "the log does not reach there", "begin at its start, or at its end"),
    code(2, "CORRUPT_MESSAGE", PASSES, "the batch was damaged on its way", ""),
    code(3, "UNKNOWN_TOPIC_OR_PARTITION", STAYS, "there is no such topic or partition", "list the topics to see the names"),
    code(5, "LEADER_NOT_AVAILABLE", PASSES, NO_LEADER, BROKERS),
    code(6, "NOT_LEADER_OR_FOLLOWER", PASSES, NO_LEADER, BROKERS),
    code(7, "REQUEST_TIMED_OUT", PASSES, "the cluster did not manage it in time", BROKERS),
    code(8, "BROKER_NOT_AVAILABLE", PASSES, NO_LEADER, BROKERS),
    code(9, "REPLICA_NOT_AVAILABLE", PASSES, NO_LEADER, BROKERS),
    code(10, "MESSAGE_TOO_LARGE", STAYS, "it is larger than the topic takes", "raise the topic's max.message.bytes, or send less at a time"),
    code(13, "NETWORK_EXCEPTION", PASSES, "the brokers could not reach each other", BROKERS),
    code(14, "COORDINATOR_LOAD_IN_PROGRESS", PASSES, NO_COORDINATOR, "try again"),
    code(15, "COORDINATOR_NOT_AVAILABLE", PASSES, NO_COORDINATOR, BROKERS),
    code(16, "NOT_COORDINATOR", PASSES, NO_COORDINATOR, BROKERS),
    code(17, "INVALID_TOPIC_EXCEPTION", STAYS, "no topic can have that name", "use up to 249 letters, digits, '.', '_' and '-'"),
    code(18, "RECORD_LIST_TOO_LARGE", STAYS, "it is larger than a segment", "send less at a time"),
    code(19, "NOT_ENOUGH_REPLICAS", PASSES, "fewer replicas are in sync than min.insync.replicas asks for", BROKERS),
    code(20, "NOT_ENOUGH_REPLICAS_AFTER_APPEND", PASSES, "fewer replicas are in sync than min.insync.replicas asks for", BROKERS),
    code(22, "ILLEGAL_GENERATION", STAYS, "the group has gone on without this member", "join again"),
    code(23, "INCONSISTENT_GROUP_PROTOCOL", STAYS, "the group's members share out partitions in another way, or are no consumers", "read without a group, or in another"),
    code(24, "INVALID_GROUP_ID", STAYS, "no group can have that name", "do not leave it empty"),
    code(25, "UNKNOWN_MEMBER_ID", STAYS, "only members of the group can do that, and it has some", STOP),
    code(26, "INVALID_SESSION_TIMEOUT", STAYS, "the cluster wants members to be given up sooner, or later", ASK),
    code(27, "REBALANCE_IN_PROGRESS", STAYS, "the group is sharing out its partitions anew", "try again"),
    code(29, "TOPIC_AUTHORIZATION_FAILED", STAYS, FORBIDDEN, ASK),
    code(30, "GROUP_AUTHORIZATION_FAILED", STAYS, FORBIDDEN, ASK),
    code(31, "CLUSTER_AUTHORIZATION_FAILED", STAYS, FORBIDDEN, ASK),
    code(32, "INVALID_TIMESTAMP", STAYS, "the topic does not take records of that time", "see that the clocks are right"),
    code(35, "UNSUPPORTED_VERSION", STAYS, "the cluster cannot do that", "see its version"),
    code(36, "TOPIC_ALREADY_EXISTS", STAYS, "there is a topic of that name", "choose another, or delete it first"),
    code(37, "INVALID_PARTITIONS", STAYS, "it cannot have so many partitions", "add some: none is ever taken away"),
    code(38, "INVALID_REPLICATION_FACTOR", STAYS, "it cannot have so many replicas", "have no more than brokers are up"),
    code(40, "INVALID_CONFIG", STAYS, "there is no such setting, or it cannot have that value", "show the configs to see what there is"),
    code(41, "NOT_CONTROLLER", PASSES, "the cluster has no controller at the moment", BROKERS),
    code(42, "INVALID_REQUEST", STAYS, "the cluster does not take that", ""),
    code(44, "POLICY_VIOLATION", STAYS, "a rule of the cluster forbids that", ASK),
    code(45, "OUT_OF_ORDER_SEQUENCE_NUMBER", STAYS, "records before these were lost, or not taken", "see the brokers' logs"),
    code(46, "DUPLICATE_SEQUENCE_NUMBER", STAYS, "the records are there already", ""),
    code(47, "INVALID_PRODUCER_EPOCH", STAYS, "another producer has taken this one's place", "begin anew"),
    code(51, "CONCURRENT_TRANSACTIONS", PASSES, "a transaction is yet to end", "try again"),
    code(56, "KAFKA_STORAGE_ERROR", PASSES, "the broker's disk fails", "its log says more"),
    code(59, "UNKNOWN_PRODUCER_ID", STAYS, "the log has forgotten this producer", "begin anew"),
    code(68, "NON_EMPTY_GROUP", STAYS, "the group has members", STOP),
    code(69, "GROUP_ID_NOT_FOUND", STAYS, "there is no such group", "list the groups to see the names"),
    code(72, "LISTENER_NOT_FOUND", PASSES, "the leader has no listener of the kind that this client came in by", ASK),
    code(73, "TOPIC_DELETION_DISABLED", STAYS, "the cluster's delete.topic.enable is false", ASK),
    code(74, "FENCED_LEADER_EPOCH", PASSES, NO_LEADER, BROKERS),
    code(75, "UNKNOWN_LEADER_EPOCH", PASSES, NO_LEADER, BROKERS),
    code(76, "UNSUPPORTED_COMPRESSION_TYPE", STAYS, "the cluster does not know that codec", "choose another"),
    code(78, "OFFSET_NOT_AVAILABLE", PASSES, "the new leader does not know yet where the log ends", "try again"),
    code(79, "MEMBER_ID_REQUIRED", STAYS, "a member joins under the id that it was given", ""),
    code(80, "PREFERRED_LEADER_NOT_AVAILABLE", STAYS, "the preferred replica is down, or not in sync", BROKERS),
    code(81, "GROUP_MAX_SIZE_REACHED", STAYS, "the group takes no more members", ASK),
    code(82, "FENCED_INSTANCE_ID", STAYS, "another member has taken this one's place", ""),
    code(83, "ELIGIBLE_LEADERS_NOT_AVAILABLE", STAYS, "no replica is up whose log can be used", BROKERS),
    code(84, "ELECTION_NOT_NEEDED", STAYS, "it has that leader already", ""),
    code(86, "GROUP_SUBSCRIBED_TO_TOPIC", STAYS, "the group reads that topic", STOP),
    code(87, "INVALID_RECORD", STAYS, "the topic does not take such records", "a compacted topic wants keys"),
    code(88, "UNSTABLE_OFFSET_COMMIT", PASSES, "a transaction is yet to commit its offsets", "try again"),
    code(89, "THROTTLING_QUOTA_EXCEEDED", PASSES, "the cluster asks its clients to slow down", "try again"),
    code(100, "UNKNOWN_TOPIC_ID", PASSES, "the topic was deleted and made again", "try again"),
    code(103, "INCONSISTENT_TOPIC_ID", PASSES, "the topic was deleted and made again", "try again"),
];

/// What is known of an error code.
pub fn about(code: i16) -> Code {
    let found = CODES.binary_search_by_key(&code, |known| known.code);
    let unknown = Code {
        code,
        name: "UNKNOWN",
        passes: false,
        means: "it was refused",
        next: "Kafka's documentation lists the codes",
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
