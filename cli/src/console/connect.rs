//! The console's connections to the cluster. They go to the bootstrap brokers of the command line, whatever a request says.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use highwater_client::{Client, ClientSecurity, Error, KnownBrokers};
use highwater_io_real::clock;
use highwater_security::sasl::{Login, Mechanism};

use super::schemas::Schemas;
use crate::reach::ConfigFile;

/// A page should report an outage rather than wait it out. Actions retry for the whole timeout.
const VIEW_RETRY_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a broker may take for a small Metadata request before the client prefers another.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// A client is replaced after this long, which bounds its caches and makes it authenticate again.
const CLIENT_LIFETIME: Duration = Duration::from_secs(300);

const MAX_IDLE_CLIENTS: usize = 4;

/// Makes clients.
#[derive(Clone)]
pub(super) struct Connector {
    /// Empty until the console listens, because a node's port may be unknown before.
    pub(super) bootstrap: String,
    pub(super) cluster_name: Option<String>,
    pub(super) schemas: Schemas,
    pub(super) timeout: Duration,
    /// What users can log in with. Empty if they do not log in.
    pub(super) mechanisms: Vec<Mechanism>,
    client_id: String,
    security: ClientSecurity,
    /// Outlasts the clients, so that a new one finds the cluster while its bootstrap brokers are down.
    known_brokers: KnownBrokers,
}

/// Returns true if the config has a client certificate, which would be the principal on a listener without SASL.
pub(super) fn has_certificate(config: &ConfigFile) -> bool {
    let keys = ["ssl.keystore.location", "ssl.keystore.key"];
    config.protocol().has_tls && keys.iter().any(|key| config.get(key).is_some())
}

impl Connector {
    pub(super) fn new(
        config: &ConfigFile,
        skips_login: bool,
        timeout: Duration,
    ) -> Result<Self, String> {
        let (mut shared, mut mechanisms) = (config.clone(), Vec::new());
        let protocol = config.protocol();
        if protocol.has_sasl && !skips_login {
            mechanisms = password_mechanisms(config)?;
            // The file's own credentials are dropped, so that no request can run with them.
            shared.pairs.retain(|key, _| !key.starts_with("sasl."));
            let transport = if protocol.has_tls { "SSL" } else { "PLAINTEXT" };
            shared
                .pairs
                .insert("security.protocol".into(), transport.into());
        }
        Ok(Self {
            bootstrap: String::new(),
            cluster_name: None,
            schemas: Schemas::default(),
            timeout,
            mechanisms,
            client_id: config
                .get("client.id")
                .unwrap_or("highwater-console")
                .to_owned(),
            security: shared.security()?,
            known_brokers: KnownBrokers::default(),
        })
    }

    pub(super) fn has_login(&self) -> bool {
        !self.mechanisms.is_empty()
    }

    /// Returns a connector for a user, or `None` if the console does not offer the mechanism.
    pub(super) fn for_user(&self, mechanism: &str, user: &str, password: &str) -> Option<Self> {
        let mechanism = self.mechanisms.iter().find(|one| one.name() == mechanism)?;
        let mut connector = self.clone();
        connector.security.sasl = Some(Arc::new(Login::with_password(*mechanism, user, password)?));
        Some(connector)
    }

    pub(super) fn client(&self) -> Result<Client, Error> {
        let mut client = Client::new(&self.bootstrap, &self.client_id, self.timeout)?;
        client.set_security(self.security.clone());
        client.set_known_brokers(self.known_brokers.clone());
        Ok(client)
    }
}

/// Returns the file's `sasl.mechanism`, or else all that take a password, the strongest first.
fn password_mechanisms(config: &ConfigFile) -> Result<Vec<Mechanism>, String> {
    let named = config.get("sasl.mechanism");
    let all = Mechanism::ALL.into_iter().rev();
    let usable = all.filter(|one| {
        *one != Mechanism::OAuthBearer
            && named.is_none_or(|name| name.eq_ignore_ascii_case(one.name()))
    });
    let usable = Vec::from_iter(usable);
    if usable.is_empty() {
        return Err(format!(
            "{}: users log in to the console with a password, so sasl.mechanism must be SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN; \
             see docs/console.md#access",
            config.name
        ));
    }
    Ok(usable)
}

/// The idle clients of one principal, each with the time at which it expires.
pub(super) struct Pool {
    connector: Connector,
    idle: RefCell<Vec<(Client, Duration)>>,
}

impl Pool {
    pub(super) fn new(connector: Connector) -> Self {
        let idle = RefCell::default();
        Self { connector, idle }
    }

    /// Runs `work` with a client of its own. If `work` is cancelled, the client is dropped with its unfinished requests.
    pub(super) async fn with<T, E: From<Error>>(
        &self,
        work: impl AsyncFnOnce(&mut Client) -> Result<T, E>,
    ) -> Result<T, E> {
        let now = clock::mono();
        self.idle.borrow_mut().retain(|(_, expiry)| now < *expiry);
        let idle = self.idle.borrow_mut().pop();
        let (mut client, expiry) = match idle {
            Some(idle) => idle,
            None => (self.connector.client()?, now + CLIENT_LIFETIME),
        };
        client.drop_closed_connections();
        // Otherwise one hung broker would cost every client, and so every page, the whole timeout.
        client.set_timeout(PROBE_TIMEOUT.min(self.connector.timeout));
        if let Err(error @ Error::Refused { .. }) = client.brokers().await {
            return Err(error.into());
        }
        client.set_timeout(self.connector.timeout);
        client.set_retry_timeout(VIEW_RETRY_TIMEOUT);
        let result = work(&mut client).await;
        let mut idle = self.idle.borrow_mut();
        if idle.len() < MAX_IDLE_CLIENTS {
            idle.push((client, expiry));
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_credentials_of_the_file_are_used_only_without_a_login() {
        let jaas = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";"#;
        let pairs = [
            ("security.protocol", "SASL_PLAINTEXT"),
            ("sasl.mechanism", "PLAIN"),
            ("sasl.jaas.config", jaas),
        ];
        let config = ConfigFile {
            name: "file".to_owned(),
            pairs: pairs
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .into(),
        };
        let with_login = Connector::new(&config, false, Duration::ZERO).unwrap();
        assert!(with_login.has_login() && with_login.security.sasl.is_none());
        assert!(with_login.for_user("PLAIN", "c", "d").is_some());
        assert!(with_login.for_user("SCRAM-SHA-256", "c", "d").is_none());
        let shared = Connector::new(&config, true, Duration::ZERO).unwrap();
        assert!(!shared.has_login() && shared.security.sasl.is_some());
    }
}
