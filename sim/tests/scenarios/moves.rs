//! Reassignments of real logs, in scripted cases. The `reassign` workload runs them under random faults.

use std::time::Duration;

use highwater_client_sim::{Client, Config, KafkaProducer, Record, Whom};
use highwater_core::wire::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    AlterPartitionReassignmentsRequest, IncrementalAlterConfigsRequest,
};
use highwater_io_sim::fault;
use highwater_sim::{Cluster, Simulation, now, sleep};

const SECOND: Duration = Duration::from_secs(1);

fn client(cluster: &Cluster) -> Client {
    let mut config = Config::new(&cluster.bootstrap_servers());
    config.request_timeout = 2 * SECOND;
    config.client().unwrap()
}

pub(crate) async fn reassign(cluster: &Cluster, target: &[i32]) {
    let partitions = vec![ReassignablePartition {
        partition_index: 0,
        replicas: Some(target.to_vec()),
    }];
    let topics = vec![ReassignableTopic {
        name: "t".into(),
        partitions,
    }];
    let request = AlterPartitionReassignmentsRequest {
        topics,
        ..Default::default()
    };
    let response = client(cluster)
        .ask(Whom::Anyone, "move", &request, |response| {
            (response.error_code, None)
        })
        .await;
    assert_eq!(response.unwrap().responses[0].partitions[0].error_code, 0);
}

/// Waits until the replicas are `target`, and all are in the ISR.
async fn arrive(cluster: &Cluster, target: &[i32]) {
    loop {
        let partition = client(cluster)
            .topic("t", false)
            .await
            .unwrap()
            .partitions
            .remove(0);
        if partition.replica_nodes == target && partition.isr_nodes.len() == target.len() {
            return;
        }
        sleep(SECOND / 10).await;
    }
}

pub(crate) async fn move_to(cluster: &Cluster, target: &[i32]) {
    reassign(cluster, target).await;
    arrive(cluster, target).await;
}

async fn throttle(cluster: &Cluster, rate: u64) {
    set_rate(cluster, "follower.replication.throttled.rate", rate).await;
}

async fn set_rate(cluster: &Cluster, key: &'static str, rate: u64) {
    let configs = vec![AlterableConfig {
        name: key.into(),
        config_operation: 0,
        value: Some(rate.to_string().into()),
    }];
    let resources = vec![AlterConfigsResource {
        resource_type: 4,
        resource_name: "".into(),
        configs,
    }];
    let request = IncrementalAlterConfigsRequest {
        resources,
        validate_only: false,
    };
    client(cluster)
        .ask(Whom::Anyone, "throttle", &request, |response| {
            (response.responses[0].error_code, None)
        })
        .await
        .unwrap();
}

/// Includes quarantined directories.
fn has_files(cluster: &Cluster, node: i32) -> bool {
    fault::files(cluster.machine(node))
        .iter()
        .any(|(path, _)| path.to_string_lossy().starts_with("/data/t-0"))
}

fn simulation() -> Simulation {
    Simulation::new().seeds(2).time_limit(300 * SECOND)
}

#[test]
fn a_move_ends_although_the_leader_has_written_a_batch_that_is_corrupt_by_now() {
    let simulation = simulation()
        .nodes(4)
        .set("default.replication.factor", "3")
        .set("log.journal.bytes", "0");
    simulation.topic("t", 1).run(async |cluster| {
        move_to(&cluster, &[1, 2, 3]).await;
        cluster.produce("t", "key", "value").await;
        let leader = cluster.machine(cluster.leader("t", 0).await);
        let segment = std::path::Path::new("/data/t-0/00000000000000000000.log");
        fault::flip_bits(leader, segment, 70, 1).unwrap();
        move_to(&cluster, &[1, 2, 4]).await;
        assert_eq!(cluster.records("t").await.len(), 1);
    });
}

#[test]
fn the_replication_factor_shrinks_and_grows_and_removed_replicas_are_deleted() {
    simulation().topic("t", 1).run(async |cluster| {
        for (step, target) in [&[3, 2][..], &[1], &[2], &[1, 2, 3]]
            .into_iter()
            .enumerate()
        {
            cluster.produce("t", "key", "value").await;
            move_to(&cluster, target).await;
            sleep(SECOND).await;
            assert_eq!(cluster.records("t").await.len(), step + 1);
            assert!(
                (1..=3).all(|node| has_files(&cluster, node) == target.contains(&node)),
                "{target:?}"
            );
        }
    });
}

#[test]
fn a_single_replica_stays_writable_while_it_waits_for_new_ones() {
    simulation().topic("t", 1).run(async |cluster| {
        move_to(&cluster, &[1]).await;
        cluster.crash(2);
        reassign(&cluster, &[1, 2]).await;
        cluster.produce("t", "key", "value").await;
    });
}

#[test]
fn a_replica_that_moved_while_its_broker_was_down_is_deleted_at_the_next_start() {
    simulation().topic("t", 1).run(async |cluster| {
        cluster.produce("t", "key", "value").await;
        cluster.crash(3);
        move_to(&cluster, &[1, 2]).await;
        cluster.restart(3);
        sleep(10 * SECOND).await;
        assert!(!has_files(&cluster, 3));
    });
}

#[test]
fn a_restart_does_not_repeat_the_removal_of_a_replica_that_is_back() {
    simulation().topic("t", 1).run(async |cluster| {
        cluster.produce("t", "key", "value").await;
        move_to(&cluster, &[2]).await;
        move_to(&cluster, &[1]).await;
        cluster.restart(1);
        assert_eq!(cluster.records("t").await.len(), 1);
    });
}

#[test]
fn a_broker_that_missed_its_removal_does_not_bring_back_deleted_keys() {
    for is_crash in [true, false] {
        let simulation = simulation().set("log.cleaner.backoff.ms", "100");
        // A broker that is cut off catches up from a snapshot, which has neither the removal nor the addition.
        simulation
            .configure(|settings| settings.metadata_snapshot_entries = 2)
            .run(async move |cluster| {
                let configs = [
                    ("cleanup.policy", "compact"),
                    ("delete.retention.ms", "0"),
                    ("min.cleanable.dirty.ratio", "0"),
                    ("segment.ms", "100"),
                ];
                cluster.create_topic("t", 1, &configs).await;
                move_to(&cluster, &[1, 2, 3]).await;
                cluster.produce("t", "deleted", "value").await;
                if is_crash {
                    cluster.crash(3)
                } else {
                    cluster.partition(3)
                }
                move_to(&cluster, &[1, 2]).await;
                let mut producer =
                    KafkaProducer::new(&Config::new(&cluster.bootstrap_servers())).unwrap();
                let timestamp = highwater_io_sim::clock::wall_ms();
                producer
                    .send_batch(
                        "t",
                        0,
                        &[Record {
                            key: Some("deleted".into()),
                            timestamp,
                            ..Record::default()
                        }],
                    )
                    .await
                    .unwrap();
                let has_key = async || {
                    cluster
                        .records("t")
                        .await
                        .iter()
                        .any(|record| record.key.as_deref() == Some(b"deleted"))
                };
                while has_key().await {
                    cluster.produce("t", "other", "value").await;
                    sleep(SECOND).await;
                }
                reassign(&cluster, &[3]).await;
                for rate in 0..10 {
                    throttle(&cluster, 1_000_000 + rate).await;
                }
                cluster.recover();
                arrive(&cluster, &[3]).await;
                assert!(!has_key().await);
                let files = fault::files(cluster.machine(3));
                let is_quarantined =
                    |path: &str| path.starts_with("/data/t-0") && !path.starts_with("/data/t-0/");
                assert!(
                    !is_crash
                        || files
                            .iter()
                            .any(|(path, _)| is_quarantined(&path.to_string_lossy()))
                );
            });
    }
}

#[test]
fn a_throttle_slows_a_move_until_it_is_lifted() {
    simulation()
        .set("replica.fetch.max.bytes", "10000")
        .topic("t", 1)
        .run(async |cluster| {
            move_to(&cluster, &[1]).await;
            for _ in 0..50 {
                cluster.produce("t", "key", vec![0; 10_000]).await;
            }
            throttle(&cluster, 50_000).await;
            let start = now();
            move_to(&cluster, &[2]).await;
            assert!(
                (9 * SECOND..12 * SECOND).contains(&(now() - start)),
                "500 kB at 50 kB/s took {:?}",
                now() - start
            );
            throttle(&cluster, 1).await;
            reassign(&cluster, &[3]).await;
            sleep(20 * SECOND).await;
            assert!(has_files(&cluster, 2));
            throttle(&cluster, 1 << 30).await;
            arrive(&cluster, &[3]).await;
        });
}

fn segment_bytes(cluster: &Cluster, node: i32, prefix: &str) -> u64 {
    let files = fault::files(cluster.machine(node)).into_iter();
    let segments = files.filter(|(path, _)| {
        path.to_string_lossy().starts_with(prefix)
            && path.extension().is_some_and(|end| end == "log")
    });
    segments.map(|(_, len)| len).sum()
}

#[test]
fn a_move_continues_after_a_restart_of_the_new_replica() {
    simulation()
        .set("replica.fetch.max.bytes", "10000")
        .topic("t", 1)
        .run(async |cluster| {
            move_to(&cluster, &[1]).await;
            let target = 2;
            for _ in 0..50 {
                cluster.produce("t", "key", vec![0; 10_000]).await;
            }
            throttle(&cluster, 50_000).await;
            reassign(&cluster, &[target]).await;
            sleep(5 * SECOND).await;
            throttle(&cluster, 1).await;
            sleep(2 * SECOND).await;
            let copied = segment_bytes(&cluster, target, "/data/t-0/");
            assert!((200_000..400_000).contains(&copied), "{copied}");
            cluster.crash(target);
            cluster.recover();
            sleep(20 * SECOND).await;
            assert!(segment_bytes(&cluster, target, "/data/t-0/") >= copied);
            throttle(&cluster, 1 << 30).await;
            arrive(&cluster, &[target]).await;
            assert_eq!(cluster.records("t").await.len(), 50);
        });
}

#[test]
fn the_catch_up_throttle_slows_a_replica_that_no_move_adds() {
    simulation()
        .set("replica.fetch.max.bytes", "10000")
        .topic("t", 1)
        .run(async |cluster| {
            move_to(&cluster, &[1, 2, 3]).await;
            set_rate(&cluster, "catchup.replication.throttled.rate", 50_000).await;
            cluster.crash(3);
            for _ in 0..100 {
                cluster.produce("t", "key", vec![0; 10_000]).await;
            }
            let start = now();
            cluster.recover();
            arrive(&cluster, &[1, 2, 3]).await;
            assert!(
                (19 * SECOND..35 * SECOND).contains(&(now() - start)),
                "1 MB at 50 kB/s took {:?}",
                now() - start
            );
        });
}

#[test]
fn a_throttle_is_one_account_for_all_partitions() {
    let simulation = simulation().set("replica.fetch.max.bytes", "10000");
    simulation.seeds(1).topic("t", 30).run(async |cluster| {
        set_rate(&cluster, "catchup.replication.throttled.rate", 10_000).await;
        cluster.crash(3);
        for key in 0..60 {
            cluster.produce("t", key.to_string(), vec![0; 9_000]).await;
        }
        cluster.recover();
        while segment_bytes(&cluster, 3, "/data/t-") == 0 {
            sleep(SECOND / 10).await;
        }
        sleep(5 * SECOND).await;
        let copied = segment_bytes(&cluster, 3, "/data/t-");
        assert!((40_000..90_000).contains(&copied), "{copied}");
    });
}

#[test]
fn leadership_is_even_again_within_a_minute_of_a_rolling_restart() {
    simulation().topic("t", 6).run(async |cluster| {
        for node in 1..=3 {
            cluster.crash(node);
            sleep(5 * SECOND).await;
            cluster.restart(node);
            cluster.ready().await;
        }
        sleep(60 * SECOND).await;
        let partitions = client(&cluster).topic("t", false).await.unwrap().partitions;
        assert!(
            partitions
                .iter()
                .all(|partition| partition.leader_id == partition.replica_nodes[0]),
            "{partitions:?}"
        );
    });
}

/// KIP-966: the ISR shrinks to the leader, and the leader is then lost for good.
#[test]
fn an_eligible_replica_takes_over_from_the_last_isr_member() {
    simulation().topic("t", 1).run(async |cluster| {
        move_to(&cluster, &[1, 2]).await;
        cluster.produce("t", "key", "value").await;
        let leader = cluster.leader("t", 0).await;
        let follower = 3 - leader;
        cluster.partition(follower);
        sleep(10 * SECOND).await;
        cluster.power_loss(leader);
        cluster.heal();
        assert_eq!(cluster.records("t").await.len(), 1);
        assert_eq!(cluster.leader("t", 0).await, follower);
    });
}

#[test]
fn a_leaders_throttle_is_shared_by_its_new_followers_and_spares_the_isr() {
    let simulation = simulation()
        .nodes(4)
        .set("replica.fetch.max.bytes", "10000");
    simulation.run(async |cluster| {
        cluster
            .create_topic("t", 1, &[("leader.replication.throttled.replicas", "*")])
            .await;
        move_to(&cluster, &[1, 2]).await;
        set_rate(&cluster, "leader.replication.throttled.rate", 20_000).await;
        let since = |began: Duration| highwater_io_sim::clock::mono() - began;
        let began = highwater_io_sim::clock::mono();
        for _ in 0..40 {
            cluster.produce("t", "key", vec![0; 5_000]).await;
        }
        assert!(since(began) < 5 * SECOND, "{:?}", since(began));
        let began = highwater_io_sim::clock::mono();
        move_to(&cluster, &[1, 2, 3, 4]).await;
        // Two copies of 200,000 bytes, less the last response to each.
        assert!(
            (17..25).contains(&since(began).as_secs()),
            "{:?}",
            since(began)
        );
    });
}

/// A fetch of 1 MiB gets one batch of half that size, which the core cannot see in a segment with an index file.
#[test]
fn a_leaders_throttle_counts_the_bytes_of_segments_with_index_files() {
    let simulation = Simulation::new()
        .seeds(1)
        .time_limit(300 * SECOND)
        .topic("t", 1);
    simulation
        .configure(|settings| settings.config.segment_bytes = 6_000_000)
        .run(async |cluster| {
            move_to(&cluster, &[1]).await;
            for _ in 0..21 {
                cluster.produce("t", "key", vec![7; 550_000]).await;
            }
            set_rate(&cluster, "leader.replication.throttled.rate", 1_000_000).await;
            sleep(2 * SECOND).await;
            let began = now();
            move_to(&cluster, &[1, 2]).await;
            let took = now() - began;
            assert!((10..15).contains(&took.as_secs()), "{took:?}");
        });
}
