//! A node starts on a copy of a data directory, or with the `node.id` of a running node.

use std::io::IoSlice;
use std::net::IpAddr;
use std::path::PathBuf;

use bytes::Bytes;
use highwater_io_sim::disk::{self, File, Open};
use highwater_io_sim::fault;
use highwater_sim::{Cluster, Settings, Simulation, sleep};
use madsim::runtime::Handle;

use crate::roles::{SECOND, partitions, separate_roles, until, voters};

/// Controllers 1 to 3 and brokers 4 to 6.
fn simulation() -> Simulation {
    Simulation::new()
        .nodes(6)
        .seeds(2)
        .configure(|settings| separate_roles(settings, 3))
        .topic("t", 3)
        .time_limit(300 * SECOND)
}

fn copy_disk(cluster: &Cluster, node: i32) -> Vec<(PathBuf, Bytes)> {
    let machine = cluster.machine(node);
    let read = |(path, _): (PathBuf, u64)| (path.clone(), fault::content(machine, &path).unwrap());
    fault::files(machine).into_iter().map(read).collect()
}

/// Starts a node with this id and these files on a new machine. It fails the test if it becomes ready as a broker.
fn start_twin(node: i32, files: Vec<(PathBuf, Bytes)>) {
    let ip = IpAddr::from([10, 0, 9, node as u8]);
    let (role, client) = match node {
        ..=3 => ("controller", String::new()),
        _ => ("broker", format!("PLAINTEXT://{ip}:9092,")),
    };
    let text = format!(
        "node.id={node}\nprocess.roles={role}\nlog.dirs=/data\nlisteners={client}CONTROLLER://{ip}:9093\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=broker-1:9093,broker-2:9093,broker-3:9093\n"
    );
    let (settings, _) = Settings::from_properties(&text, "twin").unwrap();
    let machine = Handle::current()
        .create_node()
        .name(format!("twin-{node}"))
        .ip(ip)
        .build();
    machine.spawn(async move {
        for (path, content) in files {
            disk::create_dir_all(path.parent().unwrap()).await.unwrap();
            let file = File::open(&path, Open::Create).await.unwrap();
            file.write_at(0, &[IoSlice::new(&content)]).await.unwrap();
        }
        let ended = highwater::run(settings, |_| assert!(node <= 3, "the twin is ready")).await;
        panic!("the twin has exited: {ended:?}");
    });
}

/// Starts twins of these nodes, and checks that nothing changes for clients and that no node stops.
async fn assert_undisturbed(cluster: &Cluster, nodes: &[i32], is_copy: bool) {
    until(async || voters(cluster).await.1 == [1, 2, 3]).await;
    cluster.produce("t", "key", "before").await;
    let disks = Vec::from_iter(nodes.iter().map(|node| copy_disk(cluster, *node)));
    let before = (partitions(cluster, "t").await, voters(cluster).await);
    for (node, files) in nodes.iter().zip(disks) {
        start_twin(*node, if is_copy { files } else { Vec::new() });
    }
    for _ in 0..20 {
        sleep(SECOND).await;
        cluster.produce("t", "key", "during").await;
    }
    assert_eq!(
        (partitions(cluster, "t").await, voters(cluster).await),
        before
    );
    assert_eq!(cluster.records("t").await.len(), 21);
    // Each node must still get the metadata, or the topic's logs would not open.
    cluster.create_topic("after", 3, &[]).await;
    cluster.produce("after", "key", "value").await;
    assert!((1..=6).all(|node| cluster.exit_status(node).is_none()));
}

#[test]
fn a_copy_of_a_brokers_directory_does_not_displace_it() {
    simulation().run(async |cluster| assert_undisturbed(&cluster, &[4], true).await);
}

#[test]
fn a_copy_of_the_whole_cluster_does_not_displace_it() {
    simulation().run(async |cluster| assert_undisturbed(&cluster, &[1, 2, 3, 4, 5, 6], true).await);
}

#[test]
fn an_empty_node_with_a_used_id_does_not_displace_its_owner() {
    simulation().run(async |cluster| assert_undisturbed(&cluster, &[4, 5, 6], false).await);
}

/// Rolls the last ISR member back to before the second record, and checks how many records can then be read.
fn check_rollback(min_isr: &str, records: usize) {
    let simulation = simulation().set("min.insync.replicas", min_isr);
    simulation
        .set("default.replication.factor", "3")
        .run(async move |cluster| {
            cluster.produce("t", "key", "before").await;
            let snapshot = fault::copy_disk(cluster.machine(4));
            cluster.produce("t", "key", "after").await;
            let has_isr = async |len| {
                let partitions = partitions(&cluster, "t").await;
                partitions.iter().all(|one| one.isr_nodes.len() == len)
            };
            for (node, left) in [(6, 2), (5, 1)] {
                cluster.crash(node);
                until(async || has_isr(left).await).await;
            }
            cluster.crash(4);
            fault::restore_disk(cluster.machine(4), &snapshot);
            for node in [4, 6, 5] {
                cluster.restart(node);
                sleep(SECOND).await;
            }
            until(async || records < 2 || has_isr(3).await).await;
            assert_eq!(cluster.records("t").await.len(), records);
        });
}

#[test]
fn a_snapshot_of_the_last_isr_member_does_not_replace_later_records() {
    check_rollback("2", 2);
}

/// The limit in docs/guarantees.md, for which the seeds restore a topic's `min.insync.replicas` before a rollback.
#[test]
fn a_snapshot_of_a_member_that_may_commit_alone_leads_without_a_comparison() {
    check_rollback("1", 1);
}
