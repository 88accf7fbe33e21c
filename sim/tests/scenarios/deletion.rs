//! An acknowledged DeleteRecords is on the disk of every replica that can be elected.

use highwater_client_sim::Whom;
use highwater_core::ErrorCode;
use highwater_core::wire::generated::DeleteRecordsRequest;
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_io_sim::store;
use highwater_sim::{Cluster, Simulation, sleep};

use crate::roles::{SECOND, client, partitions, until};
use crate::{moves, tiering};

fn simulation() -> Simulation {
    Simulation::new()
        .seeds(3)
        .shrink_runs(0)
        .time_limit(300 * SECOND)
}

/// Creates a topic with three records, and returns a follower.
async fn fill(cluster: &Cluster, configs: &[(&str, &str)]) -> i32 {
    cluster.create_topic("t", 1, configs).await;
    for _ in 0..3 {
        cluster.produce("t", "key", "value").await;
    }
    // The followers learn the high watermark, and write it to disk.
    sleep(2 * SECOND).await;
    cluster.leader("t", 0).await % 3 + 1
}

/// Deletes the first two records, and returns the error code.
async fn delete(cluster: &Cluster) -> i16 {
    delete_from(cluster, "t").await
}

pub(crate) async fn delete_from(cluster: &Cluster, topic: &'static str) -> i16 {
    // Shorter than it takes to fence a controller whose disk is full.
    delete_within(cluster, topic, 1_500).await
}

async fn delete_within(cluster: &Cluster, topic: &'static str, timeout_ms: i32) -> i16 {
    let request = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: topic.into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset: 2,
            }],
        }],
        timeout_ms,
    };
    let response = client(cluster)
        .ask(Whom::Leader(topic, 0), "delete", &request, |_| (0, None))
        .await;
    response.unwrap().topics[0].partitions[0].error_code
}

async fn isr_len(cluster: &Cluster) -> usize {
    partitions(cluster, "t").await[0].isr_nodes.len()
}

#[test]
fn a_power_loss_right_after_the_response_does_not_undo_it() {
    for nodes in [1, 3] {
        simulation().nodes(nodes).run(async |cluster| {
            fill(&cluster, &[]).await;
            assert_eq!(delete(&cluster).await, 0);
            for node in cluster.node_ids() {
                cluster.power_loss(node);
            }
            cluster.recover();
            assert_eq!(cluster.records("t").await[0].offset, 2);
        });
    }
}

#[test]
fn a_timeout_of_zero_is_enough_without_followers() {
    simulation().nodes(1).run(async |cluster| {
        fill(&cluster, &[]).await;
        assert_eq!(delete_within(&cluster, "t", 0).await, 0);
    });
}

/// In a tiered topic too, because the log start in its metadata is gone once tiering is turned off.
#[test]
fn the_response_waits_for_a_follower_whose_checkpoint_fails() {
    for is_tiered in ["false", "true"] {
        let simulation = simulation().set("remote.log.storage.url", "s3://bucket");
        simulation.run(async move |cluster| {
            let follower = fill(&cluster, &[("remote.storage.enable", is_tiered)]).await;
            cluster.fill_disk(follower);
            assert_eq!(delete(&cluster).await, ErrorCode::RequestTimedOut.code());
            cluster.free_disk(follower);
            until(async || delete(&cluster).await == 0).await;
        });
    }
}

#[test]
fn a_follower_joins_the_isr_only_with_the_new_log_start() {
    simulation().run(async |cluster| {
        let follower = fill(&cluster, &[]).await;
        cluster.pause(follower);
        sleep(20 * SECOND).await;
        assert_eq!(delete(&cluster).await, 0);
        cluster.fill_disk(follower);
        cluster.resume(follower);
        sleep(20 * SECOND).await;
        assert_eq!(isr_len(&cluster).await, 2);
        cluster.free_disk(follower);
        until(async || isr_len(&cluster).await == 3).await;
    });
}

/// Deletes records on the leader alone, and crashes it. The other replicas then upload from their own start, which leaves a gap below
/// its local log. Returns that node, and a key that an unlisted object in the gap would have.
async fn leave_gap(cluster: &Cluster) -> (i32, String) {
    tiering::create(cluster, &[("remote.storage.enable", "false")]).await;
    for len in [2_000, 1_000, 1] {
        cluster.produce("t", "key", vec![7; len]).await;
    }
    sleep(2 * SECOND).await;
    let first = cluster.leader("t", 0).await;
    for other in cluster.node_ids().into_iter().filter(|id| *id != first) {
        cluster.partition_between(first, other);
    }
    assert_eq!(delete(cluster).await, ErrorCode::RequestTimedOut.code());
    cluster.crash(first);
    until(async || cluster.leader("t", 0).await != first).await;
    tiering::configure(cluster, "remote.storage.enable", "true")
        .await
        .unwrap();
    until(async || tiering::keys().len() == 1).await;
    assert_eq!(tiering::offsets(cluster).await, [0, 1, 2]);
    let object = tiering::keys().remove(0);
    (
        first,
        object.replace("00000000000000000000-", "00000000000000000001-"),
    )
}

#[test]
fn a_leader_with_a_gap_hands_over_to_a_replica_that_has_the_records() {
    tiering::simulation().run(async |cluster| {
        let (first, unlisted) = leave_gap(&cluster).await;
        store::replace(&unlisted, Some(Default::default()));
        cluster.recover();
        until(async || isr_len(&cluster).await == 3).await;
        // The controller gives the partition back to its preferred leader.
        until(async || partitions(&cluster, "t").await[0].leader_epoch >= 2).await;
        until(async || cluster.leader("t", 0).await != first).await;
        tiering::produce(&cluster, 4).await;
        assert_eq!(tiering::offsets(&cluster).await, Vec::from_iter(0..7));
        assert!(tiering::offset(&cluster, tiering::EARLIEST_LOCAL).await > 2);
    });
}

#[test]
fn a_deletion_that_reached_one_replica_before_tiering_is_completed() {
    let simulation = tiering::simulation().set("remote.log.sweep.interval.ms", "1000");
    simulation.run(async |cluster| {
        let (first, unlisted) = leave_gap(&cluster).await;

        // While the store has another history, the gap may as well be from lost metadata.
        let cluster_id = unlisted.split('/').next().unwrap();
        let marker = format!("{cluster_id}/markers/history.1.1.1");
        store::replace(&marker, Some(Default::default()));
        cluster.recover();
        until(async || isr_len(&cluster).await == 3).await;
        moves::reassign(&cluster, &[first]).await;
        until(async || isr_len(&cluster).await == 1).await;
        sleep(5 * SECOND).await;
        assert_eq!(tiering::offset(&cluster, tiering::EARLIEST).await, 0);

        // So it may while an object that the metadata does not list could have its records.
        store::replace(&unlisted, Some(Default::default()));
        store::replace(&marker, None);
        sleep(5 * SECOND).await;
        assert_eq!(tiering::offset(&cluster, tiering::EARLIEST).await, 0);

        store::replace(&unlisted, None);
        until(async || tiering::offset(&cluster, tiering::EARLIEST).await == 2).await;
        tiering::produce(&cluster, 4).await;
        assert_eq!(tiering::offsets(&cluster).await, Vec::from_iter(2..7));
        assert!(tiering::offset(&cluster, tiering::EARLIEST_LOCAL).await > 2);
    });
}
