//! One bit of a stopped replica flips. The nodes have their default settings, so the scrubber's first round is an hour away.

use std::path::Path;

use highwater_client_sim::health;
use highwater_core::finding::Kind;
use highwater_core::records::HEADER_LEN;
use highwater_core::wire::generated::describe_findings_response::ExpectedRecord;
use highwater_io_sim::fault;
use highwater_sim::{Cluster, Simulation, sleep};

use crate::forks::findings;
use crate::roles::{SECOND, client, partitions, until};

const SEGMENT: &str = "/data/t-0/00000000000000000000.log";
const OFFSET_LOW_BYTE: usize = 7;
const LENGTH_HIGH_BYTE: u64 = 8;
const EPOCH_LOW_BYTE: usize = 15;

fn simulation() -> Simulation {
    // A replay of the journal would repair the bit.
    Simulation::new()
        .seeds(1)
        .shrink_runs(0)
        .time_limit(300 * SECOND)
        .set("log.journal.bytes", "0")
        .topic("t", 1)
}

fn segment(cluster: &Cluster, node: i32) -> Option<bytes::Bytes> {
    fault::content(cluster.machine(node), Path::new(SEGMENT)).ok()
}

/// Writes `count` batches, stops their leader, flips a bit in one of the three in its first segment, and restarts it after the election.
async fn corrupt_leader(cluster: &Cluster, count: usize, batch: usize, byte: usize) -> i32 {
    for _ in 0..count {
        cluster.produce("t", "key", "value").await;
    }
    sleep(2 * SECOND).await;
    let node = cluster.leader("t", 0).await;
    cluster.crash(node);
    let position = segment(cluster, node).unwrap().len() / 3 * batch + byte;
    fault::flip_bits(
        cluster.machine(node),
        Path::new(SEGMENT),
        position as u64,
        1,
    )
    .unwrap();
    until(async || cluster.leader("t", 0).await != node).await;
    cluster.restart(node);
    node
}

async fn await_repair(cluster: &Cluster, node: i32) {
    until(async || {
        segment(cluster, node) == segment(cluster, node % 3 + 1)
            && partitions(cluster, "t").await[0].isr_nodes.len() == 3
    })
    .await;
}

#[test]
fn a_corrupt_replica_that_is_elected_serves_no_corrupt_batch() {
    for byte in [OFFSET_LOW_BYTE, EPOCH_LOW_BYTE, HEADER_LEN + 9] {
        // A segment takes three batches. Once it is sealed, a checkpoint covers it, and recovery does not read it.
        simulation()
            .configure(|settings| settings.config.segment_bytes = 250)
            .run(async move |cluster| {
                let node = corrupt_leader(&cluster, 4, 1, byte).await;
                until(async || cluster.leader("t", 0).await == node).await;
                let is_latent = segment(&cluster, node) != segment(&cluster, node % 3 + 1);
                assert!(is_latent, "the replica was repaired before its election");
                let records = cluster.records("t").await;
                assert!(
                    records.iter().map(|record| record.offset).eq(0..4),
                    "{records:?}"
                );
                await_repair(&cluster, node).await;
            });
    }
}

#[test]
fn a_running_leader_serves_no_corrupt_batch_that_it_has_written_and_served_before() {
    simulation().run(async move |cluster| {
        for _ in 0..3 {
            cluster.produce("t", "key", "value").await;
        }
        sleep(2 * SECOND).await;
        let (node, written) = (cluster.leader("t", 0).await, cluster.records("t").await);
        // The last byte is the number of headers, and the value is before it.
        let position = segment(&cluster, node).unwrap().len() as u64 - 2;
        fault::flip_bits(cluster.machine(node), Path::new(SEGMENT), position, 1).unwrap();
        assert_eq!(cluster.records("t").await, written);
        await_repair(&cluster, node).await;
    });
}

#[test]
fn a_follower_whose_epoch_starts_one_batch_early_is_rebuilt() {
    simulation().run(async |cluster| {
        for _ in 0..2 {
            cluster.produce("t", "key", "value").await;
        }
        let node = cluster.leader("t", 0).await;
        cluster.crash(node);
        cluster.restart(node);
        cluster.produce("t", "key", "value").await;
        await_repair(&cluster, node).await;
        sleep(2 * SECOND).await;

        cluster.crash(node);
        let position = segment(&cluster, node).unwrap().len() / 3 + EPOCH_LOW_BYTE;
        let (machine, path) = (cluster.machine(node), Path::new(SEGMENT));
        fault::flip_bits(machine, path, position as u64, 1).unwrap();
        // As if the crash had come before the checkpoint.
        fault::lose(machine, &path.with_file_name("highwater.checkpoint")).unwrap();
        cluster.restart(node);
        await_repair(&cluster, node).await;
    });
}

/// Checks that the health check finds the node's quarantined copy harmless. Returns the record that it has looked for.
async fn check_copy_is_harmless(cluster: &Cluster, node: i32) -> ExpectedRecord {
    let health = health::check(&mut client(cluster), &|_| ()).await.unwrap();
    let kinds = Vec::from_iter(health.findings.iter().map(|it| it.kind));
    let copies = findings(cluster, node).await.copies;
    assert!(kinds.contains(&Kind::Quarantined), "{kinds:?}");
    assert!(!kinds.contains(&Kind::UnrecoveredCopy), "{kinds:?}");
    copies[0].committed[0].clone()
}

#[test]
fn a_follower_whose_last_batch_has_a_later_epoch_is_rebuilt() {
    simulation().run(async |cluster| {
        let node = corrupt_leader(&cluster, 3, 2, EPOCH_LOW_BYTE).await;
        await_repair(&cluster, node).await;
        let record = check_copy_is_harmless(&cluster, node).await;
        assert_eq!((record.offset, record.leader_epoch), (2, 1));
    });
}

#[test]
fn a_copy_whose_last_batch_has_a_later_epoch_is_no_loss_after_compaction() {
    let simulation = simulation()
        .set("log.cleanup.policy", "compact")
        .set("log.cleaner.min.cleanable.ratio", "0")
        .set("log.roll.ms", "10000");
    simulation.run(async |cluster| {
        let node = corrupt_leader(&cluster, 3, 2, EPOCH_LOW_BYTE).await;
        await_repair(&cluster, node).await;
        while crate::tiering::offsets(&cluster).await[0] <= 2 {
            cluster.produce("t", "key", "value").await;
            sleep(10 * SECOND).await;
        }
        let record = check_copy_is_harmless(&cluster, node).await;
        assert_eq!((record.offset, record.leader_epoch), (2, 1));
    });
}

#[test]
fn a_corrupt_copy_whose_last_record_is_compacted_and_uploaded_is_no_loss() {
    use crate::tiering::{EARLIEST_LOCAL, create, offset, offsets, produce};

    let simulation = crate::tiering::simulation().set("log.journal.bytes", "0");
    simulation.run(async |cluster| {
        let configs = [
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0"),
            ("local.retention.bytes", "-1"),
            ("local.retention.ms", "20000"),
        ];
        create(&cluster, &configs).await;
        let node = corrupt_leader(&cluster, 3, 1, HEADER_LEN + 9).await;
        await_repair(&cluster, node).await;
        produce(&cluster, 6).await;
        until(async || offset(&cluster, EARLIEST_LOCAL).await > 3).await;
        let record = check_copy_is_harmless(&cluster, node).await;
        assert!(record.is_remote && record.leader_epoch == 0, "{record:?}");
        let offsets = offsets(&cluster).await;
        assert!(offsets[0] > 2, "{offsets:?}");
    });
}

#[test]
fn a_follower_whose_uploaded_last_batch_has_a_later_epoch_is_not_quarantined() {
    use crate::tiering::{EARLIEST_LOCAL, create, offset, produce};

    let simulation = crate::tiering::simulation().set("log.journal.bytes", "0");
    simulation.run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 2).await;
        let node = cluster.leader("t", 0).await;
        cluster.crash(node);
        let position = segment(&cluster, node).unwrap().len() / 2 + EPOCH_LOW_BYTE;
        fault::flip_bits(
            cluster.machine(node),
            Path::new(SEGMENT),
            position as u64,
            1,
        )
        .unwrap();
        until(async || cluster.leader("t", 0).await != node).await;
        produce(&cluster, 1).await;
        until(async || offset(&cluster, EARLIEST_LOCAL).await == 2).await;
        cluster.restart(node);
        until(async || partitions(&cluster, "t").await[0].isr_nodes.len() == 3).await;
        let mut files = fault::files(cluster.machine(node));
        files.retain(|(path, _)| path.to_string_lossy().contains("-overruled"));
        assert_eq!(files, []);
    });
}

#[test]
fn a_corrupt_length_on_a_single_replica_blocks_neither_later_records_nor_uploads() {
    use crate::tiering::{EARLIEST_LOCAL, configure, create, fetch_error, offset, produce};

    let simulation = crate::tiering::simulation().set("log.journal.bytes", "0");
    simulation.nodes(1).run(async |cluster| {
        create(&cluster, &[("remote.storage.enable", "false")]).await;
        produce(&cluster, 5).await;
        cluster.crash(1);
        fault::flip_bits(cluster.machine(1), Path::new(SEGMENT), LENGTH_HIGH_BYTE, 1).unwrap();
        cluster.restart(1);
        cluster.ready().await;
        until(async || fetch_error(&cluster, 1).await.is_none()).await;
        assert_eq!(fetch_error(&cluster, 0).await, Some(56));

        configure(&cluster, "remote.storage.enable", "true")
            .await
            .unwrap();
        until(async || offset(&cluster, EARLIEST_LOCAL).await == 4).await;
        assert_eq!(fetch_error(&cluster, 1).await, None);
        assert_eq!(fetch_error(&cluster, 0).await, Some(-1));
    });
}

#[test]
fn two_corrupt_lengths_in_one_segment_do_not_block_uploads() {
    use crate::tiering::{EARLIEST_LOCAL, configure, create, fetch_error, offset};

    let simulation = crate::tiering::simulation().set("log.journal.bytes", "0");
    // Five batches fit into a segment, and each is large enough to get an index entry.
    let simulation = simulation.configure(|settings| settings.config.segment_bytes = 400_000);
    simulation.nodes(1).run(async |cluster| {
        create(&cluster, &[("remote.storage.enable", "false")]).await;
        for _ in 0..6 {
            cluster.produce("t", "key", vec![7; 70_000]).await;
        }
        sleep(2 * SECOND).await;
        cluster.crash(1);
        let len = segment(&cluster, 1).unwrap().len() as u64 / 5;
        for batch in [0, 3] {
            let position = batch * len + LENGTH_HIGH_BYTE;
            fault::flip_bits(cluster.machine(1), Path::new(SEGMENT), position, 1).unwrap();
        }
        cluster.restart(1);
        cluster.ready().await;
        configure(&cluster, "remote.storage.enable", "true")
            .await
            .unwrap();
        until(async || offset(&cluster, EARLIEST_LOCAL).await == 5).await;
        for (offset, error) in (0..).zip([Some(-1), None, None, Some(-1), None]) {
            assert_eq!(fetch_error(&cluster, offset).await, error, "{offset}");
        }
    });
}

#[test]
fn a_replica_without_a_checkpoint_copies_a_lost_first_segment() {
    simulation()
        .configure(|settings| settings.config.segment_bytes = 250)
        .run(async |cluster| {
            for _ in 0..4 {
                cluster.produce("t", "key", "value").await;
            }
            let node = cluster.leader("t", 0).await % 3 + 1;
            cluster.crash(node);
            sleep(SECOND).await;
            let lose = |path| fault::lose(cluster.machine(node), Path::new(path));
            // The log may not have one yet.
            _ = lose("/data/t-0/highwater.checkpoint");
            lose(SEGMENT).unwrap();
            cluster.restart(node);
            await_repair(&cluster, node).await;
        });
}
