//! The settings of the group protocols.

use alloc::vec::Vec;

use crate::wire::Str;

/// `group.consumer.migration.policy`: how a group that has members may change its protocol. An empty group always may.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct MigrationPolicy {
    /// A classic group becomes a consumer group when a member joins with the consumer protocol.
    pub allows_upgrade: bool,
    /// A consumer group becomes a classic group when only classic members are left.
    pub allows_downgrade: bool,
}

/// The settings of consumer groups (KIP-848). Each field is the key `group.consumer.` followed by its name.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "the names are Kafka's")]
pub struct ConsumerGroupSettings {
    /// `group.coordinator.rebalance.protocols` contains `consumer`.
    pub is_enabled: bool,
    pub session_timeout_ms: u32,
    pub min_session_timeout_ms: u32,
    pub max_session_timeout_ms: u32,
    pub heartbeat_interval_ms: u32,
    /// `group.consumer.heartbeat.interval.ms` is set, so it is the interval itself and not its upper bound.
    pub has_fixed_heartbeat_interval: bool,
    pub min_heartbeat_interval_ms: u32,
    pub max_heartbeat_interval_ms: u32,
    pub max_size: u32,
    pub regex_refresh_interval_ms: u32,
    /// The first is the default.
    pub assignors: Vec<Assignor>,
    pub migration_policy: MigrationPolicy,
}

impl Default for ConsumerGroupSettings {
    fn default() -> Self {
        Self {
            is_enabled: true,
            session_timeout_ms: 45_000,
            min_session_timeout_ms: 45_000,
            max_session_timeout_ms: 60_000,
            heartbeat_interval_ms: 5_000,
            has_fixed_heartbeat_interval: false,
            min_heartbeat_interval_ms: 5_000,
            max_heartbeat_interval_ms: 15_000,
            max_size: i32::MAX as u32,
            regex_refresh_interval_ms: 600_000,
            assignors: Vec::from([Assignor::Uniform, Assignor::Range]),
            migration_policy: MigrationPolicy {
                allows_upgrade: true,
                allows_downgrade: true,
            },
        }
    }
}

/// A strategy that distributes partitions over the members of a group.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Assignor {
    /// Balances the members' total partition counts, and moves few partitions.
    Uniform,
    /// Balances each topic, co-partitions topics of equal size, and moves few partitions.
    Range,
}

impl Assignor {
    /// Returns the name that clients set in `group.remote.assignor`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// Returns the assignor that an entry of `group.consumer.assignors` names, by its short name or Kafka's class name.
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "uniform" | "org.apache.kafka.coordinator.group.assignor.UniformAssignor" => {
                Some(Self::Uniform)
            }
            "range" | "org.apache.kafka.coordinator.group.assignor.RangeAssignor" => {
                Some(Self::Range)
            }
            _ => None,
        }
    }
}

/// The settings of Streams groups (KIP-1071). Each field is the key `group.streams.` followed by its name.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "the names are Kafka's")]
pub struct StreamsGroupSettings {
    /// `group.coordinator.rebalance.protocols` contains `streams`.
    pub is_enabled: bool,
    pub session_timeout_ms: u32,
    pub min_session_timeout_ms: u32,
    pub max_session_timeout_ms: u32,
    pub heartbeat_interval_ms: u32,
    pub min_heartbeat_interval_ms: u32,
    pub max_heartbeat_interval_ms: u32,
    pub max_size: u32,
    pub num_standby_replicas: u32,
    pub max_standby_replicas: u32,
    pub initial_rebalance_delay_ms: u32,
    pub task_offset_interval_ms: u32,
    pub min_task_offset_interval_ms: u32,
}

impl Default for StreamsGroupSettings {
    fn default() -> Self {
        Self {
            is_enabled: true,
            session_timeout_ms: 45_000,
            min_session_timeout_ms: 45_000,
            max_session_timeout_ms: 60_000,
            heartbeat_interval_ms: 5_000,
            min_heartbeat_interval_ms: 5_000,
            max_heartbeat_interval_ms: 15_000,
            max_size: i32::MAX as u32,
            num_standby_replicas: 0,
            max_standby_replicas: 2,
            initial_rebalance_delay_ms: 3_000,
            task_offset_interval_ms: 60_000,
            min_task_offset_interval_ms: 15_000,
        }
    }
}

/// A broker's default for a group config, and the range that a group may choose from.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "the names say it")]
pub struct Bounded {
    pub default: u32,
    pub min: u32,
    pub max: u32,
}

/// The settings of share groups (KIP-932). Each field is the key `group.share.` followed by its name.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "the names are Kafka's")]
pub struct ShareGroupSettings {
    pub session_timeout_ms: Bounded,
    pub heartbeat_interval_ms: Bounded,
    pub record_lock_duration_ms: Bounded,
    pub delivery_count_limit: Bounded,
    pub partition_max_record_locks: Bounded,
    pub max_size: u32,
    pub max_share_sessions: u32,
    pub max_state_bytes: u64,
    /// `errors.deadletterqueue.topic.name.prefix`.
    pub dead_letter_prefix: Str,
    /// `group.share.keep.dead.letters`.
    pub keeps_dead_letters: bool,
    /// `group.share.start.at.subscription`.
    pub starts_at_subscription: bool,
}

impl Default for ShareGroupSettings {
    fn default() -> Self {
        let bounded = |default, min, max| Bounded { default, min, max };
        Self {
            session_timeout_ms: bounded(45_000, 45_000, 60_000),
            heartbeat_interval_ms: bounded(5_000, 5_000, 15_000),
            record_lock_duration_ms: bounded(30_000, 15_000, 60_000),
            delivery_count_limit: bounded(5, 2, 10),
            partition_max_record_locks: bounded(2_000, 100, 4_000),
            max_size: 200,
            max_share_sessions: 2_000,
            max_state_bytes: 256 << 20,
            dead_letter_prefix: Str::from_static("dlq."),
            keeps_dead_letters: false,
            starts_at_subscription: false,
        }
    }
}
