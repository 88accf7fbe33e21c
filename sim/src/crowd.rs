//! All clients of a seed, from the first request to the last.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use highwater_client::Config;
use highwater_io_sim::clock;
use madsim::runtime::NodeHandle;
use madsim::task::JoinHandle;

use crate::client::Client;
use crate::library::cluster::{Cluster, client_machine};
use crate::library::draw;
use crate::plan::{Feature, Plan};
use crate::spec;
use crate::topic::Topic;
use crate::workload::consumer_protocol::Ownership;
use crate::workload::groups::Book;
use crate::workload::producer::Producer;
use crate::workload::{Signal, access, revoker, share, table};
use crate::world::World;

mod start;

/// What the end waits for when it waits no more.
const ENDED: &str = "nothing";

/// All clients, each on a machine of its own.
pub(crate) struct Crowd<'a> {
    world: &'a World,
    plan: &'a Plan,
    bootstrap: Vec<String>,
    machines: Vec<NodeHandle>,
    tasks: BTreeMap<String, JoinHandle<()>>,
    /// Whoever goes on until nobody produces any more.
    members: BTreeMap<String, JoinHandle<()>>,
    /// Told when producers are to stop.
    pub(crate) finish: Signal,
    /// Told when nobody produces any more.
    drain: Signal,
    /// Told when members of groups neither leave nor die any more.
    pub(crate) stay: Signal,
    /// The classic groups come first.
    pub(crate) books: Vec<Book>,
    spec: spec::Shared,
    /// The histories of the KIP-848 and Streams groups.
    pub(crate) ownerships: Vec<Ownership>,
    /// The history of the share group.
    pub(crate) share_history: share::History,
    /// The rights that may be revoked for a while.
    revocable: Vec<revoker::Target>,
    /// What the end waits for.
    stage: String,
}

/// The address of the client's machine of that number.
pub(crate) fn ip(index: u64) -> IpAddr {
    IpAddr::from([10, 0, 1, index as u8 + 1])
}

impl<'a> Crowd<'a> {
    pub(crate) fn new(world: &'a World, cluster: &Cluster, plan: &'a Plan) -> Self {
        Self {
            world,
            plan,
            bootstrap: cluster.addresses()[..plan.brokers].to_vec(),
            machines: vec![client_machine("checks", ip(0))],
            finish: Signal::default(),
            tasks: BTreeMap::new(),
            members: BTreeMap::new(),
            drain: Signal::default(),
            stay: Signal::default(),
            books: Vec::new(),
            spec: spec::Shared::default(),
            ownerships: Vec::new(),
            share_history: share::History::default(),
            revocable: Vec::new(),
            stage: String::new(),
        }
    }

    pub(crate) fn ids(&self) -> Vec<madsim::task::NodeId> {
        self.machines.iter().map(NodeHandle::id).collect()
    }

    /// A machine on which nobody runs until the end.
    pub(crate) fn spare(&self) -> &NodeHandle {
        &self.machines[0]
    }

    fn client(&self, name: &str) -> Client {
        self.client_of(&self.world.topics[0], name)
    }

    fn client_of(&self, topic: &Topic, name: &str) -> Client {
        // On slow machines it is Kafka's default `request.timeout.ms`.
        let limit_ms = if self.plan.slow.is_some() {
            30_000
        } else if self.plan.is_dense {
            draw::pick(&[700, 1_500, 3_000])
        } else {
            draw::pick(&[1_500, 3_000, 12_000])
        };
        let mut client = Client::new(
            self.world.clone(),
            name.to_owned(),
            &self.bootstrap,
            Duration::from_millis(limit_ms),
        );
        client.topic = topic.clone();
        client
    }

    /// Returns settings for `highwater-client`, with timeouts that faults can exceed.
    fn config(&self, name: &str) -> Config {
        let mut config = Config::new(&self.bootstrap.join(","));
        name.clone_into(&mut config.client_id);
        if self.plan.has(Feature::Sasl) {
            config.security = access::login();
        }
        if self.plan.slow.is_none() {
            config.request_timeout = Duration::from_millis(draw::pick(&[500, 1_500, 3_000]));
            config.retry_timeout = Duration::from_millis(draw::pick(&[200, 3_000, 60_000]));
        }
        config
    }

    /// Waits for everyone, lets a newcomer produce, and reads everything from the start.
    pub(crate) async fn end(&mut self) {
        while let Some((name, task)) = self.tasks.pop_first() {
            self.stage = name;
            task.await.expect("no fault hits a client's machine");
        }

        self.stage = "newcomer".to_owned();
        let finish = Signal::default();
        let newcomer = Producer::new(self.client("newcomer"), self.plan.producers, self.plan);
        let told = finish.clone();
        let producing = self.spare().spawn(async move { newcomer.run(&told).await });
        clock::sleep(Duration::from_millis(500)).await;
        finish.tell();
        producing.await.expect("no fault hits a client's machine");
        self.drain.tell();
        while let Some((name, task)) = self.members.pop_first() {
            self.stage = name;
            task.await.expect("no fault hits a client's machine");
        }
        self.stage = "last reader".to_owned();
        for topic in self.world.topics.iter() {
            let reading = self
                .spare()
                .spawn(table::read_all(self.client_of(topic, "last reader")));
            reading.await.expect("no fault hits a client's machine");
        }
        self.stage = ENDED.to_owned();
    }

    /// Once members stay, all of each group are in one generation.
    pub(crate) fn groups_are_stable(&self) -> Result<(), String> {
        let mut groups = self
            .books
            .iter()
            .zip(&self.plan.groups)
            .filter(|_| self.plan.has(Feature::Groups));
        match groups.find(|(book, plan)| self.stay.is_told() && !book.is_stable(plan.seats)) {
            Some((book, _)) => Err(format!("group {} does not become stable", book.name)),
            None => Ok(()),
        }
    }

    /// Returns the number of transactions whose commit was acknowledged.
    pub(crate) fn committed_transactions(&self) -> u64 {
        self.spec.committed_transactions()
    }

    /// True if everybody has come to their end.
    pub(crate) fn has_ended(&self) -> bool {
        self.stage == ENDED
    }

    /// What the end waits for.
    pub(crate) fn waits_for(&self) -> String {
        let others: Vec<&String> = self.tasks.keys().chain(self.members.keys()).collect();
        format!(
            "{} has not finished; not yet checked: {others:?}",
            self.stage
        )
    }
}
