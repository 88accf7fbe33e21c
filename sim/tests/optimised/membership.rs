//! Roles, joining and voter changes, in scripted cases. The `membership` workload runs voter changes under random faults.

use crate::roles::{SECOND, change_voter, client, partitions, separate_roles, until, voters};
use highwater_core::ErrorCode;
use highwater_io_sim::fault;
use highwater_sim::{Cluster, Simulation, sleep};

/// Controllers 1 to 3, brokers 4 to 6, and controller 7, which is not a bootstrap server.
fn simulation() -> Simulation {
    let with_spare = |settings: &mut highwater_sim::Settings| {
        separate_roles(settings, 3);
        if settings.config.broker.0 == 7 {
            (settings.is_controller, settings.config.is_broker) = (true, false);
            settings.listeners.clear();
        }
    };
    Simulation::new()
        .nodes(7)
        .seeds(3)
        .configure(with_spare)
        .topic("t", 3)
        .time_limit(900 * SECOND)
}

async fn has_voters(cluster: &Cluster, expected: &[i32]) {
    until(async || voters(cluster).await.1 == expected).await;
}

async fn creates_topic(cluster: &Cluster, name: &str) {
    cluster.create_topic(name, 1, &[]).await;
    cluster.produce(name, "key", "value").await;
}

fn replace_disk(cluster: &Cluster, node: i32) {
    cluster.power_loss(node);
    fault::wipe(cluster.machine(node));
    cluster.restart(node);
}

#[test]
fn bootstrap_servers_found_a_quorum_that_survives_each_controller() {
    simulation().run(async |cluster| {
        has_voters(&cluster, &[1, 2, 3]).await;
        assert!(
            partitions(&cluster, "t")
                .await
                .iter()
                .all(|one| one.replica_nodes.iter().all(|id| (4..=6).contains(id)))
        );
        for node in 1..=3 {
            cluster.power_loss(node);
            creates_topic(&cluster, &format!("without-{node}")).await;
            cluster.restart(node);
            cluster.ready().await;
        }
    });
}

#[test]
fn the_active_controller_can_be_replaced() {
    simulation().run(async |cluster| {
        has_voters(&cluster, &[1, 2, 3]).await;
        let (leader, _) = voters(&cluster).await;
        assert_eq!(change_voter(&cluster, 7, true).await, 0);
        assert_eq!(change_voter(&cluster, leader, false).await, 0);
        until(async || voters(&cluster).await.0 != leader).await;
        // A removed voter does not add itself again (KAFKA-19850).
        cluster.restart(leader);
        sleep(10 * SECOND).await;
        let (next, rest) = voters(&cluster).await;
        assert!(rest.len() == 3 && !rest.contains(&leader), "{rest:?}");
        cluster.power_loss(leader);
        cluster.power_loss(next);
        creates_topic(&cluster, "after").await;
    });
}

#[test]
fn a_voter_with_a_new_disk_votes_again_by_itself() {
    simulation().run(async |cluster| {
        for node in 1..=3 {
            has_voters(&cluster, &[1, 2, 3]).await;
            replace_disk(&cluster, node);
            cluster.ready().await;
            creates_topic(&cluster, &format!("after-{node}")).await;
        }
        has_voters(&cluster, &[1, 2, 3]).await;
        assert_eq!(cluster.records("after-1").await.len(), 1);
    });
}

#[test]
fn a_voter_with_a_new_disk_leaves_the_voters_until_it_has_caught_up() {
    simulation().run(async |cluster| {
        has_voters(&cluster, &[1, 2, 3]).await;
        let node = voters(&cluster).await.0 % 3 + 1;
        replace_disk(&cluster, node);
        let deadline = highwater_sim::now() + 10 * SECOND;
        while voters(&cluster).await.1.contains(&node) {
            assert!(highwater_sim::now() < deadline, "node {node} kept its vote");
        }
        has_voters(&cluster, &[1, 2, 3]).await;
    });
}

#[test]
fn a_change_that_could_block_the_quorum_is_rejected_and_blocks_no_other() {
    simulation().run(async |cluster| {
        has_voters(&cluster, &[1, 2, 3]).await;
        let (leader, all) = voters(&cluster).await;
        let followers = Vec::from_iter(all.into_iter().filter(|id| *id != leader));
        cluster.power_loss(7);
        cluster.power_loss(followers[0]);
        sleep(2 * SECOND).await;
        let timed_out = ErrorCode::RequestTimedOut.code();
        assert_eq!(
            change_voter(&cluster, 7, true).await,
            timed_out,
            "a dead observer"
        );
        assert_eq!(
            change_voter(&cluster, followers[1], false).await,
            timed_out,
            "the last live follower"
        );
        assert_eq!(
            change_voter(&cluster, 4, true).await,
            ErrorCode::InvalidRequest.code(),
            "a broker"
        );
        assert_eq!(
            change_voter(&cluster, leader, true).await,
            ErrorCode::DuplicateVoter.code()
        );
        assert_eq!(
            change_voter(&cluster, 7, false).await,
            ErrorCode::VoterNotFound.code()
        );
        assert_eq!(change_voter(&cluster, followers[0], false).await, 0);
        assert_eq!(change_voter(&cluster, followers[1], false).await, 0);
        assert_eq!(
            change_voter(&cluster, leader, false).await,
            ErrorCode::InvalidRequest.code(),
            "the only voter"
        );
        creates_topic(&cluster, "after").await;
    });
}

#[test]
fn a_broker_that_was_dropped_for_its_silence_joins_again() {
    simulation().seeds(1).run(async |cluster| {
        cluster.power_loss(6);
        until(async || {
            crate::roles::quorum(&cluster)
                .await
                .observers
                .iter()
                .all(|observer| observer.replica_id != 6)
        })
        .await;
        cluster.restart(6);
        until(async || {
            partitions(&cluster, "t")
                .await
                .iter()
                .all(|one| one.isr_nodes.len() == 3)
        })
        .await;
    });
}

#[test]
fn the_controller_moves_replicas_off_a_dead_broker_and_onto_a_new_one() {
    let simulation = Simulation::new()
        .nodes(5)
        .seeds(2)
        .configure(|settings| separate_roles(settings, 1));
    let simulation = simulation
        .set("auto.replica.rebalance.enable", "true")
        .set("auto.replica.rebalance.dead.broker.ms", "20000");
    simulation
        .topic("t", 8)
        .time_limit(300 * SECOND)
        .run(async |cluster| {
            let replicas_on = async |id| {
                partitions(&cluster, "t")
                    .await
                    .iter()
                    .filter(|one| one.replica_nodes.contains(&id))
                    .count()
            };
            cluster.produce("t", "key", "value").await;
            until(async || replicas_on(5).await == 6).await;
            cluster.power_loss(5);
            sleep(15 * SECOND).await;
            assert_eq!(replicas_on(5).await, 6, "it may still return");
            until(async || replicas_on(5).await == 0).await;
            replace_disk(&cluster, 5);
            until(async || replicas_on(5).await == 6).await;
            assert_eq!(
                client(&cluster)
                    .topic("t", false)
                    .await
                    .unwrap()
                    .partitions
                    .len(),
                8
            );
            assert_eq!(cluster.records("t").await.len(), 1);
        });
}
