//! Voters start on old copies of their disks, or on empty ones.

use std::collections::BTreeSet;

use highwater_client_sim::Whom;
use highwater_core::finding::Kind;
use highwater_core::health::{LATER_METADATA, ROLLED_BACK};
use highwater_core::wire::generated::{DescribeFindingsRequest, DescribeFindingsResponse};
use highwater_io_sim::fault::{self, DiskImage};
use highwater_sim::{Cluster, ClusterBuilder, Simulation, sleep};

use crate::moves::move_to;
use crate::roles::{SECOND, client, separate_roles, until, voters};
use crate::tiering::{configure, offsets, restart_all};

const JOURNAL: &str = "/data/__cluster_metadata-0/journal.log";

pub(crate) fn simulation() -> Simulation {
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

pub(crate) async fn findings(cluster: &Cluster, broker: i32) -> DescribeFindingsResponse {
    let (mut client, request) = (client(cluster), DescribeFindingsRequest::default());
    let response = client.ask(Whom::Broker(broker), "describe", &request, |it| {
        (it.error_code, None)
    });
    response.await.unwrap()
}

fn subjects(response: &DescribeFindingsResponse, kind: Kind) -> impl Iterator<Item = String> {
    let found = response
        .findings
        .iter()
        .filter(move |it| *it.kind == *kind.name());
    found.map(|it| it.subject.to_string())
}

/// Returns the subjects of a broker's findings of one kind, separated by commas.
pub(crate) async fn reported(cluster: &Cluster, broker: i32, kind: Kind) -> String {
    Vec::from_iter(subjects(&findings(cluster, broker).await, kind)).join(",")
}

/// Returns the names of a broker's reports of later metadata, rolled-back logs and unrecovered copies, separated by commas.
pub(crate) async fn unrecovered(cluster: &Cluster, broker: i32) -> String {
    let response = findings(cluster, broker).await;
    let later = subjects(&response, Kind::LaterMetadata).map(|id| format!("{LATER_METADATA}@{id}"));
    let losses =
        BTreeSet::from_iter(subjects(&response, Kind::RolledBack).map(|it| it + ROLLED_BACK));
    let copies = subjects(&response, Kind::UnrecoveredCopy);
    Vec::from_iter(later.chain(losses).chain(copies)).join(",")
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
        assert_eq!(reported(&cluster, witness, Kind::WentBack).await, "1");
        cluster.produce("new", "key", "value").await;

        restore(&cluster, &[1], &[latest]);
        cluster.create_topic("later", 1, &[]).await;
        assert_eq!(reported(&cluster, witness, Kind::WentBack).await, "");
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
            assert_eq!(reported(&cluster, 1, Kind::WentBack).await, expected);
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
                assert_ne!(reported(&cluster, node, Kind::WentBack).await, "");
                assert_eq!(reported(&cluster, node, Kind::LostReplica).await, "");
            }
        });
    }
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
            assert_eq!(reported(&cluster, 2, Kind::ForeignNode).await, "3");
        }
        cluster.crash(3);
        sleep(12 * SECOND).await;
        assert_eq!(reported(&cluster, 2, Kind::ForeignNode).await, "");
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
            until(async || unrecovered(&cluster, 2).await.ends_with("rolled-back@3")).await;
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
        let report = std::path::Path::new("/data").join(LATER_METADATA);
        machine
            .spawn(async move { highwater_io_sim::disk::create_dir_all(&report).await })
            .await
            .unwrap()
            .unwrap();
        stop(&cluster, &[3]).await;
        cluster.restart(3);
        let is_reported = async || unrecovered(&cluster, 4).await.ends_with("@3");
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
