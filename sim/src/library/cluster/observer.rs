//! Shows the requests and the steps of the application's processes to the `highwater_testkit::Application`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};

use bytes::{Bytes, BytesMut};
use highwater_io_sim::net::{self, Filter, Link};
use highwater_io_sim::{clock, crash_point};
use highwater_testkit::{
    Application, Conversation, Direction, Operation, Passage, Point, PointKind, Side, Ticket,
};
use madsim::task::NodeId;
use tokio::sync::oneshot;

use super::{CLIENT_PORT, Shared, lock};
use crate::library::timeline;

thread_local! {
    /// The hooks of the I/O crate are plain functions, and find the cluster here.
    static CLUSTER: RefCell<Weak<Shared>> = const { RefCell::new(Weak::new()) };
}

#[derive(Debug)]
pub(crate) struct Observer {
    pub(crate) application: Application,
    pub(crate) instances: Vec<Instance>,
    /// True if the seed has aimed faults.
    pub(crate) is_aiming: bool,
    /// The number of aimed faults that have struck.
    pub(crate) struck: u64,
    /// The queues of aimed faults, by the first process of each group.
    queues: BTreeMap<usize, Arc<Queue>>,
}

/// Lets aimed faults take turns. Most wait at `entrance` first, so one that skips it is next.
#[derive(Default, Debug)]
pub(crate) struct Queue {
    pub(crate) entrance: tokio::sync::Mutex<()>,
    pub(crate) turn: tokio::sync::Mutex<()>,
}

/// The simulator's side of a process.
#[derive(Debug)]
pub(crate) struct Instance {
    node: NodeId,
    links: Vec<Link>,
    held_links: Vec<Link>,
    /// Steps that wait for a fault. Dropping a sender tells the step that its response is lost.
    held_steps: Vec<oneshot::Sender<()>>,
    /// The armed fault, and what wakes the task that runs it.
    pub(crate) armed: Option<(Ticket, oneshot::Sender<()>)>,
    /// What would end the sessions and the transactions of its last process at once.
    pub(crate) expiry: Vec<Operation>,
    pub(crate) handles_sigterm: bool,
}

impl Default for Observer {
    fn default() -> Self {
        let application =
            Application::new(|_, record| record.key.clone(), timeline::is_recording());
        Self {
            application,
            instances: Vec::new(),
            is_aiming: false,
            struck: 0,
            queues: BTreeMap::new(),
        }
    }
}

impl Observer {
    pub(super) fn add(&mut self, name: &str, node: NodeId) {
        let index = self.application.add_instance(name, BTreeMap::new());
        let (links, held_links, held_steps, expiry) = Default::default();
        self.instances.push(Instance {
            node,
            links,
            held_links,
            held_steps,
            armed: None,
            expiry,
            handles_sigterm: false,
        });
        self.application.on_start(index);
    }

    pub(super) fn on_start(&mut self, index: usize, node: NodeId) {
        let instance = &mut self.instances[index];
        (instance.node, instance.handles_sigterm) = (node, false);
        instance.expiry.clear();
        self.application.on_start(index);
    }

    pub(super) fn on_exit(&mut self, index: usize) {
        self.reset(index);
        let operations = self.application.on_exit(index);
        self.instances[index].expiry.extend(operations);
    }

    /// Returns the queue for the aimed faults of a process. The members of a group share one, because a fault in a second member would
    /// keep it from taking over, or cause a redelivery that hides a loss.
    pub(crate) fn queue(&mut self, index: usize) -> Arc<Queue> {
        Arc::clone(
            self.queues
                .entry(self.application.first_peer(index))
                .or_default(),
        )
    }

    /// Returns true if no other member of a process's group has shown more steps. A member may have no partitions.
    pub(crate) fn represents_group(&self, index: usize) -> bool {
        let application = &self.application;
        let peers = (0..self.instances.len())
            .filter(|other| application.first_peer(*other) == application.first_peer(index));
        peers.max_by_key(|peer| application.points(Some(*peer)).len()) == Some(index)
    }

    pub(crate) fn release(&mut self, index: usize) {
        self.instances[index]
            .held_links
            .drain(..)
            .for_each(|link| link.set_held(false));
        self.instances[index]
            .held_steps
            .drain(..)
            .for_each(|step| _ = step.send(()));
    }

    pub(crate) fn reset(&mut self, index: usize) {
        self.instances[index]
            .held_links
            .drain(..)
            .for_each(|link| link.reset());
        self.instances[index].held_steps.clear();
    }

    pub(crate) fn disconnect(&mut self, index: usize) {
        self.instances[index]
            .links
            .drain(..)
            .for_each(|link| link.reset());
    }

    /// Wakes the task of a fault that has struck, and copies the records' stories to the timeline.
    fn settle(&mut self, index: usize) {
        if let Some((_, waker)) = self.instances[index]
            .armed
            .take_if(|(ticket, _)| self.application.has_struck(*ticket))
        {
            let _ = waker.send(());
        }
        for note in self.application.take_notes() {
            timeline::tell(
                self.instances[note.instance].node,
                &note.id,
                format_args!("{}", note.text),
            );
        }
    }
}

pub(super) fn install(shared: &Arc<Shared>) {
    CLUSTER.set(Arc::downgrade(shared));
    net::filter_connections(|server: SocketAddr, link| {
        let (shared, index) = caller().filter(|_| server.port() == CLIENT_PORT)?;
        Some(filter(&shared, index, link))
    });
    crash_point::set_hook(|name| reach(&Point::new(PointKind::Mark, name), Side::Before).1);
}

/// Returns the cluster and the process that the current task belongs to.
fn caller() -> Option<(Arc<Shared>, usize)> {
    let (shared, node) = (CLUSTER.with_borrow(Weak::upgrade)?, madsim::plugin::node());
    let index = lock(&shared.observer)
        .instances
        .iter()
        .position(|instance| instance.node == node)?;
    Some((shared, index))
}

/// Returns the filter for a connection that a bridge makes for the process at this address.
pub(super) fn filter_for(ip: IpAddr, link: Link) -> Option<Box<dyn Filter>> {
    let shared = CLUSTER.with_borrow(Weak::upgrade)?;
    let index = lock(&shared.processes)
        .iter()
        .position(|process| process.ip() == ip)?;
    Some(filter(&shared, index, link))
}

fn filter(shared: &Arc<Shared>, index: usize, link: Link) -> Box<dyn Filter> {
    let links = &mut lock(&shared.observer).instances[index].links;
    links.retain(|link| !link.is_closed());
    links.push(link.clone());
    Box::new(Connection {
        shared: Arc::downgrade(shared),
        index,
        link,
        conversation: Conversation::default(),
    })
}

/// Reports a step of the calling process. If the step is held, also returns what it must wait for.
pub(crate) fn reach(point: &Point, side: Side) -> (Passage, Option<oneshot::Receiver<()>>) {
    let Some((shared, index)) = caller() else {
        return (Passage::Free, None);
    };
    let mut observer = lock(&shared.observer);
    let passage = observer.application.reach(index, point, side);
    let gate = (passage == Passage::Held).then(|| {
        let (sender, receiver) = oneshot::channel();
        observer.instances[index].held_steps.push(sender);
        receiver
    });
    observer.settle(index);
    (passage, gate)
}

/// Returns true if aimed faults may strike the calling process.
pub(crate) fn is_caller_aimed_at() -> bool {
    caller().is_some_and(|(shared, _)| lock(&shared.observer).is_aiming)
}

/// Returns true if the calling process is cut off from the network.
pub(crate) fn is_caller_isolated() -> bool {
    caller().is_some_and(|(shared, index)| {
        lock(&shared.processes)[index]
            .process
            .as_ref()
            .is_some_and(|process| process.is_isolated())
    })
}

/// Records that the calling process shuts down by itself on SIGTERM.
pub(crate) fn handle_sigterm() {
    if let Some((shared, index)) = caller() {
        lock(&shared.observer).instances[index].handles_sigterm = true;
    }
}

#[derive(Debug)]
struct Connection {
    shared: Weak<Shared>,
    index: usize,
    link: Link,
    conversation: Conversation,
}

impl Filter for Connection {
    fn pass(&mut self, is_to_server: bool, bytes: &[u8]) -> Bytes {
        let Some(shared) = self.shared.upgrade() else {
            return Bytes::copy_from_slice(bytes);
        };
        let (mut observer, mut passed) = (lock(&shared.observer), BytesMut::new());
        let direction = if is_to_server {
            Direction::ToBroker
        } else {
            Direction::ToClient
        };
        for forward in observer.application.relay(
            self.index,
            &mut self.conversation,
            direction,
            bytes,
            clock::mono(),
        ) {
            if forward.is_held {
                self.link.set_held(true);
                observer.instances[self.index]
                    .held_links
                    .push(self.link.clone());
            }
            passed.extend_from_slice(&forward.bytes);
        }
        observer.settle(self.index);
        passed.freeze()
    }
}
