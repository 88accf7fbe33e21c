//! Settings of a producer or a consumer.

use std::time::Duration;

use highwater_security::ClientSecurity;

use crate::client::Client;
use crate::error::Error;
use crate::fetcher::Isolation;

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
    /// `session.timeout.ms`. The default is 45 s. Only `poll` sends heartbeats, so poll again within half of this time.
    pub session_timeout: Duration,
    /// `isolation.level`. The default is `read_committed`, as in librdkafka.
    pub isolation: Isolation,
    /// `max.poll.records`. The default is 500, and 0 counts as 1.
    pub max_poll_records: usize,
    /// TLS and SASL, from [`ClientSecurity::from_properties`]. The default is plaintext.
    pub security: ClientSecurity,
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
            isolation: Isolation::ReadCommitted,
            max_poll_records: 500,
            security: ClientSecurity::default(),
        }
    }

    /// Returns a low-level client with these addresses and timeouts. It retries even if no broker has responded yet.
    ///
    /// # Errors
    /// If `bootstrap_servers` is malformed.
    pub fn client(&self) -> Result<Client, Error> {
        let mut client = Client::new(
            &self.bootstrap_servers,
            &self.client_id,
            self.request_timeout,
        )?;
        client.retry_timeout = self.retry_timeout;
        client.set_security(self.security.clone());
        client.insist();
        Ok(client)
    }
}
