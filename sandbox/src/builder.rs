//! Configures and starts a sandbox.

use std::time::Duration;

use crate::NodeId;
use crate::cluster::Cluster;
use crate::error::Error;
use crate::sandbox::Sandbox;

/// Each ordered pair of nodes has a proxy and several connections, so file descriptors grow with the square of this number.
const MAX_NODES: NodeId = 7;

/// Configures a [`Sandbox`]. [`Builder::start`] reports invalid values.
#[derive(Clone, Debug)]
#[must_use = "call `start` to start the sandbox"]
pub struct Builder {
    pub(crate) nodes: NodeId,
    pub(crate) settings: Vec<(String, String)>,
    pub(crate) port: u16,
    pub(crate) timeout: Duration,
    topics: Vec<(String, i32)>,
}

impl Default for Builder {
    fn default() -> Self {
        Self {
            nodes: 3,
            settings: Vec::new(),
            port: 0,
            timeout: Duration::from_secs(60),
            topics: Vec::new(),
        }
    }
}

impl Builder {
    /// Sets the number of nodes, from 1 to 7. The default is 3. Every node is a broker and a controller.
    pub fn nodes(mut self, count: i32) -> Self {
        self.nodes = count;
        self
    }

    /// Sets a broker setting on all nodes, by its key in Kafka's `server.properties`.
    pub fn set(mut self, key: &str, value: impl ToString) -> Self {
        self.settings.push((key.to_owned(), value.to_string()));
        self
    }

    /// Adds a topic with `default.replication.factor` replicas, which is the number of nodes up to 3 unless it is set.
    pub fn topic(mut self, name: &str, partitions: i32) -> Self {
        self.topics.push((name.to_owned(), partitions));
        self
    }

    /// Makes node 1 accept clients on `port`, node 2 on `port + 1`, and so on. With 0, the default, the kernel picks free ports.
    pub fn port(mut self, port: u16) -> Self {
        self.port = port;
        self
    }

    /// Sets how long a call waits for the cluster before it returns [`Error::Timeout`]. The default is 60 seconds.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Starts the cluster, and returns once all nodes accept clients and all topics have leaders.
    ///
    /// # Errors
    /// If a value or a setting is invalid, a port is in use, or a topic cannot be created.
    pub fn start(self) -> Result<Sandbox, Error> {
        if !(1..=MAX_NODES).contains(&self.nodes) {
            return Err(Error::InvalidArgument(format!(
                "a sandbox has 1 to {MAX_NODES} nodes, not {}",
                self.nodes
            )));
        }
        let cluster = Cluster::start(&self)?;
        for (name, partitions) in &self.topics {
            cluster.create_topic(name, *partitions)?;
        }
        Ok(Sandbox::new(cluster))
    }
}
