//! Replicas whose records differ from their leader's, after a broker has run on an old copy of its disk or on an empty one.

use highwater_client_sim::{Config, KafkaProducer};
use highwater_core::finding::Kind;
use highwater_io_sim::fault;
use highwater_sim::{Cluster, Simulation, sleep};

use crate::forks::{findings, reported, restore, simulation, stop, unrecovered};
use crate::moves::{move_to, reassign};
use crate::roles::{SECOND, partitions, separate_roles, until};
use crate::tiering::configure;

/// Returns the records of a broker's quarantined copies that the leaders must have, each as its copy's name and its offset.
async fn expected_records(cluster: &Cluster, broker: i32) -> Vec<(String, i64)> {
    let copies = findings(cluster, broker).await.copies;
    let records = copies.iter().flat_map(|copy| {
        copy.committed
            .iter()
            .map(|it| (copy.name.to_string(), it.offset))
    });
    records.collect()
}

#[test]
fn a_replica_with_records_that_its_leader_lacks_survives_its_reassignment() {
    for (has_compared, is_running) in [(true, true), (true, false), (false, false)] {
        let simulation = simulation()
            .set("min.insync.replicas", "1")
            .nodes(4)
            .topic("t", 1);
        let simulation = simulation.configure(|settings| separate_roles(settings, 1));
        simulation.run(async move |cluster| {
            move_to(&cluster, &[2, 3]).await;
            let backup = fault::copy_disk(cluster.machine(2));
            cluster.produce("t", "key", "value").await;
            sleep(3 * SECOND).await;
            cluster.crash(3);
            sleep(15 * SECOND).await;
            stop(&cluster, &[2]).await;
            restore(&cluster, &[2], &[backup]);
            sleep(15 * SECOND).await;
            if has_compared {
                cluster.restart(3);
                sleep(5 * SECOND).await;
                assert_eq!(reported(&cluster, 3, Kind::FailedReplica).await, "t-0");
            }
            if !is_running {
                stop(&cluster, &[3]).await;
            }
            move_to(&cluster, &[2]).await;
            if !is_running {
                cluster.restart(3);
            }
            sleep(10 * SECOND).await;
            let files = fault::files(cluster.machine(3));
            assert!(
                (files.iter()).any(|(path, _)| path.to_string_lossy().contains("-stray/0")),
                "{files:?}"
            );
            let names = unrecovered(&cluster, 3).await;
            assert_eq!(names.starts_with("t-0."), has_compared, "{names}");
            // Otherwise the health check asks the leader for offset 0.
            let stray = expected_records(&cluster, 3).await;
            assert_eq!(
                stray.first().map(|it| it.1),
                (!has_compared).then_some(0),
                "{stray:?}"
            );
        });
    }
}

#[test]
fn the_last_copy_is_quarantined_and_reported_however_its_broker_returns() {
    for (case, suffix) in [
        ("moved", "-stray"),
        ("added again", "-overruled"),
        ("os", "-overruled"),
    ] {
        let simulation = (Simulation::new().seeds(1).nodes(4).topic("t", 1))
            .set("min.insync.replicas", "1")
            .set("flush", if case == "os" { "os" } else { "sync" })
            .configure(|settings| separate_roles(settings, 1));
        simulation.run(async move |cluster| {
            move_to(&cluster, &[2, 3]).await;
            let backup = fault::copy_disk(cluster.machine(2));
            cluster.produce("t", "key", "value").await;
            sleep(2 * SECOND).await;
            fault::terminate(cluster.machine(3));
            sleep(5 * SECOND).await;
            if case != "os" {
                move_to(&cluster, &[2]).await;
            }
            stop(&cluster, &[2]).await;
            restore(&cluster, &[2], &[backup]);
            sleep(5 * SECOND).await;
            if case == "added again" {
                reassign(&cluster, &[2, 3]).await;
            }
            cluster.restart(3);
            sleep(5 * SECOND).await;
            let records = expected_records(&cluster, 3).await;
            assert!(
                records.iter().any(|(name, _)| name.contains(suffix)),
                "{case}: {records:?}"
            );
            assert_eq!(
                unrecovered(&cluster, 3).await == "t-0-rolled-back",
                case == "os"
            );
        });
    }
}

#[test]
fn an_overruled_directory_is_compared_at_the_last_record_that_the_election_kept() {
    let simulation = (Simulation::new().seeds(1).nodes(4).topic("t", 1))
        .set("min.insync.replicas", "1")
        .set("unclean.leader.election.enable", "true")
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async |cluster| {
        move_to(&cluster, &[2, 3]).await;
        for node in [2, 3] {
            cluster.produce("t", "key", "value").await;
            sleep(2 * SECOND).await;
            fault::terminate(cluster.machine(node));
            sleep(5 * SECOND).await;
        }
        for node in [2, 3] {
            cluster.restart(node);
            sleep(10 * SECOND).await;
        }
        let records = expected_records(&cluster, 3).await;
        assert_eq!(records.first().map(|it| it.1), Some(0), "{records:?}");
    });
}

#[test]
fn only_the_latest_copy_of_a_replaced_disk_ends_its_loss() {
    let simulation = (Simulation::new().seeds(1).nodes(4).topic("t", 1))
        .set("min.insync.replicas", "1")
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async |cluster| {
        move_to(&cluster, &[2]).await;
        stop(&cluster, &[2]).await;
        let older = fault::copy_disk(cluster.machine(2));
        cluster.restart(2);
        cluster.produce("t", "key", "value").await;
        stop(&cluster, &[2]).await;
        let latest = fault::copy_disk(cluster.machine(2));
        fault::wipe(cluster.machine(2));
        cluster.restart(2);
        sleep(5 * SECOND).await;
        for (disk, lost) in [(older, "t-0"), (latest, "")] {
            stop(&cluster, &[2]).await;
            restore(&cluster, &[2], &[disk]);
            sleep(10 * SECOND).await;
            assert_eq!(reported(&cluster, 2, Kind::LostReplica).await, lost);
        }
    });
}

#[test]
fn an_emptied_replica_copies_the_new_records_of_a_rolled_back_leader() {
    let simulation = (Simulation::new().seeds(1).nodes(4).topic("t", 1))
        .set("min.insync.replicas", "1")
        .set("log.retention.check.interval.ms", "500")
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async |cluster| {
        move_to(&cluster, &[2, 3]).await;
        let backup = fault::copy_disk(cluster.machine(2));
        cluster.produce("t", "key", "expired").await;
        for retention in ["1", "-1"] {
            configure(&cluster, "retention.ms", retention)
                .await
                .unwrap();
            sleep(3 * SECOND).await;
        }
        assert!(cluster.records("t").await.is_empty());
        cluster.crash(3);
        sleep(5 * SECOND).await;
        stop(&cluster, &[2]).await;
        restore(&cluster, &[2], &[backup]);
        sleep(5 * SECOND).await;
        let mut producer = KafkaProducer::new(&Config::new(&cluster.bootstrap_servers())).unwrap();
        for _ in 0..2 {
            producer.send("t", "key", "new").await.unwrap();
        }
        cluster.restart(3);
        move_to(&cluster, &[3]).await;
        assert_eq!(cluster.records("t").await.len(), 2);
    });
}

#[test]
fn a_replicated_partition_shows_that_a_broker_with_an_only_copy_went_back() {
    for (victim, holder, is_restored, is_fenced) in [
        (2, 2, true, true),
        (3, 3, true, true),
        (2, 2, true, false),
        (3, 3, true, false),
        (2, 3, true, true),
        (2, 2, false, false),
    ] {
        let simulation = (simulation().nodes(3).topic("t", 1)).configure(|settings| {
            separate_roles(settings, 1);
            settings.config.replication_factor = 2;
        });
        simulation.run(async move |cluster| {
            move_to(&cluster, &[holder]).await;
            cluster.produce("old", "key", "shared").await;
            sleep(2 * SECOND).await;
            let backup = fault::copy_disk(cluster.machine(victim));
            cluster.produce("old", "key", "later").await;
            sleep(2 * SECOND).await;
            cluster.crash(victim);
            sleep(if is_fenced { 5 * SECOND } else { SECOND / 100 }).await;
            match is_restored {
                true => restore(&cluster, &[victim], &[backup]),
                false => cluster.restart(victim),
            }
            sleep(10 * SECOND).await;
            let marker =
                (is_restored && victim == holder).then(|| format!("broker.{victim}-rolled-back"));
            assert_eq!(
                unrecovered(&cluster, 5 - victim).await,
                marker.unwrap_or_default()
            );
        });
    }
}

#[test]
fn a_lost_replica_is_still_reported_after_its_reassignment() {
    let simulation = (Simulation::new().seeds(1).nodes(4).topic("t", 1))
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async |cluster| {
        move_to(&cluster, &[2]).await;
        stop(&cluster, &[2]).await;
        fault::wipe(cluster.machine(2));
        cluster.restart(2);
        sleep(10 * SECOND).await;
        move_to(&cluster, &[3]).await;
        sleep(SECOND).await;
        assert_eq!(unrecovered(&cluster, 2).await, "t-0-rolled-back");
    });
}

#[test]
fn a_snapshot_of_any_broker_loses_nothing_after_all_were_fenced_in_turn() {
    for victim in [2, 3] {
        let simulation = (Simulation::new().seeds(1).nodes(4).topic("t", 1))
            .set("min.insync.replicas", "1")
            .configure(|settings| separate_roles(settings, 1));
        simulation.run(async move |cluster| {
            move_to(&cluster, &[2, 3]).await;
            let mut producer =
                KafkaProducer::new(&Config::new(&cluster.bootstrap_servers())).unwrap();
            producer.send("t", "key", "shared").await.unwrap();
            let backup = fault::copy_disk(cluster.machine(victim));
            producer.send("t", "key", "last").await.unwrap();
            stop(&cluster, &[2, 3]).await;
            sleep(10 * SECOND).await;
            restore(&cluster, &[victim], &[backup]);
            sleep(SECOND).await;
            cluster.restart(5 - victim);
            sleep(5 * SECOND).await;
            assert_eq!(cluster.records("t").await.len(), 2);
        });
    }
}

#[test]
fn a_broker_reports_its_snapshot_if_a_partition_relies_on_it() {
    for (replicas, restored, is_lost) in [
        (&[2][..], &[2][..], true),
        (&[2, 3], &[2, 3], true),
        (&[2, 3], &[2], false),
    ] {
        let simulation = Simulation::new().seeds(1).nodes(4).topic("t", 1);
        simulation
            .set("min.insync.replicas", "1")
            .configure(|settings| separate_roles(settings, 1))
            .run(async move |cluster| {
                move_to(&cluster, replicas).await;
                sleep(4 * SECOND).await;
                let copy = |node: &i32| fault::copy_disk(cluster.machine(*node));
                let snapshots = Vec::from_iter(restored.iter().map(copy));
                cluster.produce("t", "key", "value").await;
                sleep(4 * SECOND).await;
                stop(&cluster, restored).await;
                // Only the controller's disk remembers.
                stop(&cluster, &[1]).await;
                cluster.restart(1);
                restore(&cluster, restored, &snapshots);
                sleep(6 * SECOND).await;
                let reports = unrecovered(&cluster, 2).await + &unrecovered(&cluster, 3).await;
                assert_eq!(
                    reports.starts_with("broker."),
                    is_lost,
                    "{restored:?} of {replicas:?}"
                );
            });
    }
}

#[test]
fn undoing_a_restore_neither_deletes_nor_truncates_the_later_records() {
    for (replicas, restarts, suffix) in [
        (&[3][..], false, "-stray/0"),
        (&[3, 2], false, "-overruled/0"),
        (&[3, 2], true, "-overruled/0"),
    ] {
        let simulation = Simulation::new().seeds(1).nodes(4).topic("t", 1);
        simulation
            .configure(|settings| separate_roles(settings, 1))
            .run(async move |cluster| {
                move_to(&cluster, &[2]).await;
                move_to(&cluster, &[2, 3]).await;
                let snapshots = [2, 3].map(|node| fault::copy_disk(cluster.machine(node)));
                // The record is acknowledged, but not known to be committed.
                stop(&cluster, &[3]).await;
                let mut config = Config::new(&cluster.bootstrap_servers());
                config.acks = highwater_client_sim::Acks::Leader;
                let mut producer = KafkaProducer::new(&config).unwrap();
                producer.send("t", "key", "value").await.unwrap();
                stop(&cluster, &[2]).await;
                let latest = fault::copy_disk(cluster.machine(2));
                restore(&cluster, &[2, 3], &snapshots);
                sleep(5 * SECOND).await;
                move_to(&cluster, replicas).await;
                stop(&cluster, &[2]).await;
                if restarts {
                    stop(&cluster, &[3]).await;
                }
                restore(&cluster, &[2], &[latest]);
                sleep(5 * SECOND).await;
                if restarts {
                    stop(&cluster, &[2]).await;
                    cluster.restart(3);
                    until(async || cluster.leader("t", 0).await == 3).await;
                    cluster.restart(2);
                    sleep(5 * SECOND).await;
                }
                let files = fault::files(cluster.machine(2));
                assert!(
                    !files
                        .iter()
                        .any(|(path, _)| path.ends_with("highwater-put-back"))
                );
                assert!(
                    files
                        .iter()
                        .any(|(path, len)| path.to_string_lossy().contains(suffix) && *len > 0),
                    "{files:?}"
                );
            });
    }
}

#[test]
fn a_diverged_replica_wins_an_unclean_election_with_the_longest_log() {
    let simulation = (Simulation::new().seeds(1).nodes(4).topic("t", 1))
        .set("min.insync.replicas", "1")
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async |cluster| {
        move_to(&cluster, &[2, 3, 4]).await;
        let snapshot = fault::copy_disk(cluster.machine(2));
        stop(&cluster, &[4]).await;
        cluster.produce("t", "key", "value").await;
        for node in [3, 2] {
            sleep(3 * SECOND).await;
            stop(&cluster, &[node]).await;
        }
        restore(&cluster, &[2], &[snapshot]);
        sleep(8 * SECOND).await;
        cluster.restart(3);
        sleep(3 * SECOND).await;
        assert_eq!(reported(&cluster, 3, Kind::FailedReplica).await, "t-0");
        stop(&cluster, &[2]).await;
        cluster.restart(4);
        sleep(5 * SECOND).await;
        configure(&cluster, "unclean.leader.election.enable", "true")
            .await
            .unwrap();
        assert_eq!(cluster.records("t").await.len(), 1);
    });
}

#[test]
fn a_leader_reports_a_follower_whose_other_partition_has_restarted_with_it() {
    let simulation = simulation().nodes(4).topic("t", 1);
    simulation
        .configure(|settings| separate_roles(settings, 1))
        .run(async |cluster| {
            move_to(&cluster, &[2, 3]).await;
            cluster.produce("old", "key", "shared").await;
            sleep(SECOND).await;
            let snapshots = [2, 3].map(|node| fault::copy_disk(cluster.machine(node)));
            cluster.produce("old", "key", "later").await;
            sleep(SECOND).await;
            stop(&cluster, &[2, 3]).await;
            restore(&cluster, &[2, 3], &snapshots);
            sleep(6 * SECOND).await;
            assert!(unrecovered(&cluster, 4).await.starts_with("broker."));
        });
}

#[test]
fn a_snapshot_is_reported_also_after_a_start_on_an_empty_disk() {
    let simulation = Simulation::new().seeds(1).nodes(4).topic("t", 1);
    simulation
        .configure(|settings| separate_roles(settings, 1))
        .run(async |cluster| {
            move_to(&cluster, &[2]).await;
            let snapshot = fault::copy_disk(cluster.machine(2));
            cluster.produce("t", "key", "value").await;
            sleep(4 * SECOND).await;
            stop(&cluster, &[2]).await;
            fault::wipe(cluster.machine(2));
            cluster.restart(2);
            sleep(5 * SECOND).await;
            stop(&cluster, &[2]).await;
            restore(&cluster, &[2], &[snapshot]);
            sleep(5 * SECOND).await;
            assert_eq!(unrecovered(&cluster, 2).await, "broker.2-rolled-back");
        });
}

#[test]
fn a_volume_that_is_mounted_late_is_no_rollback() {
    let simulation = (simulation().nodes(4).topic("t", 1))
        .set("min.insync.replicas", "1")
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async |cluster| {
        move_to(&cluster, &[2]).await;
        cluster.produce("old", "key", "first").await;
        sleep(4 * SECOND).await;
        stop(&cluster, &[2]).await;
        let volume = fault::copy_disk(cluster.machine(2));
        fault::wipe(cluster.machine(2));
        cluster.restart(2);
        sleep(15 * SECOND).await;
        cluster.produce("old", "key", "second").await;
        sleep(4 * SECOND).await;
        stop(&cluster, &[2]).await;
        restore(&cluster, &[2], &[volume]);
        sleep(15 * SECOND).await;
        for node in 2..=4 {
            assert_eq!(unrecovered(&cluster, node).await, "");
            assert_eq!(reported(&cluster, node, Kind::LostReplica).await, "");
        }
    });
}

#[test]
fn an_earlier_disk_loss_does_not_hide_a_snapshot() {
    simulation()
        .set("default.replication.factor", "1")
        .set("min.insync.replicas", "1")
        .nodes(2)
        .configure(|settings| separate_roles(settings, 1))
        .run(async |cluster| {
            let write_and_lose = async |topic| {
                cluster.produce(topic, "key", "value").await;
                sleep(4 * SECOND).await;
                stop(&cluster, &[2]).await;
                fault::wipe(cluster.machine(2));
                cluster.restart(2);
                sleep(5 * SECOND).await;
            };
            write_and_lose("old").await;
            cluster.create_topic("t", 1, &[]).await;
            sleep(4 * SECOND).await;
            let snapshot = fault::copy_disk(cluster.machine(2));
            write_and_lose("t").await;
            stop(&cluster, &[2]).await;
            restore(&cluster, &[2], &[snapshot]);
            sleep(5 * SECOND).await;
            assert_eq!(unrecovered(&cluster, 2).await, "broker.2-rolled-back");
        });
}

#[test]
fn a_restart_keeps_a_replica_whose_last_batch_is_compressed() {
    simulation().run(async |cluster| {
        let configs = [("compression.type", "gzip")];
        cluster.create_topic("t", 1, &configs).await;
        cluster.produce("t", "key", "value".repeat(100)).await;
        let has_isr = async |size| partitions(&cluster, "t").await[0].isr_nodes.len() == size;
        // The checkpoint of a clean stop covers the batch, so the follower reads it to compare it with the leader's.
        fault::terminate(cluster.machine(3));
        until(async || cluster.exit_status(3).is_some() && has_isr(2).await).await;
        cluster.restart(3);
        until(async || has_isr(3).await).await;
        let mut paths = fault::files(cluster.machine(3)).into_iter().map(|it| it.0);
        let quarantined = paths.find(|path| path.to_string_lossy().contains("-overruled"));
        assert_eq!(quarantined, None);
    });
}
