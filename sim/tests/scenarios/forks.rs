//! Voters start on old copies of their disks, or on empty ones.

use highwater_client_sim::{Config, KafkaProducer, Whom};
use highwater_core::health::{
    FAILED_REPLICAS, FOREIGN_NODES, LOST_REPLICAS, QUARANTINED_REPLICAS, UNRECOVERED, WENT_BACK,
};
use highwater_core::wire::generated::DescribeConfigsRequest;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_io_sim::fault::{self, DiskImage};
use highwater_sim::{Cluster, ClusterBuilder, Simulation, sleep};

use crate::moves::{move_to, reassign};
use crate::roles::{SECOND, client, partitions, separate_roles, until, voters};
use crate::tiering::{configure, offsets, restart_all};

const JOURNAL: &str = "/data/__cluster_metadata-0/journal.log";

fn simulation() -> Simulation {
    Simulation::new()
        .seeds(1)
        .topic("old", 1)
        .time_limit(120 * SECOND)
}

pub(crate) async fn stop(cluster: &Cluster, nodes: &[i32]) {
    nodes.iter().for_each(|node| cluster.crash(*node));
    sleep(SECOND).await;
}

/// Copies the disks of these nodes, and then creates a topic with a record.
async fn back_up(cluster: &Cluster, nodes: &[i32]) -> Vec<DiskImage> {
    let copy = |node: &i32| fault::copy_disk(cluster.machine(*node));
    let disks = nodes.iter().map(copy).collect();
    cluster.recover();
    cluster.create_topic("new", 1, &[]).await;
    cluster.produce("new", "key", "value").await;
    sleep(SECOND).await;
    disks
}

pub(crate) fn restore(cluster: &Cluster, nodes: &[i32], disks: &[DiskImage]) {
    for (node, disk) in nodes.iter().zip(disks) {
        fault::restore_disk(cluster.machine(*node), disk);
        cluster.restart(*node);
    }
}

fn went_back(cluster: &Cluster, node: i32) -> bool {
    let status = cluster.exit_status(node);
    status.is_some_and(|status| status.is_err_and(|why| why.contains("went back in time")))
}

fn has_new_topic(cluster: &Cluster, node: i32) -> bool {
    let files = fault::files(cluster.machine(node));
    files
        .iter()
        .any(|(path, _)| path.to_string_lossy().contains("/new-0/0"))
}

pub(crate) async fn reported(cluster: &Cluster, broker: i32, report: &'static str) -> String {
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: 4,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(vec![report.into()]),
        }],
        ..Default::default()
    };
    let mut client = client(cluster);
    let response = client.ask(Whom::Broker(broker), "describe", &request, |_| (0, None));
    let value = response.await.unwrap().results[0].configs[0].value.clone();
    value.unwrap().to_string()
}

#[test]
fn a_restored_controller_stops_and_its_latest_disk_brings_the_cluster_back() {
    let simulation = simulation()
        .nodes(4)
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async |cluster| {
        // A backup of a stopped node, so that the restored controller uses the same term again.
        stop(&cluster, &[1]).await;
        let backup = back_up(&cluster, &[1]).await;
        stop(&cluster, &[1]).await;
        let latest = fault::copy_disk(cluster.machine(1));
        restore(&cluster, &[1], &backup);
        until(async || went_back(&cluster, 1)).await;
        // The controller can stop before it has reached the other brokers.
        let why = cluster.exit_status(1).unwrap().unwrap_err();
        let witness = (2..=4).find(|id| why.contains(&format!("node {id} has evidence")));
        let witness = witness.unwrap();
        assert_eq!(reported(&cluster, witness, WENT_BACK).await, "1");
        cluster.produce("new", "key", "value").await;

        restore(&cluster, &[1], &[latest]);
        cluster.create_topic("later", 1, &[]).await;
        assert_eq!(reported(&cluster, witness, WENT_BACK).await, "");
        assert_eq!(cluster.records("new").await.len(), 2);
    });
}

#[test]
fn a_restored_majority_stops_when_the_intact_node_returns() {
    simulation().run(async |cluster| {
        until(async || voters(&cluster).await.1 == [1, 2, 3]).await;
        let backups = back_up(&cluster, &[1, 2]).await;
        stop(&cluster, &[1, 2, 3]).await;
        restore(&cluster, &[1, 2], &backups);
        sleep(10 * SECOND).await;
        assert!(!went_back(&cluster, 1) && !went_back(&cluster, 2));

        // It has only the evidence on its disk.
        cluster.restart(3);
        until(async || went_back(&cluster, 1) && went_back(&cluster, 2)).await;
        assert!(cluster.exit_status(3).is_none() && has_new_topic(&cluster, 3));
        stop(&cluster, &[3]).await;
        cluster.restart(1);
        sleep(SECOND).await;
        assert!(went_back(&cluster, 1));
    });
}

#[test]
fn metadata_that_is_older_than_the_logs_is_reported_until_it_is_replaced() {
    simulation().nodes(1).run(async |cluster| {
        let (machine, path) = (cluster.machine(1), std::path::Path::new(JOURNAL));
        let old_len = fault::content(machine, path).unwrap().len() as u64;
        back_up(&cluster, &[]).await;
        stop(&cluster, &[1]).await;
        let latest = fault::copy_disk(machine);
        fault::shorten(machine, path, old_len).unwrap();
        for expected in ["1", "1", ""] {
            if expected.is_empty() {
                fault::restore_disk(machine, &latest);
            }
            cluster.restart(1);
            cluster.ready().await;
            sleep(SECOND).await;
            assert_eq!(reported(&cluster, 1, WENT_BACK).await, expected);
            stop(&cluster, &[1]).await;
        }
        assert!(has_new_topic(&cluster, 1));
    });
}

#[test]
fn metadata_from_before_a_restart_does_not_make_intact_directories_old_copies() {
    for nodes in [&[1][..], &[1, 2, 3]] {
        let simulation = (simulation().nodes(nodes.len() as _))
            .set("default.replication.factor", "1")
            .set("min.insync.replicas", "1");
        simulation.run(async move |cluster| {
            cluster.produce("old", "key", "first").await;
            sleep(5 * SECOND).await;
            stop(&cluster, nodes).await;
            let path = std::path::Path::new(JOURNAL);
            let len = |node: &i32| fault::content(cluster.machine(*node), path).unwrap().len();
            let old_lens = Vec::from_iter(nodes.iter().map(len));
            nodes.iter().for_each(|node| cluster.restart(*node));
            cluster.ready().await;
            cluster.produce("old", "key", "second").await;
            sleep(5 * SECOND).await;
            stop(&cluster, nodes).await;
            for (node, len) in nodes.iter().zip(old_lens) {
                fault::shorten(cluster.machine(*node), path, len as u64).unwrap();
                cluster.restart(*node);
            }
            sleep(15 * SECOND).await;
            for &node in nodes {
                assert_ne!(reported(&cluster, node, WENT_BACK).await, "");
                assert_eq!(reported(&cluster, node, LOST_REPLICAS).await, "");
            }
        });
    }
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
                assert_eq!(reported(&cluster, 3, FAILED_REPLICAS).await, "t-0");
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
            let names = reported(&cluster, 3, UNRECOVERED).await;
            assert_eq!(names.starts_with("t-0."), has_compared, "{names}");
            // Otherwise the health check asks the leader for offset 0.
            let stray = reported(&cluster, 3, QUARANTINED_REPLICAS).await;
            assert_eq!(
                stray.split(':').nth(3),
                (!has_compared).then_some("0"),
                "{stray}"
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
            let entry = reported(&cluster, 3, QUARANTINED_REPLICAS).await;
            assert!(entry.contains(suffix), "{case}: {entry}");
            assert_eq!(
                reported(&cluster, 3, UNRECOVERED).await == "t-0-rolled-back",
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
        let entry = reported(&cluster, 3, QUARANTINED_REPLICAS).await;
        assert_eq!(entry.split(':').nth(3), Some("0"), "{entry}");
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
            assert_eq!(reported(&cluster, 2, LOST_REPLICAS).await, lost);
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
                reported(&cluster, 5 - victim, UNRECOVERED).await,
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
        assert_eq!(reported(&cluster, 2, UNRECOVERED).await, "t-0-rolled-back");
    });
}

#[test]
fn brokers_report_a_node_of_another_cluster_while_the_controller_rejects_it() {
    let simulation = Simulation::new()
        .seeds(1)
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async |cluster| {
        sleep(SECOND).await;
        stop(&cluster, &[1, 2, 3]).await;
        for node in [1, 2] {
            fault::wipe(cluster.machine(node));
            cluster.restart(node);
        }
        sleep(10 * SECOND).await;
        cluster.restart(3);
        for _ in 0..5 {
            sleep(5 * SECOND).await;
            assert_eq!(reported(&cluster, 2, FOREIGN_NODES).await, "3");
        }
        cluster.crash(3);
        sleep(12 * SECOND).await;
        assert_eq!(reported(&cluster, 2, FOREIGN_NODES).await, "");
    });
}

#[test]
fn empty_disks_found_no_cluster_if_that_is_forbidden() {
    for nodes in [1, 3] {
        let builder = ClusterBuilder::new()
            .nodes(nodes)
            .set("cluster.founding.enable", "false");
        madsim::runtime::Runtime::new().block_on(async move {
            let cluster = builder.start();
            sleep(10 * SECOND).await;
            match cluster.exit_status(1) {
                Some(status) => {
                    assert!(nodes == 1 && status.unwrap_err().contains("forbids founding"))
                }
                None => assert!(
                    madsim::time::timeout(SECOND, cluster.ready())
                        .await
                        .is_err()
                ),
            }
        });
    }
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
                let reports = reported(&cluster, 2, UNRECOVERED).await
                    + &reported(&cluster, 3, UNRECOVERED).await;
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
        assert_eq!(reported(&cluster, 3, FAILED_REPLICAS).await, "t-0");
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
            assert!(
                reported(&cluster, 4, UNRECOVERED)
                    .await
                    .starts_with("broker.")
            );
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
            assert_eq!(
                reported(&cluster, 2, UNRECOVERED).await,
                "broker.2-rolled-back"
            );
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
            assert_eq!(reported(&cluster, node, UNRECOVERED).await, "");
            assert_eq!(reported(&cluster, node, LOST_REPLICAS).await, "");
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
            assert_eq!(
                reported(&cluster, 2, UNRECOVERED).await,
                "broker.2-rolled-back"
            );
        });
}

#[test]
fn one_brokers_report_of_later_metadata_suspends_retention_everywhere_while_it_is_down() {
    let simulation = simulation().topic("t", 1).set("min.insync.replicas", "1");
    simulation
        .set("log.retention.check.interval.ms", "500")
        .run(async |cluster| {
            move_to(&cluster, &[2]).await;
            cluster.produce("t", "key", "value").await;
            stop(&cluster, &[1, 2, 3]).await;
            let (witness, path) = (cluster.machine(3), std::path::Path::new(JOURNAL));
            let old_len = fault::content(witness, path).unwrap().len() as u64;
            let backup = back_up(&cluster, &[1, 2]).await;
            stop(&cluster, &[1, 2, 3]).await;
            fault::shorten(witness, path, old_len).unwrap();
            restore(&cluster, &[1, 2], &backup);
            cluster.restart(3);
            until(async || {
                reported(&cluster, 2, UNRECOVERED)
                    .await
                    .ends_with("rolled-back@3")
            })
            .await;
            configure(&cluster, "retention.ms", "1").await.unwrap();
            restart_all(&cluster).await;
            stop(&cluster, &[3]).await;
            sleep(10 * SECOND).await;
            assert_eq!(offsets(&cluster).await, [0]);
            // A lost disk accepts nothing.
            fault::wipe(witness);
            cluster.restart(3);
            sleep(10 * SECOND).await;
            assert_eq!(offsets(&cluster).await, [0]);
            fault::lose(witness, &path.with_file_name("metadata-rolled-back")).unwrap();
            until(async || offsets(&cluster).await.is_empty()).await;
        });
}

#[test]
fn a_controllers_report_of_later_metadata_lasts_until_it_is_unregistered() {
    let simulation = simulation()
        .nodes(6)
        .configure(|settings| separate_roles(settings, 3));
    simulation.run(async |cluster| {
        let machine = madsim::runtime::Handle::current()
            .get_node(cluster.machine(3))
            .unwrap();
        let report = std::path::Path::new("/data").join(highwater_core::health::LATER_METADATA);
        machine
            .spawn(async move { highwater_io_sim::disk::create_dir_all(&report).await })
            .await
            .unwrap()
            .unwrap();
        stop(&cluster, &[3]).await;
        cluster.restart(3);
        let is_reported = async || reported(&cluster, 4, UNRECOVERED).await.ends_with("@3");
        until(async || is_reported().await).await;
        stop(&cluster, &[3]).await;
        sleep(5 * SECOND).await;
        assert!(is_reported().await);
        let request = highwater_core::wire::generated::UnregisterBrokerRequest { broker_id: 3 };
        client(&cluster)
            .ask(Whom::Anyone, "unregister", &request, |it| {
                (it.error_code, None)
            })
            .await
            .unwrap();
        until(async || !is_reported().await).await;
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
