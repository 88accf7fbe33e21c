//! All clients of a seed, from the first request to the last.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use highwater_client::Config;
use highwater_core::invariant::history::Violation;
use highwater_io_sim::clock;
use madsim::runtime::NodeHandle;
use madsim::task::JoinHandle;

use crate::client::Client;
use crate::cluster::{Cluster, client_machine};
use crate::draw;
use crate::plan::Plan;
use crate::workload::consumer::Consumer;
use crate::workload::consumer_protocol::{self, Ownership};
use crate::workload::expiry::{Expiring, State};
use crate::workload::groups::{self, Book, Stages};
use crate::workload::keeper::Keeper;
use crate::workload::ledger::{self, Auditor, Shared, Writer};
use crate::workload::plain::Plain;
use crate::workload::producer::Producer;
use crate::workload::reborn::Owner;
use crate::workload::share;
use crate::workload::table::{self, Table};
use crate::workload::{Signal, application, quitter, steward, tiered, watcher};
use crate::world::{TOPIC, World};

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
    /// Told when nobody produces any more.
    drain: Signal,
    /// Told when members of groups neither leave nor die any more.
    pub(crate) stay: Signal,
    pub(crate) books: Vec<Book>,
    /// Transactional ids.
    ledgers: Vec<Shared>,
    pub(crate) table: Table,
    /// The history of the consumer group of KIP-848.
    pub(crate) ownership: Ownership,
    /// The history of the share group.
    pub(crate) share_history: share::History,
    /// What the end waits for.
    stage: String,
}

/// The address of the client's machine of that number.
pub(crate) fn ip(index: u64) -> IpAddr {
    IpAddr::from([10, 0, 1, index as u8 + 1])
}

impl<'a> Crowd<'a> {
    pub(crate) fn new(world: &'a World, cluster: &Cluster, plan: &'a Plan) -> Self {
        let seats: u64 = plan.groups.iter().map(|group| group.seats + 1).sum();
        let plain = plan.plain.len() as u64;
        // That of the administrators, and one that is spare.
        let others = 2;
        let ledgers: u64 = plan.ledgers.iter().map(|rivals| rivals + 1).sum();
        let count = plan.producers
            + plan.consumers
            + plan.watchers
            + plain
            + seats
            + plan.reborn
            + ledgers
            + plan.table.as_ref().map_or(0, |table| table.writers + 1)
            + u64::from(plan.application) * application::MACHINES
            + plan
                .consumer_protocol
                .as_ref()
                .map_or(0, |group| group.slots)
            + plan.share.as_ref().map_or(0, |group| group.slots + 1)
            + others;
        let machine = |index: u64| client_machine(&format!("client {}", index + 1), ip(index));
        Self {
            world,
            plan,
            bootstrap: cluster.addresses(),
            machines: (0..count).map(machine).collect(),
            tasks: BTreeMap::new(),
            members: BTreeMap::new(),
            drain: Signal::default(),
            stay: Signal::default(),
            books: Vec::new(),
            ledgers: (0..plan.ledgers.len() as u64).map(Shared::new).collect(),
            table: Table::default(),
            ownership: Ownership::default(),
            share_history: share::History::default(),
            stage: String::new(),
        }
    }

    pub(crate) fn ids(&self) -> Vec<madsim::task::NodeId> {
        self.machines.iter().map(NodeHandle::id).collect()
    }

    /// A machine on which nobody runs until the end.
    pub(crate) fn spare(&self) -> &NodeHandle {
        &self.machines[self.machines.len() - 1]
    }

    fn client(&self, name: &str) -> Client {
        let mut client = client(self.world, name, &self.bootstrap);
        if self.plan.slow.is_some() {
            // Kafka's default `request.timeout.ms`.
            client.limit = Duration::from_secs(30);
        }
        client
    }

    /// Runs a client on the machine of that number.
    fn spawn(&mut self, machine: u64, name: &str, life: impl Future<Output = ()> + Send + 'static) {
        let task = self.machines[machine as usize].spawn(life);
        self.tasks.insert(name.to_owned(), task);
    }

    /// Starts everyone. Whoever needs the topic waits until it is created.
    pub(crate) fn start(&mut self, finish: &Signal) {
        let created = Signal::default();
        let (partitions, factor) = (self.plan.partitions, self.plan.replication_factor);
        let (producers, consumers) = (self.plan.producers, self.plan.consumers);
        // Whoever is older than the topic.
        let mut elders = Vec::new();
        for index in 0..producers {
            let name = format!("producer {index}");
            let mut producer = Producer::new(self.client(&name), index, self.plan);
            let (created, finish) = (created.clone(), finish.clone());
            let elder = draw::percent(self.plan.elder_percent).then(Signal::default);
            elders.extend(elder.clone());
            self.spawn(index, &name, async move {
                if let Some(elder) = elder {
                    producer.grow_old().await;
                    elder.tell();
                }
                created.told().await;
                producer.run(&finish).await;
            });
        }
        let configs = if self.plan.store.is_some() {
            &tiered::CONFIGS[..]
        } else {
            &[]
        };
        let (admin, tell) = (self.config("admin"), created.clone());
        self.spawn(0, "admin", async move {
            for elder in &elders {
                elder.told().await;
            }
            application::create_topic(&admin, TOPIC, partitions, factor, configs).await;
            tell.tell();
        });
        for index in 0..consumers {
            let name = format!("consumer {index}");
            let consumer = Consumer::new(self.client(&name), partitions);
            let (created, finish) = (created.clone(), finish.clone());
            self.spawn(producers + index, &name, async move {
                created.told().await;
                consumer.run(&finish).await;
            });
        }
        for index in 0..self.plan.watchers {
            let name = format!("watcher {index}");
            let client = self.client(&name);
            let (created, finish) = (created.clone(), finish.clone());
            self.spawn(producers + consumers + index, &name, async move {
                created.told().await;
                watcher::run(client, partitions, &finish).await;
            });
        }
        let first = producers + consumers + self.plan.watchers;
        self.start_plain(first, &created, finish);
        let first = first + self.plan.plain.len() as u64;
        let first = self.start_groups(first, &created);
        self.start_reborn(first, finish);
        let first = self.start_ledgers(first + self.plan.reborn, finish);
        let first = self.start_table(first, finish);
        let first = self.start_application(first, finish);
        let first = self.start_consumer_protocol(first);
        let first = self.start_share(first, finish);
        self.start_expiring(first, finish);
        self.start_others(first, &created, finish);
    }

    /// Starts the clients of the keyed topic, on the machines from `machine` on. Returns the next machine.
    fn start_table(&mut self, machine: u64, finish: &Signal) -> u64 {
        let Some(plan) = &self.plan.table else {
            return machine;
        };
        let topic = (plan.clone(), self.plan.replication_factor);
        let admin = table::administer(
            self.client("table admin"),
            self.table.clone(),
            topic,
            finish.clone(),
        );
        self.spawn(machine, "table admin", admin);
        let reader = table::read(
            self.client("table reader"),
            self.table.clone(),
            self.drain.clone(),
        );
        self.members.insert(
            "table reader".to_owned(),
            self.machines[machine as usize].spawn(reader),
        );
        for index in 1..=plan.writers {
            let name = format!("table writer {index}");
            let writer = table::Writer::new(self.client(&name), &self.table, plan);
            self.spawn(machine + index, &name, writer.run(finish.clone()));
        }
        machine + plan.writers + 1
    }

    /// Starts the application, on the machines from `machine` on. Returns the next machine.
    fn start_application(&mut self, machine: u64, finish: &Signal) -> u64 {
        if !self.plan.application {
            return machine;
        }
        let machines = &self.machines[machine as usize..][..application::MACHINES as usize];
        let life = application::run(
            self.world.clone(),
            self.config("application"),
            machines.to_vec(),
            finish.clone(),
        );
        self.spawn(machine, "application", life);
        machine + application::MACHINES
    }

    /// Starts the consumer group of KIP-848, on the machines from `machine` on. Returns the next machine.
    fn start_consumer_protocol(&mut self, machine: u64) -> u64 {
        let Some(plan) = &self.plan.consumer_protocol else {
            return machine;
        };
        let shared = consumer_protocol::Shared {
            plan: plan.clone(),
            ownership: self.ownership.clone(),
            calm: self.stay.clone(),
            done: Signal::default(),
        };
        for slot in 0..plan.slots {
            let name = format!("slot {slot}");
            let (world, bootstrap, called) =
                (self.world.clone(), self.bootstrap.clone(), name.clone());
            let client = move || client(&world, &called, &bootstrap);
            let life = consumer_protocol::run_slot(shared.clone(), slot, client);
            self.members
                .insert(name, self.machines[(machine + slot) as usize].spawn(life));
        }
        let (name, factor) = ("group supervisor", self.plan.replication_factor);
        let life =
            consumer_protocol::supervise(shared, self.client(name), factor, self.drain.clone());
        self.members
            .insert(name.to_owned(), self.machines[machine as usize].spawn(life));
        machine + plan.slots
    }

    /// Starts the share group and its producer, on the machines from `machine` on. Returns the next machine.
    fn start_share(&mut self, machine: u64, finish: &Signal) -> u64 {
        let Some(plan) = &self.plan.share else {
            return machine;
        };
        let shared = share::Shared {
            plan: plan.clone(),
            history: self.share_history.clone(),
            ready: Signal::default(),
            calm: self.stay.clone(),
            done: Signal::default(),
        };
        for slot in 0..plan.slots {
            let name = format!("share slot {slot}");
            let (world, bootstrap, called) =
                (self.world.clone(), self.bootstrap.clone(), name.clone());
            let life = share::run_slot(shared.clone(), slot, move || {
                client(&world, &called, &bootstrap)
            });
            self.members
                .insert(name, self.machines[(machine + slot) as usize].spawn(life));
        }
        let name = "share supervisor";
        let life = share::supervise(
            shared,
            self.client(name),
            self.plan.replication_factor,
            finish.clone(),
            self.drain.clone(),
        );
        self.members.insert(
            name.to_owned(),
            self.machines[(machine + plan.slots) as usize].spawn(life),
        );
        machine + plan.slots + 1
    }

    /// Returns settings for `highwater-client`, with timeouts that faults can exceed.
    fn config(&self, name: &str) -> Config {
        let mut config = Config::new(&self.bootstrap.join(","));
        name.clone_into(&mut config.client_id);
        if self.plan.slow.is_none() {
            config.request_timeout = Duration::from_millis(draw::pick(&[500, 1_500, 3_000]));
            config.retry_timeout = Duration::from_millis(draw::pick(&[200, 3_000, 60_000]));
        }
        config
    }

    /// Starts a client for each kind of state that expires.
    fn start_expiring(&mut self, machine: u64, finish: &Signal) {
        let Some(time) = self.plan.expiry else {
            return;
        };
        for state in State::ALL {
            let name = format!("expiring {state:?}");
            let client = Expiring::new(self.client(&name), state, time);
            self.spawn(
                machine,
                &name,
                client.run(self.plan.replication_factor, finish.clone()),
            );
        }
    }

    /// Starts those who neither write nor read, all on one machine.
    fn start_others(&mut self, machine: u64, created: &Signal, finish: &Signal) {
        let machine = &self.machines[machine as usize];
        if self.plan.quitter {
            machine.spawn(quitter::run(self.world.clone(), self.bootstrap.clone()));
        }
        if self.plan.steward {
            let (client, plan) = (self.client("steward"), self.plan.clone());
            let (created, drain) = (created.clone(), self.drain.clone());
            let life = async move {
                created.told().await;
                steward::run(client, plan, &drain).await;
            };
            self.members
                .insert("steward".to_owned(), machine.spawn(life));
        }
        if !self.plan.keeper {
            return;
        }
        let keeper = Keeper::new(self.client("keeper"));
        let (created, finish, drain) = (created.clone(), finish.clone(), self.drain.clone());
        let life = async move {
            created.told().await;
            keeper.run(&finish, &drain).await;
        };
        self.members
            .insert("keeper".to_owned(), machine.spawn(life));
    }

    /// Starts the owners of topics that come and go, on the machines from `machine` on.
    fn start_reborn(&mut self, machine: u64, finish: &Signal) {
        for index in 0..self.plan.reborn {
            let name = format!("owner {index}");
            let owner = Owner::new(self.client(&name), index, self.plan);
            let (finish, drain) = (finish.clone(), self.drain.clone());
            let life = async move { owner.run(&finish, &drain).await };
            let task = self.machines[(machine + index) as usize].spawn(life);
            self.members.insert(name, task);
        }
    }

    /// Starts all who have to do with transactional ids, on the machines from `machine` on. Returns the next machine.
    fn start_ledgers(&mut self, mut machine: u64, finish: &Signal) -> u64 {
        let plan = self.plan;
        for (index, &rivals) in plan.ledgers.iter().enumerate() {
            let shared = self.ledgers[index].clone();
            let others = self.ledgers[(index + 1) % self.ledgers.len()].clone();
            for rival in 0..rivals {
                let name = format!("ledger {index} writer {rival}");
                let clients = [(); 3].map(|()| self.client(&name));
                let writer = Writer::new(clients, &shared, &others, plan);
                let finish = finish.clone();
                self.spawn(machine, &name, async move { writer.run(&finish).await });
                machine += 1;
            }
            let name = format!("ledger {index} auditor");
            let auditor = Auditor::new(self.client(&name), &shared, plan);
            let drain = self.drain.clone();
            let life = async move { auditor.run(&drain).await };
            let task = self.machines[machine as usize].spawn(life);
            self.members.insert(name, task);
            machine += 1;
        }
        machine
    }

    /// Starts the producers without sequence numbers, on the machines from `machine` on.
    fn start_plain(&mut self, machine: u64, created: &Signal, finish: &Signal) {
        let plan = self.plan;
        for (index, &acks) in (0..).zip(&plan.plain) {
            let name = format!("plain {index}");
            let plain = Plain::new(self.client(&name), index, acks, plan);
            let (created, finish) = (created.clone(), finish.clone());
            self.spawn(machine + index, &name, async move {
                created.told().await;
                plain.run(&finish).await;
            });
        }
    }

    /// Starts the members and the observer of each group, on the machines from `machine` on. Returns the next machine.
    fn start_groups(&mut self, mut machine: u64, created: &Signal) -> u64 {
        let partitions = self.plan.partitions;
        for (at, plan) in self.plan.groups.iter().enumerate() {
            let group = format!("group-{at}");
            let book = Book::new(self.world, &group, plan.commits_after);
            let stages = Stages::new(&self.stay, &self.drain);
            for number in 0..plan.seats {
                let name = format!("{group} seat {number}");
                let (world, bootstrap) = (self.world.clone(), self.bootstrap.clone());
                let called = name.clone();
                let client = move || client(&world, &called, &bootstrap);
                let (plan, book) = (plan.clone(), book.clone());
                let (stages, created) = (stages.clone(), created.clone());
                let life = async move {
                    created.told().await;
                    groups::sit(number, partitions, plan, book, stages, client).await;
                };
                self.members
                    .insert(name, self.machines[machine as usize].spawn(life));
                machine += 1;
            }
            let name = format!("{group} observer");
            let (client, plan, created) = (self.client(&name), plan.clone(), created.clone());
            let watched = book.clone();
            let life = async move {
                created.told().await;
                groups::observe(client, partitions, plan, watched, stages).await;
            };
            self.members
                .insert(name, self.machines[machine as usize].spawn(life));
            machine += 1;
            self.books.push(book);
        }
        machine
    }

    /// Waits for everyone, lets a newcomer produce, and reads everything from the start.
    pub(crate) async fn end(&mut self) {
        while let Some((name, task)) = self.tasks.pop_first() {
            self.stage = name;
            task.await.expect("nobody kills clients");
        }
        let machine = self.machines.len() as u64 - 1;
        self.stage = "newcomer".to_owned();
        let finish = Signal::default();
        let newcomer = Producer::new(self.client("newcomer"), self.plan.producers, self.plan);
        let told = finish.clone();
        let producing =
            self.machines[machine as usize].spawn(async move { newcomer.run(&told).await });
        clock::sleep(Duration::from_millis(500)).await;
        finish.tell();
        producing.await.expect("nobody kills clients");
        self.world.calms_down();
        self.drain.tell();
        while let Some((name, task)) = self.members.pop_first() {
            self.stage = name;
            task.await.expect("nobody kills clients");
        }
        if let Err(Violation { property, what }) = ledger::judge_all(&self.ledgers) {
            self.world.violate(property, what);
        }
        self.stage = "last reader".to_owned();
        let last = Consumer::new(self.client("last reader"), self.plan.partitions);
        let reading = self.machines[machine as usize].spawn(last.last());
        reading.await.expect("nobody kills clients");
        self.stage = ENDED.to_owned();
    }

    /// Once members stay, all of each group are in one generation.
    pub(crate) fn groups_are_stable(&self) -> Result<(), String> {
        let mut groups = self.books.iter().zip(&self.plan.groups);
        match groups.find(|(book, plan)| self.stay.is_told() && !book.is_stable(plan.seats)) {
            Some((book, _)) => Err(format!("the members of {} do not come together", book.name)),
            None => Ok(()),
        }
    }

    /// Returns the number of transactions whose commit was acknowledged.
    pub(crate) fn committed_transactions(&self) -> u64 {
        self.ledgers.iter().map(Shared::committed).sum()
    }

    /// True if everybody has come to their end.
    pub(crate) fn has_ended(&self) -> bool {
        self.stage == ENDED
    }

    /// What the end waits for.
    pub(crate) fn waits_for(&self) -> String {
        let others: Vec<&String> = self.tasks.keys().chain(self.members.keys()).collect();
        format!(
            "{} has not come to its end, nor looked at: {others:?}",
            self.stage
        )
    }
}

fn client(world: &World, name: &str, bootstrap: &[String]) -> Client {
    let limit = Duration::from_millis(draw::pick(&[1_500, 3_000, 12_000]));
    Client::new(world.clone(), name.to_owned(), bootstrap, limit)
}
