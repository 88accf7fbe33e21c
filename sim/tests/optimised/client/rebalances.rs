//! Rebalance callbacks.

use std::sync::{Arc, Mutex};

use highwater_client_sim::{Error, KafkaConsumer, RebalanceContext, RebalanceListener};
use highwater_sim::{Cluster, sleep};

use super::{MILLISECOND, SECOND, committed, feed, simulation, subscribe, take, within};

type Events = Arc<Mutex<Vec<String>>>;
type Partitions = [(String, i32)];

/// Commits when it is revoked, after work that outlasts the session timeout.
struct Committer(Events);

impl Committer {
    fn note(&self, event: &str, partitions: &Partitions) {
        let mut events = self.0.lock().unwrap();
        events.push(format!("{event} {}", partitions.len()));
    }
}

impl RebalanceListener for Committer {
    async fn assigned(&mut self, _: &RebalanceContext, all: &Partitions) -> Result<(), Error> {
        self.note("assigned", all);
        Ok(())
    }

    async fn revoked(
        &mut self,
        consumer: &RebalanceContext,
        all: &Partitions,
    ) -> Result<(), Error> {
        self.note("revoked", all);
        sleep(8 * SECOND).await;
        consumer.commit().await
    }

    async fn lost(&mut self, consumer: &RebalanceContext, all: &Partitions) -> Result<(), Error> {
        self.note("lost", all);
        assert!(consumer.commit().await.is_err());
        Ok(())
    }
}

fn committer(cluster: &Cluster) -> (KafkaConsumer, Events) {
    let (mut consumer, events) = (subscribe(cluster), Events::default());
    consumer.set_rebalance_listener(Committer(Arc::clone(&events)));
    (consumer, events)
}

#[test]
fn a_revocation_waits_for_the_callback_although_polls_are_cancelled() {
    simulation(2).nodes(1).run(async |cluster| {
        let (mut first, events) = committer(&cluster);
        feed(&cluster, 0..10).await;
        take(&mut first, 10).await;
        let mut second = subscribe(&cluster);
        while first.assignment().count() != 1 || second.assignment().count() != 1 {
            for consumer in [&mut first, &mut second] {
                let polled = within(10 * MILLISECOND, consumer.poll(SECOND)).await;
                assert!(polled.is_none(), "{polled:?}");
            }
        }
        assert!(second.poll(SECOND).await.unwrap().is_empty());
        first.close().await.unwrap();
        let expected = ["assigned 2", "revoked 2", "assigned 1", "revoked 1"];
        assert_eq!(*events.lock().unwrap(), expected);
    });
}

#[test]
fn partitions_are_lost_after_a_late_poll_or_an_eviction() {
    simulation(1).nodes(1).run(async |cluster| {
        let (mut consumer, events) = committer(&cluster);
        feed(&cluster, 0..1).await;
        take(&mut consumer, 1).await;
        sleep(7 * SECOND).await;
        take(&mut consumer, 1).await;
        cluster.partition(1);
        assert!(consumer.poll(10 * SECOND).await.unwrap().is_empty());
        cluster.heal();
        take(&mut consumer, 1).await;
        assert_eq!(committed(&cluster).await, None);
        let expected = ["assigned 1", "lost 1", "assigned 1", "lost 1", "assigned 1"];
        assert_eq!(*events.lock().unwrap(), expected);
    });
}

/// Takes its offset from a store that fails once.
struct Seeker(Vec<Result<i64, Error>>);

impl RebalanceListener for Seeker {
    async fn assigned(&mut self, consumer: &RebalanceContext, _: &Partitions) -> Result<(), Error> {
        consumer.seek("in", 0, self.0.remove(0)?)
    }
}

#[test]
fn no_record_is_returned_until_the_assigned_callback_succeeds() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut consumer = subscribe(&cluster);
        let failure = Error::Missing("the store is down".to_owned());
        consumer.set_rebalance_listener(Seeker(vec![Err(failure), Ok(3)]));
        feed(&cluster, 0..5).await;
        let error = consumer.poll(SECOND).await.unwrap_err();
        assert_eq!(error.to_string(), "the store is down");
        assert_eq!(take(&mut consumer, 2).await[0].offset, 3);
    });
}
