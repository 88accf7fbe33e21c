//! What an operator decides: the part of the configuration that the protocol depends on. Keys in backticks
//! are Kafka's own.

mod groups;

pub use groups::{
    Assignor, Bounded, ConsumerGroupSettings, MigrationPolicy, ShareGroupSettings,
    StreamsGroupSettings,
};

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use crate::ids::BrokerId;
use crate::names::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::security::{Authorizer, ScramCredential, ScramMechanism};
use crate::wire::Str;

/// When a record counts as stored on a broker.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum FlushPolicy {
    /// Once it is on stable storage (group commit). The default.
    Sync,
    /// Once the operating system has it, as Kafka does by default: a crash of the machine may lose
    /// acknowledged records.
    Os,
}

/// A listener for clients, and where those that come in by it are told to connect to (KIP-103).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Advertised {
    /// The listener's name, the same on all brokers.
    pub listener: String,
    /// A name or an address.
    pub host: String,
    /// The port.
    pub port: u16,
}

/// How a setting's value is written. The numbers are Kafka's.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[repr(i8)]
#[allow(missing_docs, reason = "the names are Kafka's")]
pub enum ValueType {
    Boolean = 1,
    String = 2,
    Int = 3,
    Short = 4,
    Long = 5,
    Double = 6,
    List = 7,
    Class = 8,
    /// It is never shown.
    Password = 9,
}

/// A setting of the broker, as clients are shown it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Setting {
    /// Kafka's name.
    pub name: String,
    /// What the operator wrote, if they did.
    pub value: Option<String>,
    /// What holds otherwise.
    pub default: Option<String>,
    /// How it is written.
    pub value_type: ValueType,
    /// What becomes of it here.
    pub about: String,
}

/// The configuration of a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// `node.id`.
    pub broker: BrokerId,
    /// `cluster.id`, if it is set.
    pub cluster_id: Option<Str>,
    /// `cluster.founding.enable`.
    pub may_found_cluster: bool,
    /// The feature level of a cluster that this node founds. It is no setting: only tests start below the latest level.
    pub initial_metadata_version: i16,
    /// `process.roles` includes `broker`. A node without that role registers no broker and stores no partitions.
    pub is_broker: bool,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// `advertised.listeners` of clients, in the order in which requests name them ([`crate::protocol::Client::listener`]).
    pub advertised: Vec<Advertised>,
    /// Every setting that a broker of Kafka has, by name, to be shown to clients.
    pub settings: Vec<Setting>,
    /// The loggers whose level can change at run time, each with its level at the start, unless it takes that of `root`.
    pub loggers: BTreeMap<Str, Option<Str>>,
    /// Where the logs are.
    pub log_dir: String,
    /// `flush`: ours.
    pub flush: FlushPolicy,
    /// `num.partitions`.
    pub partitions: i32,
    /// `default.replication.factor`.
    pub replication_factor: i16,
    /// `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// The properties file sets `num.partitions`.
    pub sets_partitions: bool,
    /// The properties file sets `default.replication.factor`.
    pub sets_replication_factor: bool,
    /// The properties file does not set `min.insync.replicas`, so the broker takes the value of the others.
    pub inherits_min_isr: bool,
    /// `acks.one.waits.for.isr`: from level 6 on, `acks=1` is served as `acks=all`.
    pub acks_one_waits_for_isr: bool,
    /// `log.retention.counts.arrival`: a segment expires only once its last record has been here for the retention time.
    pub retention_counts_arrival: bool,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
    /// `delete.topic.enable`.
    pub deletes_topics: bool,
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `log.segment.bytes`.
    pub segment_bytes: u32,
    /// `log.roll.ms`: the age at which a segment is closed, in milliseconds.
    pub segment_ms: i64,
    /// `log.retention.ms`: -1 for ever.
    pub retention_ms: i64,
    /// `log.retention.bytes`: -1 for any size.
    pub retention_bytes: i64,
    /// `log.retention.check.interval.ms`.
    pub retention_check_interval_ms: u32,
    /// `log.cleanup.policy`.
    pub cleanup_policy: String,
    /// `compression.type`.
    pub compression_type: String,
    /// `compression.gzip.level`.
    pub gzip_level: i32,
    /// `compression.lz4.level`.
    pub lz4_level: i32,
    /// `compression.zstd.level`.
    pub zstd_level: i32,
    /// `log.validate.compressed.batches`.
    pub validates_compressed_batches: bool,
    /// `max.decompressed.message.bytes`.
    pub max_decompressed_bytes: u32,
    /// `log.decompressed.batch.max.bytes`.
    pub max_decompressed_batch_bytes: usize,
    /// `log.lazy.open.threshold`: a broker with more replicas accepts clients before all its logs are open.
    pub lazy_open_threshold: u32,
    /// `log.cleaner.enable`.
    pub compaction: bool,
    /// `log.cleaner.backoff.ms`.
    pub compaction_check_interval_ms: u32,
    /// `log.cleaner.min.cleanable.ratio`.
    pub min_cleanable_ratio: String,
    /// `log.cleaner.min.compaction.lag.ms`.
    pub min_compaction_lag_ms: i64,
    /// `log.cleaner.max.compaction.lag.ms`.
    pub max_compaction_lag_ms: i64,
    /// `log.cleaner.delete.retention.ms`.
    pub delete_retention_ms: i64,
    /// `log.message.timestamp.type` is `LogAppendTime`: records have the time at which they were appended.
    pub log_append_time: bool,
    /// `log.message.timestamp.before.max.ms`.
    pub timestamp_before_ms: i64,
    /// `log.message.timestamp.after.max.ms`.
    pub timestamp_after_ms: i64,
    /// `message.max.bytes`.
    pub max_message_bytes: u32,
    /// `group.initial.rebalance.delay.ms`.
    pub group_initial_rebalance_delay_ms: u32,
    /// `group.min.session.timeout.ms`.
    pub group_min_session_timeout_ms: i32,
    /// `group.max.session.timeout.ms`.
    pub group_max_session_timeout_ms: i32,
    /// `group.max.size`.
    pub group_max_size: u32,
    /// `group.consumer.*`.
    pub consumer_groups: ConsumerGroupSettings,
    /// `offsets.commit.timeout.ms`: how long a coordinator's response waits for its record to be replicated.
    pub offsets_commit_timeout_ms: u32,
    /// `group.share.*`.
    pub share_groups: ShareGroupSettings,
    /// `group.streams.*`.
    pub streams_groups: StreamsGroupSettings,
    /// `offset.metadata.max.bytes`.
    pub offset_metadata_max_bytes: u32,
    /// `offsets.retention.minutes`, in milliseconds.
    pub offsets_retention_ms: i64,
    /// `offsets.retention.minutes` is unset, so that time only says which groups may be evicted.
    pub keeps_offsets: bool,
    /// `offsets.retention.check.interval.ms`; 0: never.
    pub offsets_retention_check_ms: u32,
    /// `producer.id.expiration.ms`: what a producer wrote last is remembered for so long, and until the next check.
    pub producer_id_expiration_ms: u32,
    /// `producer.id.expiration.check.interval.ms`.
    pub producer_id_check_ms: u32,
    /// `offsets.topic.num.partitions`.
    pub offsets_partitions: i32,
    /// `offsets.topic.segment.bytes`; `None`: as other topics have it.
    pub offsets_segment_bytes: Option<u32>,
    /// The fewest replicas with which `__consumer_offsets` is created. It gets up to `offsets.topic.replication.factor` if there are more brokers.
    pub offsets_replication_factor: i16,
    /// `offsets.topic.replication.factor`, not lowered to the number of voters.
    pub wanted_offsets_factor: i16,
    /// The properties file sets `offsets.topic.replication.factor`.
    pub sets_offsets_factor: bool,
    /// `transaction.state.log.num.partitions`.
    pub transactions_partitions: i32,
    /// `transaction.state.log.segment.bytes`; `None`: as other topics have it.
    pub transactions_segment_bytes: Option<u32>,
    /// The same for `__transaction_state` and `transaction.state.log.replication.factor`.
    pub transactions_replication_factor: i16,
    /// `transaction.state.log.min.isr`, at most the replication factor.
    pub transactions_min_insync_replicas: i32,
    /// `transaction.state.log.replication.factor`, not lowered to the number of voters.
    pub wanted_transactions_factor: i16,
    /// The properties file sets `transaction.state.log.replication.factor`.
    pub sets_transactions_factor: bool,
    /// `transaction.state.log.min.isr`, not lowered to the replication factor.
    pub wanted_transactions_min_isr: i32,
    /// `transaction.max.timeout.ms`: the longest that a producer may ask for.
    pub transaction_max_timeout_ms: i32,
    /// `transactional.id.expiration.ms`.
    pub transactional_id_expiration_ms: i64,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`: how often it is looked whether ids have expired.
    pub transactional_id_check_ms: u32,
    /// `broker.session.timeout.ms`: a broker that the controller has not heard of for this long is fenced, and others
    /// lead in its place.
    pub broker_session_timeout_ms: u32,
    /// `broker.heartbeat.interval.ms`. A broker that shows other signs of death, such as refused connections, is
    /// fenced after two missed ones.
    pub broker_heartbeat_interval_ms: u32,
    /// `auto.leader.rebalance.enable`.
    pub auto_leader_rebalance: bool,
    /// `leader.imbalance.check.interval.seconds`, in milliseconds.
    pub leader_imbalance_check_ms: u64,
    /// `auto.replica.rebalance.enable`: the controller moves replicas when a broker joins or stays dead.
    pub auto_replica_rebalance: bool,
    /// `auto.replica.rebalance.dead.broker.ms`: how long a broker must be fenced before its replicas move away.
    pub dead_broker_ms: u32,
    /// `replica.selector.class` is Kafka's `RackAwareReplicaSelector`: a leader sends consumers to a follower in their rack.
    pub rack_aware_fetch: bool,
    /// `log.flush.timeout.ms`: a log whose sync takes longer takes in nothing until it ends, and others lead. Kafka waits
    /// for ever.
    pub log_flush_timeout_ms: u32,
    /// `log.scrub.interval.ms`: the rest before each round in which all logs are read once more; 0 if there are none. Kafka has no such thing.
    pub scrub_interval_ms: u32,
    /// `replica.lag.time.max.ms`: a follower that has not caught up for this long leaves the in-sync set.
    pub replica_lag_time_max_ms: u32,
    /// `replica.fetch.wait.max.ms`.
    pub replica_fetch_wait_max_ms: u32,
    /// `replica.fetch.max.bytes`: of one partition.
    pub replica_fetch_max_bytes: u32,
    /// `replica.fetch.response.max.bytes`.
    pub replica_fetch_response_max_bytes: u32,
    /// Bytes appended to a log between two checkpoints: what a restart may have to read again.
    pub checkpoint_bytes: u64,
    /// Bytes of a log that are read back at a time, to load a coordinator or to find a time; more if a batch is larger.
    pub read_back_bytes: u32,
    /// Set if `authorizer.class.name` is. Without it, every client may do everything.
    pub authorizer: Option<Authorizer>,
    /// `sasl.scram.initial.users`: the active controller adds them if the cluster has never had a SCRAM credential.
    pub initial_users: Vec<(Str, ScramMechanism, ScramCredential)>,
    /// `controller.quota.window.num` times `controller.quota.window.size.seconds`, in milliseconds.
    pub mutation_burst_ms: u64,
    /// `remote.log.storage.url` is set.
    pub has_remote_storage: bool,
    /// `remote.log.manager.task.interval.ms`: how often a leader looks for segments to upload and to delete.
    pub remote_task_interval_ms: u32,
    /// `remote.log.sweep.interval.ms`: how often all directories of the object store are searched for orphans.
    pub remote_sweep_interval_ms: u32,
    /// `remote.log.manager.copier.thread.pool.size`: the uploads that may run at a time.
    pub remote_max_uploads: u32,
    /// `remote.log.storage.url` is set, but empty.
    pub has_turned_store_off: bool,
    /// `remote.log.delete.delay.ms`.
    pub remote_delete_delay_ms: i64,
    /// `log.local.retention.ms`.
    pub local_retention_ms: i64,
    /// `log.local.retention.bytes`.
    pub local_retention_bytes: i64,
    /// `log.remote.copy.lag.ms`.
    pub copy_lag_ms: i64,
    /// `log.remote.copy.lag.bytes`.
    pub copy_lag_bytes: i64,
}

/// The replication factor of an internal topic, as one node is configured.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct ReplicationFactor {
    pub(crate) key: &'static str,
    /// The properties file sets `key`.
    pub(crate) is_configured: bool,
    /// The setting's value.
    pub(crate) wanted: i16,
    /// It is lower than `wanted` on a static voter whose quorum has fewer voters, because those may be all the brokers there are.
    pub(crate) min: i16,
}

/// The default of `max.decompressed.message.bytes`, which limits nothing.
pub(crate) const ANY_RECORD: u32 = 2_147_483_639;

const DAY_MS: i64 = 24 * 3_600_000;
const WEEK_MS: i64 = 7 * DAY_MS;

impl Config {
    /// Returns true if this node leaves `min.insync.replicas` to the cluster.
    pub(crate) fn is_min_isr_unset(&self) -> bool {
        self.inherits_min_isr && self.min_insync_replicas == 1
    }

    /// The setting of this name, if Kafka has one.
    pub(crate) fn setting(&self, name: &str) -> Option<&Setting> {
        let at = self
            .settings
            .binary_search_by(|setting| setting.name.as_str().cmp(name));
        self.settings.get(at.ok()?)
    }

    /// Returns `None` unless `topic` is an internal one.
    pub(crate) fn internal_factor(&self, topic: &Str) -> Option<ReplicationFactor> {
        let factor = |key, is_configured, wanted: i16, min| ReplicationFactor {
            key,
            is_configured,
            wanted: wanted.max(min),
            min,
        };
        if *topic == OFFSETS_TOPIC {
            Some(factor(
                "offsets.topic.replication.factor",
                self.sets_offsets_factor,
                self.wanted_offsets_factor,
                self.offsets_replication_factor,
            ))
        } else if *topic == TRANSACTIONS_TOPIC {
            Some(factor(
                "transaction.state.log.replication.factor",
                self.sets_transactions_factor,
                self.wanted_transactions_factor,
                self.transactions_replication_factor,
            ))
        } else {
            None
        }
    }

    /// Kafka's defaults but for what is said here, for a broker that clients reach at `host:port`, by one listener.
    pub fn new(broker: BrokerId, host: &str, port: u16) -> Self {
        Self {
            broker,
            cluster_id: None,
            may_found_cluster: true,
            initial_metadata_version: crate::command::LATEST_METADATA_VERSION,
            is_broker: true,
            rack: None,
            advertised: Vec::from([Advertised {
                listener: "PLAINTEXT".into(),
                host: host.into(),
                port,
            }]),
            settings: Vec::new(),
            loggers: BTreeMap::new(),
            log_dir: String::new(),
            flush: FlushPolicy::Sync,
            partitions: 1,
            replication_factor: 1,
            min_insync_replicas: 1,
            sets_partitions: false,
            sets_replication_factor: false,
            inherits_min_isr: false,
            acks_one_waits_for_isr: false,
            retention_counts_arrival: false,
            unclean_leader_election: false,
            deletes_topics: true,
            auto_create_topics: true,
            segment_bytes: 1 << 30,
            segment_ms: WEEK_MS,
            retention_ms: WEEK_MS,
            retention_bytes: -1,
            retention_check_interval_ms: 300_000,
            cleanup_policy: "delete".into(),
            compression_type: "producer".into(),
            gzip_level: -1,
            lz4_level: 9,
            zstd_level: 3,
            validates_compressed_batches: false,
            max_decompressed_bytes: ANY_RECORD,
            max_decompressed_batch_bytes: 128 << 20,
            compaction: true,
            compaction_check_interval_ms: 15_000,
            min_cleanable_ratio: "0.5".into(),
            min_compaction_lag_ms: 0,
            max_compaction_lag_ms: i64::MAX,
            delete_retention_ms: DAY_MS,
            log_append_time: false,
            timestamp_before_ms: i64::MAX,
            timestamp_after_ms: 3_600_000,
            max_message_bytes: 1_048_588,
            group_initial_rebalance_delay_ms: 3_000,
            group_min_session_timeout_ms: 6_000,
            group_max_session_timeout_ms: 1_800_000,
            group_max_size: i32::MAX as u32,
            consumer_groups: Default::default(),
            offsets_commit_timeout_ms: 5_000,
            share_groups: Default::default(),
            streams_groups: Default::default(),
            offset_metadata_max_bytes: 4_096,
            offsets_retention_ms: WEEK_MS,
            keeps_offsets: true,
            offsets_retention_check_ms: 600_000,
            producer_id_expiration_ms: DAY_MS as u32,
            producer_id_check_ms: 600_000,
            offsets_partitions: 50,
            offsets_segment_bytes: None,
            offsets_replication_factor: 1,
            wanted_offsets_factor: 1,
            sets_offsets_factor: false,
            transactions_partitions: 50,
            transactions_segment_bytes: None,
            transactions_replication_factor: 1,
            transactions_min_insync_replicas: 1,
            wanted_transactions_factor: 1,
            sets_transactions_factor: false,
            wanted_transactions_min_isr: 1,
            transaction_max_timeout_ms: 900_000,
            transactional_id_expiration_ms: WEEK_MS,
            transactional_id_check_ms: 3_600_000,
            // Kafka's is 9 s, for brokers that collect garbage for seconds: ours do not, and a session that ends
            // by mistake costs an election, not data.
            broker_session_timeout_ms: 3_000,
            broker_heartbeat_interval_ms: 100,
            auto_leader_rebalance: true,
            // Kafka's is 5 min, which leaves one broker idle for that long after a restart.
            leader_imbalance_check_ms: 30_000,
            auto_replica_rebalance: false,
            dead_broker_ms: 900_000,
            rack_aware_fetch: false,
            log_flush_timeout_ms: 1_500,
            scrub_interval_ms: 3_600_000,
            lazy_open_threshold: 1_000,
            replica_lag_time_max_ms: 30_000,
            replica_fetch_wait_max_ms: 500,
            replica_fetch_max_bytes: 1 << 20,
            replica_fetch_response_max_bytes: 10 << 20,
            checkpoint_bytes: 64 << 20,
            read_back_bytes: 64 << 10,
            authorizer: None,
            initial_users: Vec::new(),
            mutation_burst_ms: 11_000,
            has_remote_storage: false,
            remote_task_interval_ms: 30_000,
            remote_sweep_interval_ms: 3_600_000,
            remote_max_uploads: 10,
            has_turned_store_off: false,
            remote_delete_delay_ms: 0,
            local_retention_ms: -2,
            local_retention_bytes: -2,
            copy_lag_ms: 0,
            copy_lag_bytes: -1,
        }
    }
}

/// What a node is born with.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Boot {
    /// Drawn at random at each start: tells this run of the broker from all others.
    pub incarnation: [u8; 16],
    /// The id that a new cluster gets, should this node be the one that founds it.
    pub new_cluster_id: [u8; 16],
    /// Names the data folder: who registers with it again is the same broker, restarted.
    pub directory: [u8; 16],
    /// The broker epoch of the run before, if that stopped in an orderly way: then nothing that it had is missing.
    pub stopped_epoch: Option<i64>,
}
