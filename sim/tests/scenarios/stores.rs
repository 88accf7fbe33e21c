//! Object stores that are the wrong one, lose objects, or are shared with another history.

use std::collections::BTreeMap;
use std::path::PathBuf;

use highwater_client_sim::{Config, KafkaProducer};
use highwater_core::finding::Kind;
use highwater_io_sim::{fault, store};
use highwater_sim::{Cluster, sleep};

use crate::forks::{reported, unrecovered};
use crate::roles::{SECOND, partitions, separate_roles, until};
use crate::tiering::{
    EARLIEST_LOCAL, configure, create, keys, offset, offsets, produce, restart_all, simulation,
};

async fn local_start(cluster: &Cluster) -> i64 {
    offset(cluster, EARLIEST_LOCAL).await
}

#[test]
fn a_leader_with_another_store_uploads_nothing() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 3).await;
        let leader = cluster.leader("t", 0).await;
        store::set_private(cluster.machine(leader), true);
        cluster.restart(leader);
        until(async || cluster.leader("t", 0).await == leader).await;
        produce(&cluster, 6).await;
        assert_eq!((local_start(&cluster).await, keys().len()), (2, 1));
        cluster.crash(leader);
        assert_eq!(offsets(&cluster).await, Vec::from_iter(0..9));
        until(async || keys().len() == 4).await;
    });
}

#[test]
fn an_object_that_vanishes_is_uploaded_again_from_the_local_copy() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        store::set_expiring_suffix(Some(".segment"));
        produce(&cluster, 7).await;
        assert_eq!(local_start(&cluster).await, 0);
        store::set_expiring_suffix(None);
        until(async || local_start(&cluster).await == 6).await;
        restart_all(&cluster).await;
        assert_eq!(offsets(&cluster).await, Vec::from_iter(0..7));
    });
}

#[test]
fn the_repair_of_many_lost_objects_does_not_slow_down() {
    let simulation = simulation().set("remote.log.manager.task.interval.ms", "30000");
    simulation.nodes(1).run(async |cluster| {
        create(&cluster, &[]).await;
        store::set_expiring_suffix(Some(".segment"));
        produce(&cluster, 21).await;
        sleep(60 * SECOND).await;
        store::set_expiring_suffix(None);
        // The first replacement may be lost too, and takes up to two intervals.
        sleep(90 * SECOND).await;
        assert_eq!(local_start(&cluster).await, 20);
    });
}

#[test]
fn a_lost_object_is_replaced_although_compaction_has_emptied_its_end() {
    simulation().nodes(1).run(async |cluster| {
        let configs = [
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0"),
        ];
        create(&cluster, &configs).await;
        store::set_expiring_suffix(Some(".segment"));
        for _ in 0..4 {
            produce(&cluster, 2).await;
        }
        store::set_expiring_suffix(None);
        until(async || local_start(&cluster).await == 6).await;
        assert_eq!(offsets(&cluster).await.last(), Some(&7));
    });
}

#[test]
fn no_local_segment_is_deleted_after_the_store_was_emptied() {
    simulation().nodes(1).run(async |cluster| {
        let configs = [
            ("local.retention.bytes", "-1"),
            ("local.retention.ms", "20000"),
        ];
        create(&cluster, &configs).await;
        produce(&cluster, 5).await;
        assert_eq!(keys().len(), 2);
        for key in store::objects().keys() {
            store::replace(key, None);
        }
        sleep(60 * SECOND).await;
        assert_eq!(local_start(&cluster).await, 0);
        assert_eq!(offsets(&cluster).await.len(), 5);
    });
}

#[test]
fn an_unused_object_stays_for_the_delay_also_across_restarts() {
    let simulation = simulation()
        .set("remote.log.delete.delay.ms", "60000")
        .set("remote.log.sweep.interval.ms", "5000");
    simulation.run(async |cluster| {
        create(&cluster, &[("retention.ms", "5000")]).await;
        produce(&cluster, 5).await;
        until(async || offsets(&cluster).await.is_empty()).await;
        for _ in 0..2 {
            sleep(20 * SECOND).await;
            restart_all(&cluster).await;
            assert!(keys().len() >= 2);
        }
        sleep(35 * SECOND).await;
        assert_eq!(keys(), [""; 0]);
    });
}

#[test]
fn a_restored_backup_neither_overwrites_nor_deletes_later_objects() {
    let simulation = simulation().set("remote.log.sweep.interval.ms", "1000");
    simulation.nodes(1).run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 3).await;
        let backup = fault::copy_disk(cluster.machine(1));
        cluster.restart(1);
        produce(&cluster, 6).await;
        let segments = || {
            BTreeMap::from_iter(
                keys()
                    .into_iter()
                    .map(|key| (key.clone(), store::objects()[&key].clone())),
            )
        };
        let before = segments();
        let is_behind = async || reported(&cluster, 1, Kind::LaterHistory).await == "1";
        assert!(!is_behind().await);
        cluster.crash(1);
        // The backup's next leader epoch is the one in which the later objects were written.
        fault::restore_disk(cluster.machine(1), &backup);
        for _ in 0..2 {
            cluster.restart(1);
            // The earlier producer's sequence numbers are beyond the backup.
            let mut producer =
                KafkaProducer::new(&Config::new(&cluster.bootstrap_servers())).unwrap();
            for _ in 0..4 {
                producer.send("t", "key", vec![8; 1_000]).await.unwrap();
            }
            sleep(5 * SECOND).await;
            assert!(is_behind().await);
        }
        let after = segments();
        assert!(after.len() > before.len());
        assert!(
            before
                .iter()
                .all(|(key, bytes)| after.get(key) == Some(bytes))
        );
    });
}

#[test]
fn raising_the_local_retention_ends_a_verification() {
    simulation().nodes(1).run(async |cluster| {
        create(&cluster, &[("local.retention.bytes", "-1")]).await;
        produce(&cluster, 5).await;
        store::set_knobs(store::StoreKnobs {
            latency_ms: 3_000..3_000,
            ..Default::default()
        });
        for bytes in ["0", "-1"] {
            configure(&cluster, "local.retention.bytes", bytes)
                .await
                .unwrap();
            sleep(4 * SECOND).await;
        }
        store::set_knobs(store::StoreKnobs::default());
        let counter = store::Store::open(&store::Location::default()).unwrap();
        let before = counter.requests();
        sleep(20 * SECOND).await;
        assert!(counter.requests() - before < 200, "one check per timer");
    });
}

#[test]
fn a_follower_that_restarts_at_the_remote_end_quarantines_the_last_copy_of_an_object() {
    for is_lost in [false, true] {
        simulation().run(async move |cluster| {
            create(&cluster, &[("local.retention.bytes", "-1")]).await;
            produce(&cluster, 3).await;
            let (follower, first) = (cluster.leader("t", 0).await % 3 + 1, keys().remove(0));
            cluster.crash(follower);
            configure(&cluster, "local.retention.bytes", "0")
                .await
                .unwrap();
            produce(&cluster, 4).await;
            until(async || local_start(&cluster).await == 6).await;
            if is_lost {
                store::replace(&first, None);
            }
            cluster.restart(follower);
            until(async || partitions(&cluster, "t").await[0].isr_nodes.len() == 3).await;
            let files = fault::files(cluster.machine(follower)).into_iter();
            let mut kept =
                files.filter(|(path, _)| path.to_string_lossy().contains("-overruled/0"));
            assert_eq!(kept.any(|(_, len)| len > 2_000), is_lost);
        });
    }
}

#[test]
fn a_follower_keeps_committed_records_that_a_restored_leader_has_replaced_in_the_store() {
    follower_keeps_replaced_records("delete");
}

#[test]
fn a_follower_keeps_them_although_compaction_has_removed_their_replacements() {
    follower_keeps_replaced_records("compact");
}

fn follower_keeps_replaced_records(policy: &'static str) {
    let simulation = simulation().configure(|settings| separate_roles(settings, 1));
    simulation.nodes(4).run(async move |cluster| {
        let configs = [
            ("cleanup.policy", policy),
            ("min.cleanable.dirty.ratio", "0"),
            ("local.retention.bytes", "-1"),
            ("min.insync.replicas", "1"),
        ];
        create(&cluster, &configs).await;
        produce(&cluster, 2).await;
        let leader = cluster.leader("t", 0).await;
        let followers = Vec::from_iter((2..=4).filter(|node| *node != leader));
        let (follower, backup) = (followers[0], fault::copy_disk(cluster.machine(leader)));
        produce(&cluster, 1).await;
        followers.iter().for_each(|node| cluster.crash(*node));
        until(async || partitions(&cluster, "t").await[0].isr_nodes == [leader]).await;
        cluster.crash(leader);
        fault::restore_disk(cluster.machine(leader), &backup);
        cluster.restart(leader);
        let mut producer = KafkaProducer::new(&Config::new(&cluster.bootstrap_servers())).unwrap();
        for _ in 0..5 {
            producer.send("t", "key", vec![8; 1_000]).await.unwrap();
        }
        sleep(2 * SECOND).await;
        configure(&cluster, "local.retention.bytes", "0")
            .await
            .unwrap();
        until(async || local_start(&cluster).await == 6).await;

        cluster.restart(follower);
        sleep(10 * SECOND).await;
        assert_eq!(
            reported(&cluster, follower, Kind::FailedReplica).await,
            "t-0"
        );
        let files = fault::files(cluster.machine(follower));
        let has_record = |(path, len): &(PathBuf, _)| {
            path.ends_with("t-0/00000000000000000002.log") && *len > 1_000
        };
        assert!(files.iter().any(has_record), "{files:?}");
    });
}

#[test]
fn a_backup_that_starts_without_its_store_does_not_pass_for_the_original() {
    simulation().nodes(1).run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 3).await;
        let backup = fault::copy_disk(cluster.machine(1));
        produce(&cluster, 4).await;
        cluster.crash(1);
        fault::restore_disk(cluster.machine(1), &backup);
        let objects = store::objects();
        objects.keys().for_each(|key| store::replace(key, None));
        cluster.restart(1);
        sleep(3 * SECOND).await;
        for (key, object) in objects {
            store::replace(&key, Some(object));
        }
        until(async || reported(&cluster, 1, Kind::LaterHistory).await == "1").await;
    });
}

#[test]
fn a_leader_that_is_behind_its_own_objects_is_reported_also_after_a_restart() {
    rolled_back_leader_is_reported("-1", &[0, 1, 2, 3]);
}

#[test]
fn a_leader_that_is_behind_its_expired_objects_is_reported() {
    rolled_back_leader_is_reported("1000", &[]);
}

fn rolled_back_leader_is_reported(retention_bytes: &'static str, expected: &'static [i64]) {
    let simulation = simulation().configure(|settings| separate_roles(settings, 1));
    simulation.nodes(4).run(async move |cluster| {
        create(&cluster, &[("retention.bytes", retention_bytes)]).await;
        produce(&cluster, 1).await;
        let backups = [2, 3, 4].map(|node| (node, fault::copy_disk(cluster.machine(node))));
        produce(&cluster, 4).await;
        let leader = cluster.leader("t", 0).await;
        assert_eq!(unrecovered(&cluster, leader).await, "");
        for (node, backup) in &backups {
            cluster.crash(*node);
            fault::restore_disk(cluster.machine(*node), backup);
        }
        for _ in 0..2 {
            (2..=4).for_each(|node| cluster.restart(node));
            sleep(10 * SECOND).await;
            let mut names = String::new();
            for node in 2..=4 {
                names += &unrecovered(&cluster, node).await;
            }
            // Which brokers also report their bookmarks depends on the order of their registrations.
            for node in 2..=4 {
                names = names.replace(&format!("broker.{node}-rolled-back"), "");
            }
            assert_eq!(names.trim_matches(','), "t-0-rolled-back");
        }
        assert_eq!(offsets(&cluster).await, expected);
    });
}

/// Loses an object whose records only a follower has. Returns the leader and that follower.
async fn leave_last_copy_to_a_follower(cluster: &Cluster) -> (i32, i32) {
    create(cluster, &[("local.retention.bytes", "-1")]).await;
    produce(cluster, 3).await;
    let leader = cluster.leader("t", 0).await;
    let (follower, first) = (leader % 3 + 1, keys().remove(0));
    cluster.crash(follower);
    configure(cluster, "local.retention.bytes", "0")
        .await
        .unwrap();
    until(async || local_start(cluster).await == 2).await;
    let (other, segment) = (
        cluster.machine(follower % 3 + 1),
        format!("/data/t-0/{:020}.log", 0),
    );
    until(async || fault::content(other, segment.as_ref()).is_err()).await;
    store::replace(&first, None);
    cluster.restart(follower);
    (leader, follower)
}

#[test]
fn the_holder_of_a_lost_object_leads_until_it_has_uploaded_it_again() {
    let simulation = simulation().set("leader.imbalance.check.interval.seconds", "1");
    simulation.run(async |cluster| {
        let (leader, holder) = leave_last_copy_to_a_follower(&cluster).await;
        store::set_expiring_suffix(Some(".segment"));
        until(async || cluster.leader("t", 0).await == holder).await;
        let epoch = partitions(&cluster, "t").await[0].leader_epoch;
        sleep(10 * SECOND).await;
        crate::moves::reassign(&cluster, &[leader]).await;
        sleep(10 * SECOND).await;
        assert_eq!(partitions(&cluster, "t").await[0].leader_epoch, epoch);

        store::set_expiring_suffix(None);
        until(async || partitions(&cluster, "t").await[0].replica_nodes == [leader]).await;
        assert_eq!(offsets(&cluster).await, [0, 1, 2]);
    });
}

#[test]
fn a_restarted_follower_whose_whole_log_is_uploaded_replaces_a_lost_object() {
    simulation().run(async |cluster| {
        create(&cluster, &[("local.retention.bytes", "-1")]).await;
        produce(&cluster, 4).await;
        let (follower, first) = (cluster.leader("t", 0).await % 3 + 1, keys().remove(0));
        cluster.crash(follower);
        configure(&cluster, "local.retention.bytes", "0")
            .await
            .unwrap();
        produce(&cluster, 1).await;
        until(async || local_start(&cluster).await == 4).await;
        let (other, segment) = (
            cluster.machine(follower % 3 + 1),
            format!("/data/t-0/{:020}.log", 0),
        );
        until(async || fault::content(other, segment.as_ref()).is_err()).await;
        store::replace(&first, None);
        cluster.restart(follower);
        until(async || keys().len() == 2).await;
        assert_eq!(offsets(&cluster).await, Vec::from_iter(0..5));
    });
}

#[test]
fn a_replica_that_moves_away_quarantines_the_last_copy_of_an_object() {
    simulation().run(async |cluster| {
        let (leader, holder) = leave_last_copy_to_a_follower(&cluster).await;
        store::set_expiring_suffix(Some(".segment"));
        until(async || cluster.leader("t", 0).await == holder).await;
        // A reassignment does not wait for a fenced holder.
        cluster.partition(holder);
        sleep(20 * SECOND).await;
        crate::moves::reassign(&cluster, &[leader]).await;
        until(async || partitions(&cluster, "t").await[0].replica_nodes == [leader]).await;
        cluster.recover();
        let is_kept = |(path, len): &(std::path::PathBuf, u64)| {
            path.to_string_lossy().contains("-stray/0") && *len > 2_000
        };
        until(async || fault::files(cluster.machine(holder)).iter().any(is_kept)).await;
    });
}

#[test]
fn no_key_is_written_by_two_brokers_or_twice_in_a_second() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        for fail_per_million in [0, 500_000, 0] {
            store::set_knobs(store::StoreKnobs {
                fail_per_million,
                ..Default::default()
            });
            produce(&cluster, 5).await;
            sleep(10 * SECOND).await;
            assert_eq!(store::contended(), Default::default());
        }
        let markers = store::objects().into_keys();
        let markers = Vec::from_iter(markers.filter(|key| key.contains("/markers/history.")));
        assert_eq!(markers.len(), 1, "{markers:?}");
    });
}
