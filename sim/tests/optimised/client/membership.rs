//! Cooperative rebalances, static members, patterns and `auto.offset.reset`.

use std::sync::{Arc, Mutex};

use highwater_client_sim::{
    Assignor, Config, Error, KafkaConsumer, KafkaProducer, OffsetReset, RebalanceContext,
    RebalanceListener,
};
use highwater_sim::{Cluster, Fault, Simulation, now, sleep};

use super::{MILLISECOND, SECOND, committed, config, feed, number, simulation, take, within};

type Partitions = [(String, i32)];

/// Commits when it is revoked, and lists the callbacks that had partitions.
#[derive(Clone, Default)]
struct Events(Arc<Mutex<Vec<String>>>);

impl Events {
    fn note(&self, event: &str, partitions: &Partitions) -> Result<(), Error> {
        let note = (!partitions.is_empty()).then(|| format!("{event} {}", partitions.len()));
        self.0.lock().unwrap().extend(note);
        Ok(())
    }

    fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

impl RebalanceListener for Events {
    async fn assigned(&mut self, _: &RebalanceContext, new: &Partitions) -> Result<(), Error> {
        self.note("assigned", new)
    }

    async fn revoked(
        &mut self,
        consumer: &RebalanceContext,
        old: &Partitions,
    ) -> Result<(), Error> {
        self.note("revoked", old)?;
        consumer.commit().await
    }

    async fn lost(&mut self, _: &RebalanceContext, old: &Partitions) -> Result<(), Error> {
        self.note("lost", old)
    }
}

fn member(cluster: &Cluster, change: impl FnOnce(&mut Config)) -> (KafkaConsumer, Events) {
    let (mut config, events) = (config(&cluster.bootstrap_servers()), Events::default());
    change(&mut config);
    let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"]).unwrap();
    consumer.set_rebalance_listener(events.clone());
    (consumer, events)
}

fn cooperative(config: &mut Config) {
    config.assignor = Assignor::CooperativeSticky;
}

/// Polls both in turn until each has `count` partitions, and asserts that neither gets a record or a partition of the other.
async fn settle(first: &mut KafkaConsumer, second: &mut KafkaConsumer, count: usize) {
    while first.assignment().count() != count || second.assignment().count() != count {
        for consumer in [&mut *first, &mut *second] {
            let polled = within(10 * MILLISECOND, consumer.poll(SECOND)).await;
            assert!(polled.is_none(), "{polled:?}");
        }
        assert!(
            first
                .assignment()
                .all(|one| second.assignment().all(|other| one != other))
        );
    }
}

#[test]
fn a_cooperative_member_gives_up_only_what_moves_and_keeps_its_positions() {
    simulation(4).nodes(1).run(async |cluster| {
        let (mut first, events) = member(&cluster, cooperative);
        feed(&cluster, 0..20).await;
        take(&mut first, 20).await;
        // The default assignor also joins a cooperative group.
        let (mut second, _) = member(&cluster, |_| {});
        settle(&mut first, &mut second, 2).await;
        second.close().await.unwrap();
        while first.assignment().count() != 4 {
            assert!(first.poll(SECOND).await.unwrap().is_empty());
        }
        feed(&cluster, 20..21).await;
        assert_eq!(number(&take(&mut first, 1).await[0]), 20);
        assert_eq!(events.take(), ["assigned 4", "revoked 2", "assigned 2"]);
        first.rewind();
        assert_eq!(number(&take(&mut first, 1).await[0]), 20);
    });
}

#[test]
fn a_cooperative_member_that_is_evicted_during_its_join_loses_its_partitions() {
    simulation(2).nodes(1).run(async |cluster| {
        let (mut first, events) = member(&cluster, cooperative);
        feed(&cluster, 0..1).await;
        take(&mut first, 1).await;
        let (mut second, _) = member(&cluster, cooperative);
        within(4 * SECOND, second.poll(SECOND)).await;
        cluster.partition(1);
        within(30 * SECOND, first.poll(SECOND)).await;
        drop(second);
        sleep(70 * SECOND).await;
        cluster.heal();
        take(&mut first, 1).await;
        assert_eq!(events.take()[..2], ["assigned 2", "lost 2"]);
    });
}

#[test]
fn cooperative_members_copy_exactly_once_under_faults() {
    let simulation = Simulation::new()
        .topic("in", 4)
        .topic("out", 4)
        .random_faults(Fault::ALL, 20 * SECOND)
        .seeds(8);
    simulation.run(async |cluster| {
        for name in ["a", "b", "c"] {
            cluster.spawn(name, move |servers| copy(servers, name));
        }
        cluster.feed(
            "in",
            SECOND / 5,
            (0..100).map(|number| (number.to_string(), "")),
        );
        cluster.assert_exactly_once("in", "out").await;
    });
}

/// A transaction spans polls, and so also rebalances.
async fn copy(servers: String, name: &str) -> Result<(), Error> {
    let mut config = config(&servers);
    cooperative(&mut config);
    config.group_instance_id = (name == "a").then(|| name.to_owned());
    let mut producer = KafkaProducer::transactional(&config, name).await?;
    let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"])?;
    loop {
        let mut records = consumer.poll(SECOND).await?;
        if records.is_empty() {
            continue;
        }
        records.extend(consumer.poll(SECOND / 2).await?);
        producer.begin_transaction().await?;
        for record in records {
            producer.send("out", record.key.unwrap(), "").await?;
        }
        if producer
            .send_offsets_to_transaction(&consumer)
            .await
            .is_ok()
        {
            producer.commit_transaction().await?;
        } else {
            producer.abort_transaction().await?;
            consumer.rewind();
        }
    }
}

#[test]
fn a_static_member_returns_without_a_rebalance_and_fences_its_predecessor() {
    simulation(2).nodes(1).run(async |cluster| {
        let named = || {
            member(&cluster, |config| {
                config.group_instance_id = Some("one".to_owned())
            })
            .0
        };
        let (mut first, (mut other, events)) = (named(), member(&cluster, |_| {}));
        settle(&mut first, &mut other, 1).await;
        events.take();
        first.close().await.unwrap();
        let mut second = named();
        assert!(second.poll(SECOND).await.unwrap().is_empty());
        let mut third = named();
        settle(&mut third, &mut other, 1).await;
        let end = now() + 10 * SECOND;
        while now() < end {
            assert!(other.poll(SECOND / 2).await.unwrap().is_empty());
            assert!(third.poll(SECOND / 2).await.unwrap().is_empty());
        }
        assert!(events.take().is_empty());
        for _ in 0..2 {
            let error = second.poll(SECOND).await.unwrap_err().to_string();
            assert!(error.contains("group_instance_id"), "{error}");
        }
    });
}

#[test]
fn latest_skips_only_what_precedes_the_first_assignment() {
    simulation(1).nodes(1).run(async |cluster| {
        let latest = || {
            member(&cluster, |config| {
                config.auto_offset_reset = OffsetReset::Latest
            })
            .0
        };
        feed(&cluster, 0..3).await;
        let mut first = latest();
        assert!(first.poll(SECOND).await.unwrap().is_empty());
        assert_eq!(committed(&cluster).await, Some(3));
        first.close().await.unwrap();
        feed(&cluster, 3..4).await;
        assert_eq!(number(&take(&mut latest(), 1).await[0]), 3);
    });
}

#[test]
fn a_pattern_finds_a_later_topic() {
    simulation(1).nodes(1).run(async |cluster| {
        let config = config(&cluster.bootstrap_servers());
        let mut consumer = KafkaConsumer::subscribe(&config, "group", &["^(late|__)"]).unwrap();
        assert!(consumer.poll(SECOND).await.unwrap().is_empty());
        cluster.create_topic("later", 1, &[]).await;
        cluster.produce("later", "0", "").await;
        take(&mut consumer, 1).await;
        assert_eq!(Vec::from_iter(consumer.assignment()), [("later", 0)]);
    });
}
