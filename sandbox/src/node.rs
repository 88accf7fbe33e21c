//! One incarnation of a node, on threads of its own.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, mpsc};
use std::thread::{self, JoinHandle};

use highwater::{Embedded, Settings};
use highwater_io_real::process;
use tokio::sync::oneshot;

use crate::NodeId;
use crate::error::{Error, Result};
use crate::network::{Listener, Network};

/// An unoptimised build needs more stack than Rust's default for a thread. This is the usual size for a main thread.
const STACK_BYTES: usize = 8 << 20;

/// What a node's thread reports.
#[derive(Debug, Default)]
pub(crate) struct Reported {
    pub(crate) embedded: OnceLock<Embedded>,
    /// The node's own listener for clients, behind the proxy. Set once the node accepts clients.
    pub(crate) clients_address: OnceLock<SocketAddr>,
    /// Set if the node stopped by itself.
    pub(crate) failure: OnceLock<String>,
}

/// A running node. Dropping it kills the node, and waits until its files, locks and sockets are released.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) reported: Arc<Reported>,
    thread: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

impl Node {
    /// Starts a node, and returns once other nodes can connect to it. It accepts clients when it has joined the cluster.
    pub(crate) fn start(id: NodeId, settings: Settings, network: Arc<Network>) -> Result<Self> {
        let reported = Arc::new(Reported::default());
        let (kill, killed) = oneshot::channel();
        let (started_in, started) = mpsc::channel();
        let context = Context {
            id,
            network,
            reported: Arc::clone(&reported),
        };
        let thread = thread::Builder::new()
            .name(format!("sandbox-node-{id}"))
            .stack_size(STACK_BYTES)
            .spawn(move || context.run(settings, started_in, killed))?;
        let node = Self {
            reported,
            thread: Some((kill, thread)),
        };
        // An error means that the thread has ended, after it reported the reason.
        let _ = started.recv();
        match node.reported.failure.get() {
            Some(why) => Err(Error::Failed(format!("node {id} cannot start: {why}"))),
            None => Ok(node),
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some((kill, thread)) = self.thread.take() {
            drop(kill);
            let _ = thread.join();
        }
    }
}

/// The state of a node's thread.
#[derive(Clone)]
struct Context {
    id: NodeId,
    network: Arc<Network>,
    reported: Arc<Reported>,
}

impl Context {
    fn run(&self, settings: Settings, started: mpsc::Sender<()>, killed: oneshot::Receiver<()>) {
        let (context, notify) = (self.clone(), started.clone());
        let on_start = move |embedded: Embedded| {
            context.set_target(Listener::Brokers, embedded.brokers_address());
            let _ = context.reported.embedded.set(embedded);
            let _ = notify.send(());
        };
        let on_ready = |address: &str| match address.parse() {
            Ok(address) => {
                self.set_target(Listener::Clients, Some(address));
                let _ = self.reported.clients_address.set(address);
            }
            Err(error) => self.report(Err(io::Error::other(error))),
        };
        let ended = process::run_scoped(async {
            let ended = tokio::select! {
                biased;
                _ = killed => Ok(()),
                ended = Box::pin(highwater::run_embedded(settings, on_start, on_ready)) => ended,
            };
            // Before the connections close: a peer that reconnects at once must be refused, as after a real crash.
            self.set_target(Listener::Clients, None);
            self.set_target(Listener::Brokers, None);
            ended
        });
        self.report(ended.flatten());
        drop(started);
    }

    fn set_target(&self, listener: Listener, target: Option<SocketAddr>) {
        self.report(self.network.set_target(self.id, listener, target));
    }

    fn report(&self, result: io::Result<()>) {
        if let Err(error) = result {
            let _ = self.reported.failure.set(error.to_string());
        }
    }
}
