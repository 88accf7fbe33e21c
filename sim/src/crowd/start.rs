//! Starts the clients of the features that a seed has drawn.

use madsim::runtime::NodeHandle;

use super::{Crowd, ip};
use crate::audit::Right;
use crate::client::Client;
use crate::library::cluster::client_machine;
use crate::library::draw;
use crate::plan::Feature;
use crate::spec::Driver;
use crate::workload::consumer::Consumer;
use crate::workload::consumer_protocol::{self, ConsumerProtocolPlan};
use crate::workload::expiry::{Expiring, State};
use crate::workload::groups::{self, Book, Stages};
use crate::workload::plain::Plain;
use crate::workload::producer::Producer;
use crate::workload::reborn::Owner;
use crate::workload::{
    Signal, access, application, backup, configs, mirror, quitter, quotas, revoker, share, steward,
    table, upgrade, watcher,
};

/// When the seed waits for a client to end.
#[derive(Clone, Copy)]
enum Ends {
    /// Before it tells `drain`.
    WithWriters,
    AfterDrain,
}

impl Crowd<'_> {
    pub(crate) fn start(&mut self) {
        let plan = self.plan;
        let mut before_topics = self.start_producers();
        if plan.features.has_any(&[
            Feature::Consumers,
            Feature::FetchSessions,
            Feature::FollowerReads,
        ]) {
            self.start_consumers();
        }
        for feature in plan.features.iter() {
            match feature {
                Feature::Groups => self.start_classic_groups(),
                Feature::ConsumerGroups => self.start_group("consumer-group", &plan.consumer_group),
                Feature::StreamsGroups => self.start_group("streams-group", &plan.streams_group),
                Feature::ShareGroups => before_topics.push(self.start_share_group()),
                Feature::Acls => self.start_acls(),
                Feature::WeakAcks => self.start_weak_acks(),
                Feature::Transactions => self.start_transactions(),
                Feature::Topics => self.start_recreated_topics(),
                Feature::Admin => self.start_admins(),
                Feature::Application => self.start_application(),
                Feature::Mirror => self.start_mirror(),
                Feature::Backup => self.start_backup(),
                _ => {}
            }
        }
        self.start_topics(&before_topics);
        self.start_expiring();
        if plan.has(Feature::DynamicConfigs) {
            let (plan, client) = (plan.clone(), self.client("config admin"));
            let choices = configs::draw_choices(&client.world);
            self.spawn_on_topic(Ends::WithWriters, client, |client| {
                configs::run(client, plan, choices)
            });
        }
        if let Some(after) = plan.upgrade_after {
            let finish = self.finish.clone();
            self.spawn_on_topic(
                Ends::WithWriters,
                self.client("upgrade admin"),
                move |client| upgrade::run(client, after, finish),
            );
        }
        if plan.has(Feature::Acls) {
            let (targets, drain) = (std::mem::take(&mut self.revocable), self.drain.clone());
            self.spawn_on_topic(Ends::AfterDrain, self.client("revoker"), |client| {
                revoker::run(client, targets, drain)
            });
        }
        if plan.has(Feature::Quotas) {
            let mut names = Vec::from_iter(self.tasks.keys().chain(self.members.keys()).cloned());
            names.retain(|name| name == "producer 0" || draw::percent(30));
            self.spawn(Ends::WithWriters, self.client("quota admin"), |client| {
                quotas::run(client, names)
            });
        }
    }

    fn add_machine(&mut self, name: &str) -> NodeHandle {
        let machine = client_machine(name, ip(self.machines.len() as u64));
        self.machines.push(machine.clone());
        machine
    }

    /// Lets the seed revoke a right of the client that was started last.
    fn may_lose(&mut self, right: Right) {
        let last = self.machines.len() - 1;
        let (machine, host) = (self.machines[last].id(), ip(last as u64));
        self.revocable.push(revoker::Target {
            machine,
            host,
            right,
        });
    }

    /// Runs a client on a machine of its own.
    fn spawn<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        ends: Ends,
        client: Client,
        life: impl FnOnce(Client) -> F,
    ) {
        self.spawn_boxed(ends, client.name.clone(), Box::pin(life(client)));
    }

    /// Not generic, so that madsim's task is compiled once.
    fn spawn_boxed(
        &mut self,
        ends: Ends,
        name: String,
        life: std::pin::Pin<Box<dyn Future<Output = ()> + Send>>,
    ) {
        let task = self.add_machine(&name).spawn(life);
        match ends {
            Ends::WithWriters => self.tasks.insert(name, task),
            Ends::AfterDrain => self.members.insert(name, task),
        };
    }

    /// Runs a client once its topic exists.
    fn spawn_on_topic<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        ends: Ends,
        client: Client,
        life: impl FnOnce(Client) -> F + Send + 'static,
    ) {
        self.spawn(ends, client, |client| async move {
            client.topic.created.told().await;
            life(client).await;
        });
    }

    /// Returns a signal for each producer that gets its id before the topic is created.
    fn start_producers(&mut self) -> Vec<Signal> {
        let (plan, mut elders) = (self.plan, Vec::new());
        for index in 0..plan.producers {
            let (elder, finish) = (
                draw::percent(plan.elder_percent).then(Signal::default),
                self.finish.clone(),
            );
            elders.extend(elder.clone());
            self.spawn(
                Ends::WithWriters,
                self.client(&format!("producer {index}")),
                |client| {
                    let (created, mut producer) = (
                        client.topic.created.clone(),
                        Producer::new(client, index, plan),
                    );
                    async move {
                        if let Some(elder) = elder {
                            producer.grow_old().await;
                            elder.tell();
                        }
                        created.told().await;
                        producer.run(&finish).await;
                    }
                },
            );
            self.may_lose(Right::write_topic(&self.world.topics[0].name));
        }
        elders
    }

    fn start_topics(&mut self, after: &[Signal]) {
        for topic in self.world.topics.iter() {
            let name = format!("{} admin", topic.name);
            let (config, factor, after) = (
                self.config(&name),
                self.plan.replication_factor,
                after.to_vec(),
            );
            self.spawn(
                Ends::WithWriters,
                self.client_of(topic, &name),
                |client| async move {
                    for signal in after {
                        signal.told().await;
                    }
                    table::Admin::new(client).run(config, factor).await;
                },
            );
            for index in 0..if topic.is_quiet { 1 } else { topic.writers } {
                let (client, finish) = (
                    self.client_of(topic, &format!("{} writer {index}", topic.name)),
                    self.finish.clone(),
                );
                self.spawn_on_topic(Ends::WithWriters, client, |client| {
                    table::Writer::new(client).run(finish)
                });
                self.may_lose(Right::write_topic(&topic.name));
            }
        }
    }

    fn start_consumers(&mut self) {
        for index in 0..self.plan.consumers {
            let (client, finish) = (
                self.client_of(&self.world.draw_topic(), &format!("consumer {index}")),
                self.finish.clone(),
            );
            let right = Right::read_topic(&client.topic.name);
            self.spawn_on_topic(Ends::AfterDrain, client, |client| {
                Consumer::new(client).run(finish)
            });
            self.may_lose(right);
        }
        let (client, finish) = (
            self.client_of(&self.world.draw_topic(), "watcher"),
            self.finish.clone(),
        );
        self.spawn_on_topic(Ends::WithWriters, client, |client| {
            watcher::run(client, finish)
        });
    }

    fn start_classic_groups(&mut self) {
        for (index, plan) in self.plan.groups.iter().cloned().enumerate() {
            let book = Book::new(self.world, &format!("group-{index}"), plan.commits_after);
            let stages = Stages::new(&self.stay, &self.drain);
            for seat in 0..plan.seats {
                let client = self.client_of(&book.topic, &format!("{} seat {seat}", book.name));
                let right = Right::read_topic(&book.topic.name);
                let (plan, book, stages) = (plan.clone(), book.clone(), stages.clone());
                self.spawn_on_topic(Ends::AfterDrain, client, move |client| {
                    groups::sit(seat, plan, book, stages, client)
                });
                self.may_lose(right);
            }
            self.books.push(book.clone());
            let client = self.client_of(&book.topic, &format!("{} observer", book.name));
            self.spawn_on_topic(Ends::AfterDrain, client, |client| {
                groups::observe(client, plan, book, stages)
            });
        }
    }

    /// Starts a KIP-848 or a Streams group.
    fn start_group(&mut self, name: &str, plan: &ConsumerProtocolPlan) {
        let shared = consumer_protocol::Shared {
            plan: plan.clone(),
            ownership: Default::default(),
            book: Book::new(self.world, name, true),
            min_session_ms: if self.plan.uses_defaults { 6_000 } else { 0 },
            calm: self.stay.clone(),
            done: Signal::default(),
        };
        self.books.push(shared.book.clone());
        self.ownerships.push(shared.ownership.clone());
        for slot in 0..plan.slots {
            let (client, shared) = (
                self.client_of(&shared.book.topic, &format!("{name} slot {slot}")),
                shared.clone(),
            );
            let right = Right::read_topic(&client.topic.name);
            self.spawn_on_topic(Ends::AfterDrain, client, move |client| {
                consumer_protocol::run_slot(shared, slot, client)
            });
            self.may_lose(right);
        }
        let (client, drain) = (
            self.client_of(&shared.book.topic, &format!("{name} supervisor")),
            self.drain.clone(),
        );
        self.spawn(Ends::AfterDrain, client, |client| {
            consumer_protocol::supervise(shared, client, drain)
        });
    }

    /// Returns the signal that the group has its configs.
    fn start_share_group(&mut self) -> Signal {
        let (topic, configured) = (self.world.draw_topic(), Signal::default());
        let shared = share::Shared {
            plan: self.plan.share.clone(),
            history: self.share_history.clone(),
            starts_at_subscription: !self.plan.has_kafka_settings
                && self.plan.initial_level
                    >= highwater_core::metadata::SAFE_DEFAULTS_METADATA_VERSION,
            configured: configured.clone(),
            gate: Default::default(),
            calm: self.stay.clone(),
            done: Signal::default(),
        };
        for slot in 0..shared.plan.slots {
            let (client, shared) = (
                self.client_of(&topic, &format!("share slot {slot}")),
                shared.clone(),
            );
            self.spawn_on_topic(Ends::AfterDrain, client, move |client| {
                share::run_slot(shared, slot, client)
            });
            self.may_lose(Right::read_topic(&topic.name));
            self.may_lose(Right::read_group(&share::GROUP));
        }
        let (factor, drain) = (self.plan.replication_factor, self.drain.clone());
        self.spawn(
            Ends::AfterDrain,
            self.client_of(&topic, "share supervisor"),
            |client| share::supervise(shared, client, factor, drain),
        );
        configured
    }

    fn start_acls(&mut self) {
        let (host, brokers, drain) = (
            ip(self.machines.len() as u64),
            self.bootstrap.clone(),
            self.drain.clone(),
        );
        self.spawn(
            Ends::AfterDrain,
            self.client_of(&self.world.draw_topic(), "denied client"),
            |client| access::run(client, host, brokers, drain),
        );
    }

    fn start_weak_acks(&mut self) {
        for acks in [0, 1] {
            let (plan, finish) = (self.plan.clone(), self.finish.clone());
            self.spawn_on_topic(
                Ends::WithWriters,
                self.client(&format!("plain {acks}")),
                move |client| async move {
                    Plain::new(client, acks as u64, acks, &plan)
                        .run(&finish)
                        .await
                },
            );
        }
        let brokers = self.bootstrap.clone();
        self.spawn(Ends::WithWriters, self.client("quitter"), |client| {
            quitter::run(client.world, brokers)
        });
    }

    fn start_transactions(&mut self) {
        for index in 0..self.plan.drivers {
            let (shared, plan, finish) =
                (self.spec.clone(), self.plan.clone(), self.finish.clone());
            self.spawn(
                Ends::WithWriters,
                self.client(&format!("driver {index}")),
                |client| async move { _ = Driver::new(client, index, shared, plan, finish).run().await },
            );
        }
    }

    fn start_recreated_topics(&mut self) {
        for index in 0..self.plan.reborn {
            let (plan, finish, drain) =
                (self.plan.clone(), self.finish.clone(), self.drain.clone());
            self.spawn(
                Ends::AfterDrain,
                self.client(&format!("owner {index}")),
                |client| async move { Owner::new(client, index, &plan).run(&finish, &drain).await },
            );
        }
    }

    fn start_admins(&mut self) {
        let (plan, drain) = (self.plan.clone(), self.drain.clone());
        self.spawn_on_topic(
            Ends::AfterDrain,
            self.client("steward"),
            |client| async move { steward::run(client, plan, &drain).await },
        );
    }

    fn start_application(&mut self) {
        let machines = ["processor 0", "processor 1"]
            .map(|name| self.add_machine(name))
            .into();
        let (config, finish) = (self.config("application"), self.finish.clone());
        self.spawn(Ends::WithWriters, self.client("application"), |client| {
            application::run(client.world, config, machines, finish)
        });
    }

    fn start_mirror(&mut self) {
        let machines = ["copier 0", "copier 1"]
            .map(|name| self.add_machine(name))
            .into();
        let (config, finish) = (self.config("mirror"), self.finish.clone());
        self.spawn(Ends::WithWriters, self.client("mirror"), |client| {
            mirror::run(client.world, config, machines, finish)
        });
    }

    fn start_backup(&mut self) {
        let config = self.config("backup");
        self.spawn(Ends::WithWriters, self.client("backup"), |client| {
            backup::run(client.world, config)
        });
    }

    /// Starts a client for each kind of state that expires.
    fn start_expiring(&mut self) {
        let Some(time) = self.plan.expiry else {
            return;
        };
        for state in State::ALL {
            let (factor, finish) = (self.plan.replication_factor, self.finish.clone());
            self.spawn(
                Ends::WithWriters,
                self.client(&format!("expiring {state:?}")),
                |client| Expiring::new(client, state, time).run(factor, finish),
            );
        }
    }
}
