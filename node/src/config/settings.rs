//! What an operator decides, from the command line or from a `server.properties`.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;

use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::{BrokerId, Config, FlushPolicy};
use highwater_security::Keys;
use highwater_security::tls::{Role, Tls};

use super::security::SecuritySettings;
use crate::io::store::{Location, Store};

/// The default limit of one TCP connect. After a lost SYN, a new attempt is faster than the kernel's exponential backoff.
pub(crate) const CONNECT_TIMEOUT_MS: u32 = 1_000;

/// The default of `log.journal.bytes`.
pub(crate) const DEFAULT_JOURNAL_BYTES: u64 = 1 << 30;

/// The key with which the operator accepts a controller listener that does not authenticate.
pub(crate) const ALLOW_UNPROTECTED: &str = "controller.listener.allow.unprotected";

/// A listener for clients (KIP-103).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listener {
    /// Its name, by which brokers know each other's.
    pub name: String,
    /// `HOST:PORT` to listen on; without a host, on every address. Port 0 lets the system choose.
    pub listen: String,
    /// `HOST:PORT` that clients are told, if it is not the one that is listened on.
    pub advertise: Option<String>,
}

impl Listener {
    /// A listener of this name.
    pub fn new(name: &str, listen: &str, advertise: Option<String>) -> Self {
        Self {
            name: name.to_owned(),
            listen: listen.to_owned(),
            advertise,
        }
    }
}

/// The most connections of clients that may be open at a time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MaxConnections {
    /// Together. Who comes when there are as many waits until one goes.
    pub all: u32,
    /// Of every address. Who has as many is turned away.
    pub of_address: u32,
    /// Of those that have a number of their own.
    pub of: BTreeMap<IpAddr, u32>,
}

impl Default for MaxConnections {
    /// Kafka's: as good as any number.
    fn default() -> Self {
        Self {
            all: i32::MAX as u32,
            of_address: i32::MAX as u32,
            of: BTreeMap::new(),
        }
    }
}

/// The settings of tiered storage that the core does not need.
#[derive(Clone, Debug)]
pub struct RemoteSettings {
    /// `remote.log.storage.*`. It is used only if `Config::has_remote_storage`.
    pub location: Location,
    /// `remote.log.cache.bytes`.
    pub cache_bytes: u32,
    /// The bytes of an object that have one checksum, and that one fetch returns.
    pub chunk_bytes: u32,
}

impl Default for RemoteSettings {
    fn default() -> Self {
        Self {
            location: Location::default(),
            cache_bytes: 32 << 20,
            chunk_bytes: 1 << 20,
        }
    }
}

/// The settings of a node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Where the logs are.
    pub data: PathBuf,
    /// `listeners` of clients, and `advertised.listeners`: at least one on a broker.
    pub listeners: Vec<Listener>,
    /// The name of this machine: what clients are told if there is no host in either address.
    pub host_name: String,
    /// What the protocol depends on. Who is told which addresses is found out at the start.
    pub config: Config,
    /// `process.roles` includes `controller`.
    pub is_controller: bool,
    /// `controller.quorum.voters`: the voters that found the cluster, and their addresses. If this and `bootstrap_servers` are empty, the
    /// node founds a cluster alone.
    pub voters: BTreeMap<i32, String>,
    /// `controller.quorum.bootstrap.servers`: where to look for the active controller.
    pub bootstrap_servers: Vec<String>,
    /// `HOST:PORT` to listen on for the other nodes. A node without it cannot be joined.
    pub brokers_listen: Option<String>,
    /// `HOST:PORT` that the other nodes are told, if it is not `brokers_listen`. Port 0 stands for the bound port.
    pub brokers_advertise: Option<String>,
    /// `metrics.listen`: `HOST:PORT` at which operators are shown how the node is; `None`: nowhere.
    pub metrics_listen: Option<String>,
    /// `controller.quorum.election.timeout.ms`.
    pub election_timeout_ms: u32,
    /// `controller.quorum.request.timeout.ms`.
    pub quorum_request_timeout_ms: u32,
    /// `socket.connection.setup.timeout.ms`: the limit of one TCP connect to another broker, without the name lookup.
    pub connect_timeout_ms: u32,
    /// `socket.request.max.bytes`.
    pub max_request_bytes: u32,
    /// Bytes of requests, of each of three sizes, that may be arriving or in work at a time; no more is read from sockets
    /// beyond it.
    pub in_flight_bytes: u32,
    /// `connections.max.idle.ms`; negative: connections of clients may be idle for ever.
    pub connections_max_idle_ms: i64,
    /// Connections of clients that may be open at a time.
    pub max_connections: MaxConnections,
    /// `max.connection.creation.rate`: new client connections per second.
    pub max_connection_rate: u32,
    /// `quota.window.num`.
    pub quota_windows: u32,
    /// `quota.window.size.seconds`.
    pub quota_window_seconds: u32,
    /// TLS and SASL.
    pub security: SecuritySettings,
    /// `replica.socket.timeout.ms`: a call to another broker that is not answered for so long, beyond what it asked to
    /// wait, is lost.
    pub replica_socket_timeout_ms: u32,
    /// Bytes of a log that recovery reads, or writes again, at a time.
    pub recovery_piece_bytes: u32,
    /// `log.cleaner.dedupe.buffer.size`: bytes that the keys of a log may take while it is compacted.
    pub compaction_key_bytes: usize,
    /// Inputs that the shard takes at most before it writes and answers.
    pub turn_inputs: usize,
    /// After so many entries of the metadata log a snapshot takes their place.
    pub metadata_snapshot_entries: u64,
    /// Changes of the metadata log that are written and synced together, at most.
    pub metadata_batch_stores: usize,
    /// Bytes of the metadata log that a voter is sent at a time, more or less.
    pub metadata_frame_bytes: usize,
    /// Files of segments that are kept open, at most, and as many that answers are made from: the kernel's memory goes into each.
    pub open_files: u64,
    /// `log.scrub.bytes.per.second`: how fast logs are read once more; not 0.
    pub scrub_bytes_per_second: u32,
    /// `num.network.threads`. With 1, plaintext connections run on the core's thread.
    pub network_threads: usize,
    /// `num.io.threads`. With 1 and `flush=os`, the core's thread writes the segments.
    pub io_threads: usize,
    /// The fewest queued bytes that are worth the switch to an I/O thread.
    pub io_thread_min_bytes: u64,
    /// `log.journal.bytes`: the maximum size of the write-ahead journal on disk. With the default, the size follows the active
    /// partitions. 0 disables it.
    pub journal_bytes: u64,
    /// Tiered storage.
    pub remote: RemoteSettings,
    /// `KAFKA_CREATE_TOPICS`: the topics to create at each start, unless they exist.
    pub initial_topics: Vec<CreatableTopic>,
    /// Why the node must not found a data directory, each with its cure. With an existing directory these are warnings.
    pub founding_refusals: Vec<String>,
    /// Whether the shard checks the whole of its node after every few turns, and panics at what does not hold. For
    /// simulations: it costs a walk over all partitions.
    pub deep_checks: bool,
    /// Is shown the node after every turn. For simulations: they judge what no client could tell.
    pub witness: Option<fn(&highwater_core::Node)>,
}

/// Returns the default size of each pool: half of the cores, up to 16.
fn default_threads() -> usize {
    (crate::io::process::cores() / 2).clamp(1, 16)
}

impl Settings {
    /// Opens the object store, with its trust store or else the system's certificates.
    pub fn open_store(&self) -> std::io::Result<Store> {
        let configured = self.security.store.as_ref();
        Store::open_with_tls(
            &self.remote.location,
            configured.is_some(),
            &|| match configured {
                Some(tls) => tls.client_config(),
                // This fails only in a build without the feature `tls`.
                None => Tls::load(&Keys::new(&BTreeMap::new()), Role::Client)
                    .ok()?
                    .client_config(),
            },
        )
    }

    /// The defaults, for a node with its data at `data` that listens on `listen`.
    pub fn new(data: PathBuf, listen: &str) -> Self {
        let mut config = Config::new(BrokerId(1), "localhost", 0);
        config.settings = crate::config::properties::defaults();
        config.inherits_min_isr = true;
        config.replication_factor = highwater_core::metadata::DEFAULT_REPLICAS;
        config.acks_one_waits_for_isr = true;
        config.retention_counts_arrival = true;
        config.share_groups.keeps_dead_letters = true;
        config.share_groups.starts_at_subscription = true;
        config.validates_compressed_batches = true;
        config.remote_delete_delay_ms = 24 * 3_600_000;
        (
            config.wanted_offsets_factor,
            config.wanted_transactions_factor,
        ) = (3, 3);
        config.wanted_transactions_min_isr = 2;
        config.offsets_segment_bytes = Some(crate::config::properties::COORDINATORS_SEGMENT);
        config.transactions_segment_bytes = Some(crate::config::properties::COORDINATORS_SEGMENT);
        Self {
            data,
            listeners: vec![Listener::new("PLAINTEXT", listen, None)],
            host_name: "localhost".to_owned(),
            config,
            voters: BTreeMap::new(),
            is_controller: true,
            bootstrap_servers: Vec::new(),
            brokers_listen: None,
            brokers_advertise: None,
            metrics_listen: None,
            election_timeout_ms: 1_000,
            quorum_request_timeout_ms: 5_000,
            connect_timeout_ms: CONNECT_TIMEOUT_MS,
            max_request_bytes: 100 << 20,
            in_flight_bytes: 64 << 20,
            connections_max_idle_ms: 600_000,
            max_connections: MaxConnections::default(),
            max_connection_rate: i32::MAX as u32,
            quota_windows: 11,
            quota_window_seconds: 1,
            security: SecuritySettings::default(),
            replica_socket_timeout_ms: 30_000,
            recovery_piece_bytes: 1 << 20,
            compaction_key_bytes: 128 << 20,
            turn_inputs: 512,
            metadata_snapshot_entries: 1000,
            metadata_batch_stores: 1024,
            metadata_frame_bytes: 8 << 20,
            open_files: 16_384,
            scrub_bytes_per_second: 4 << 20,
            network_threads: default_threads(),
            io_threads: default_threads(),
            io_thread_min_bytes: 32 << 10,
            journal_bytes: DEFAULT_JOURNAL_BYTES,
            remote: RemoteSettings::default(),
            initial_topics: Vec::new(),
            founding_refusals: Vec::new(),
            deep_checks: false,
            witness: None,
        }
    }

    /// Settings from the text of Kafka's `server.properties`, on the machine `host`, and warnings about what is not
    /// heeded.
    ///
    /// # Errors
    /// What is wrong in it, and what to do about it.
    pub fn from_properties(text: &str, host: &str) -> Result<(Self, Vec<String>), SettingsError> {
        let mut properties = super::properties::Properties::default();
        properties.read_file("properties", text.as_bytes())?;
        properties.into_settings(host)
    }

    /// Sets the flush policy by its name.
    ///
    /// # Errors
    /// If there is no such policy.
    pub fn set_flush(&mut self, policy: &str) -> Result<(), SettingsError> {
        self.config.flush = match policy {
            "sync" => FlushPolicy::Sync,
            "os" => FlushPolicy::Os,
            other => {
                return Err(SettingsError(format!(
                    "flush={other}: must be 'sync' or 'os'"
                )));
            }
        };
        Ok(())
    }

    /// Returns true if the settings name no other node.
    pub(crate) fn is_standalone(&self) -> bool {
        self.bootstrap_servers.is_empty()
            && self.voters.keys().all(|id| *id == self.config.broker.0)
    }

    /// Returns the address that other nodes are told, given the port that was bound.
    pub(crate) fn peer_address(&self, bound_port: u16) -> Option<String> {
        let (host, port) = split(
            self.brokers_advertise
                .as_ref()
                .or(self.brokers_listen.as_ref())?,
        )
        .ok()?;
        let host = if matches!(&*host, "" | "0.0.0.0" | "::" | "[::]") {
            &self.host_name
        } else {
            &host
        };
        Some(format!(
            "{host}:{}",
            if port == 0 { bound_port } else { port }
        ))
    }

    /// The host and port that clients of a listener are told, given the port that was bound.
    ///
    /// # Errors
    /// If the address is not `HOST:PORT`, or says "every address", which no client can connect to.
    pub fn advertised(
        &self,
        of: &Listener,
        bound_port: u16,
    ) -> Result<(String, u16), SettingsError> {
        let address = of.advertise.as_deref().unwrap_or(&of.listen);
        let (host, port) = split(address)?;
        if matches!(host.as_str(), "0.0.0.0" | "::" | "[::]") {
            return Err(SettingsError(format!(
                "clients cannot connect to the wildcard address {address}: set --advertise HOST:PORT or advertised.listeners"
            )));
        }
        // Brackets belong to the notation of an address, not to the host (Metadata has a field for each).
        let bare = host.strip_prefix('[').and_then(|h| h.strip_suffix(']'));
        let host = match bare.unwrap_or(&host) {
            "" => self.host_name.clone(),
            host => host.to_owned(),
        };
        Ok((host, if port == 0 { bound_port } else { port }))
    }
}

/// The address to bind: without a host it is every address.
pub(crate) fn everywhere(address: &str) -> String {
    if address.starts_with(':') {
        format!("0.0.0.0{address}")
    } else {
        address.to_owned()
    }
}

/// Splits `HOST:PORT`.
pub(crate) fn split(address: &str) -> Result<(String, u16), SettingsError> {
    let parts = address
        .rsplit_once(':')
        .and_then(|(host, port)| Some((host, port.parse().ok()?)))
        .filter(|(host, _)| !host.contains('/'));
    match parts {
        Some((host, port)) => Ok((host.to_owned(), port)),
        None => Err(SettingsError(format!(
            "'{address}' is not an address: expected HOST:PORT, such as 127.0.0.1:9092"
        ))),
    }
}

/// Settings that cannot be used, and what to do about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SettingsError(pub String);

impl fmt::Display for SettingsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for SettingsError {}
