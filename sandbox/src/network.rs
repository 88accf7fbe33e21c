//! The proxies between clients and nodes, and between each ordered pair of nodes.
//!
//! Each node is configured with its own addresses for its peers, so a proxy knows both ends of a connection from its port alone.

mod executor;
mod frames;
mod proxy;
mod relay;
mod rules;

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;

use tokio::sync::watch;

use crate::NodeId;
use crate::config::Addresses;
use crate::error::{Error, Result};
use executor::Executor;
use proxy::Proxy;
pub(crate) use rules::{Link, Rules};

/// One of a node's two listeners.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Listener {
    Clients,
    Brokers,
}

#[derive(Debug)]
pub(crate) struct Network {
    executor: Executor,
    proxies: BTreeMap<Link, Proxy>,
    rules: watch::Sender<Rules>,
}

impl Network {
    /// Reserves the ports for nodes 1 to `nodes`. Those for clients begin at `first_port`, unless that is 0.
    pub(crate) fn start(nodes: NodeId, first_port: u16) -> Result<Self> {
        let mut network = Self {
            executor: Executor::start()?,
            proxies: BTreeMap::new(),
            rules: watch::Sender::default(),
        };
        for to in 1..=nodes {
            let port = match first_port {
                0 => Ok(0),
                first => u16::try_from(i32::from(first) + to - 1),
            };
            let port = port.map_err(|_| {
                Error::InvalidArgument(format!(
                    "port {first_port} is too high: {nodes} nodes need {nodes} consecutive ports"
                ))
            })?;
            network.add_proxy(Link { from: None, to }, port)?;
        }
        // After the fixed ports, one of which the kernel could pick here.
        for to in 1..=nodes {
            for from in (1..=nodes).filter(|from| *from != to).map(Some) {
                network.add_proxy(Link { from, to }, 0)?;
            }
        }
        Ok(network)
    }

    fn add_proxy(&mut self, link: Link, port: u16) -> io::Result<()> {
        let proxy = self.run(Proxy::bind(link, port, self.rules.clone()))?;
        self.proxies.insert(link, proxy);
        Ok(())
    }

    /// Returns the addresses with which an existing node is configured.
    pub(crate) fn addresses(&self, node: NodeId) -> Addresses {
        let outgoing = self
            .proxies
            .iter()
            .filter(|(link, _)| link.from == Some(node));
        Addresses {
            advertised: self.proxies[&Link {
                from: None,
                to: node,
            }]
                .address,
            peers: outgoing
                .map(|(link, proxy)| (link.to, proxy.address))
                .collect(),
        }
    }

    /// Points the proxies in front of a listener at its address. With `None` they refuse connections.
    pub(crate) fn set_target(
        &self,
        node: NodeId,
        listener: Listener,
        target: Option<SocketAddr>,
    ) -> io::Result<()> {
        for (link, proxy) in &self.proxies {
            if link.to == node && link.from.is_none() == (listener == Listener::Clients) {
                let proxy = proxy.clone();
                self.run(async move { proxy.set_target(target).await })?;
            }
        }
        Ok(())
    }

    pub(crate) fn rules(&self) -> Rules {
        self.rules.borrow().clone()
    }

    /// Changes the faults. The change also applies to bytes that are waiting in a proxy.
    pub(crate) fn change(&self, change: impl FnOnce(&mut Rules)) {
        self.rules.send_modify(change);
    }

    /// Runs `future` on the network's thread, and blocks until it ends.
    pub(crate) fn run<T: Send + 'static>(
        &self,
        future: impl Future<Output = io::Result<T>> + Send + 'static,
    ) -> io::Result<T> {
        self.executor.run(future)
    }
}
