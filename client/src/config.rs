//! Settings of a producer or a consumer.

use std::time::Duration;

use highwater_core::records::Compression;
use highwater_security::ClientSecurity;

use crate::client::Client;
use crate::error::Error;
use crate::fetcher::Isolation;
use crate::known_brokers::KnownBrokers;
use crate::partitioner::Partitioner;
use crate::produce::Acks;

/// `partition.assignment.strategy`: how a consumer group moves partitions between its members.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum Assignor {
    /// The consumer gives up all partitions at each rebalance. As Kafka's Java consumer does, it also offers `cooperative-sticky`, so it
    /// can join a group that uses that.
    #[default]
    Range,
    /// The consumer keeps the partitions that do not move, with their positions (KIP-429).
    CooperativeSticky,
}

/// `auto.offset.reset`: where a member starts in a partition for which its group has no offset.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum OffsetReset {
    /// At the first record.
    #[default]
    Earliest,
    /// After the last record. The consumer commits that offset at once, so that a rebalance, a rewind or a restart skips nothing more.
    Latest,
}

/// Settings for a [`KafkaProducer`](crate::KafkaProducer) or a [`KafkaConsumer`](crate::KafkaConsumer).
///
/// ```
/// use std::time::Duration;
///
/// let mut config = highwater_client::Config::new("localhost:9092");
/// config.session_timeout = Duration::from_secs(10);
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// `bootstrap.servers`: `HOST:PORT`, or several with commas between them.
    pub bootstrap_servers: String,
    /// `client.id`.
    pub client_id: String,
    /// `request.timeout.ms`: how long to wait for one response. The default is 30 s.
    pub request_timeout: Duration,
    /// How long to retry a request after its first retriable error, like `delivery.timeout.ms`. The default is 2 min.
    pub retry_timeout: Duration,
    /// `transaction.timeout.ms`. The default is 60 s.
    pub transaction_timeout: Duration,
    /// `session.timeout.ms`. The group evicts a consumer whose heartbeats stop for this long. The default is 45 s.
    pub session_timeout: Duration,
    /// `max.poll.interval.ms`: a consumer leaves its group if the application does not poll for this long. Until then it sends
    /// heartbeats in the background. A rebalance also waits this long for it, and at least a minute. With the default, `None`, the
    /// consumer leaves after 5 min, and a rebalance waits for one.
    pub max_poll_interval: Option<Duration>,
    /// `partition.assignment.strategy`. The default is [`Assignor::Range`].
    pub assignor: Assignor,
    /// `group.instance.id`, which must be unique in the group (KIP-345). A consumer with one does not leave when it closes, and a
    /// successor with the same ID gets its partitions without a rebalance, within [`Self::session_timeout`].
    pub group_instance_id: Option<String>,
    /// `auto.offset.reset`. The default is [`OffsetReset::Earliest`].
    pub auto_offset_reset: OffsetReset,
    /// `isolation.level`. The default is `read_committed`, as in librdkafka.
    pub isolation: Isolation,
    /// `max.poll.records`. The default is 500, and 0 counts as 1.
    pub max_poll_records: usize,
    /// `acks`. The default is [`Acks::All`]. Any other value can lose records, and turns idempotence off.
    pub acks: Acks,
    /// `enable.idempotence`. The default is true. Without it, a retry can duplicate and reorder records.
    pub enable_idempotence: bool,
    /// `partitioner`. The default is [`Partitioner::Java`], which differs from librdkafka's.
    pub partitioner: Partitioner,
    /// `compression.type`. The default is none.
    pub compression: Compression,
    /// `linger.ms`: how long a batch that is not full waits for more records. The default is 0. Batches still form then, from
    /// the records that arrive while the producer is busy.
    pub linger: Duration,
    /// `batch.size`: the limit on a batch before compression, in bytes. A larger record gets its own batch. The default is 16 KiB.
    /// Keep it below the topic's `max.message.bytes`, because the producer does not split a rejected batch.
    pub batch_size: usize,
    /// `buffer.memory`: the limit on the bytes of records that have no outcome yet. Further sends wait. The default is 32 MiB.
    pub buffer_memory: usize,
    /// `max.in.flight.requests.per.connection`, for Produce requests. The default and the maximum is 5, and 0 counts as 1.
    pub max_in_flight: usize,
    /// TLS and SASL, from [`ClientSecurity::from_properties`]. The default is plaintext.
    pub security: ClientSecurity,
    /// Makes a consumer's polls fail where they would skip records. The default is false.
    ///
    /// A position before the log start gives `OFFSET_OUT_OF_RANGE` until a seek, as with `auto.offset.reset=none`. A topic that was
    /// deleted and created again gives `INCONSISTENT_TOPIC_ID` until the next rebalance, if the brokers fetch by topic ID (KIP-516).
    pub strict_positions: bool,
    /// With [`Acks::None`], a send waits until the broker has read the request, so that an exit cannot discard it.
    #[doc(hidden)]
    pub waits_until_read: bool,
    /// Shared by all clients of this value and of its clones.
    #[doc(hidden)]
    pub known_brokers: KnownBrokers,
}

impl Config {
    /// Returns the default settings for a cluster.
    pub fn new(bootstrap_servers: &str) -> Self {
        Self {
            bootstrap_servers: bootstrap_servers.to_owned(),
            client_id: "highwater-client".to_owned(),
            request_timeout: Duration::from_secs(30),
            retry_timeout: Duration::from_secs(120),
            transaction_timeout: Duration::from_secs(60),
            session_timeout: Duration::from_secs(45),
            max_poll_interval: None,
            assignor: Assignor::Range,
            group_instance_id: None,
            auto_offset_reset: OffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            max_poll_records: 500,
            acks: Acks::All,
            enable_idempotence: true,
            partitioner: Partitioner::Java,
            compression: Compression::None,
            linger: Duration::ZERO,
            batch_size: 16 << 10,
            buffer_memory: 32 << 20,
            max_in_flight: 5,
            security: ClientSecurity::default(),
            strict_positions: false,
            waits_until_read: false,
            known_brokers: KnownBrokers::default(),
        }
    }

    /// Returns a low-level client with these addresses and timeouts. It retries even if no broker has responded yet.
    ///
    /// # Errors
    /// If `bootstrap_servers` is malformed.
    #[doc(hidden)]
    pub fn client(&self) -> Result<Client, Error> {
        let mut client = Client::new(
            &self.bootstrap_servers,
            &self.client_id,
            self.request_timeout,
        )?;
        client.retry_timeout = self.retry_timeout;
        client.set_security(self.security.clone());
        client.set_known_brokers(self.known_brokers.clone());
        client.insist();
        Ok(client)
    }
}
