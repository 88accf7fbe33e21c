//! A broker gets its directory back after a run on an empty one, and loses power before it has dealt with the differences.

use std::path::PathBuf;

use highwater_client_sim::{Config, KafkaProducer};
use highwater_io_sim::fault;
use highwater_sim::{Cluster, sleep};

use crate::deletion::delete_from;
use crate::forks::{restore, stop, unrecovered};
use crate::roles::{SECOND, separate_roles, until};
use crate::tiering::{self, EARLIEST, simulation};

/// Enough for their checkpoints to take longer than a bookmark.
const TOPICS: [&str; 4] = ["a", "b", "c", "d"];

async fn produce(cluster: &Cluster, records: usize) {
    let mut producer = KafkaProducer::new(&Config::new(&cluster.bootstrap_servers())).unwrap();
    for topic in TOPICS.repeat(records) {
        producer.send(topic, "key", "value").await.unwrap();
    }
}

/// Produces to broker 2, and puts its directory back after another one has moved the log starts to 2.
async fn put_back(cluster: &Cluster, records: usize) {
    for topic in TOPICS {
        let configs = [("remote.storage.enable", "true")];
        cluster.create_topic(topic, 1, &configs).await;
    }
    produce(cluster, records).await;
    stop(cluster, &[2]).await;
    let former = fault::copy_disk(cluster.machine(2));
    fault::wipe(cluster.machine(2));
    cluster.restart(2);
    produce(cluster, 2).await;
    for topic in TOPICS {
        assert_eq!(delete_from(cluster, topic).await, 0);
    }
    stop(cluster, &[2]).await;
    restore(cluster, &[2], &[former]);
}

fn files_with(cluster: &Cluster, part: &str) -> Vec<PathBuf> {
    let paths = fault::files(cluster.machine(2)).into_iter().map(|it| it.0);
    Vec::from_iter(paths.filter(|path| path.to_string_lossy().contains(part)))
}

/// Cuts the power once `moment` returns. Every partition must then be reported, accept records, and have a file whose path contains `kept`.
fn interrupt(
    records: usize,
    kept: &'static str,
    moment: impl AsyncFn(&Cluster) + Copy + Send + Sync + 'static,
) {
    let simulation = (simulation().nodes(2))
        .set("default.replication.factor", "1")
        .set("min.insync.replicas", "1")
        .configure(|settings| separate_roles(settings, 1));
    simulation.run(async move |cluster| {
        put_back(&cluster, records).await;
        let mut knobs = fault::disk(cluster.machine(2));
        knobs.sync_ms = 50..51;
        fault::set_disk(cluster.machine(2), knobs);
        moment(&cluster).await;
        cluster.power_loss(2);
        cluster.restart(2);
        produce(&cluster, 1).await;
        until(async || files_with(&cluster, "highwater-put-back").is_empty()).await;
        let kept = format!("{:?}", files_with(&cluster, kept));
        let reports = unrecovered(&cluster, 2).await;
        for topic in TOPICS {
            assert!(kept.contains(&format!("/{topic}-0")), "{kept}");
            assert!(reports.contains(&format!("{topic}-0")), "{reports}");
        }
    });
}

#[test]
fn a_power_loss_after_the_first_bookmark_keeps_the_records_below_the_log_start() {
    interrupt(3, "highwater.trimmed", async |cluster| {
        let bookmarks = || files_with(cluster, "highwater-bookmark.");
        let former = bookmarks().remove(0);
        while bookmarks().contains(&former) {
            sleep(SECOND / 100).await;
        }
    });
}

#[test]
fn a_power_loss_during_a_quarantine_leaves_no_partition_offline() {
    interrupt(1, "-overruled/0", async |cluster| {
        while files_with(cluster, "-overruled/partition").len() < TOPICS.len() {
            sleep(SECOND / 100).await;
        }
    });
}

#[test]
fn a_returned_volume_is_reported_unless_its_records_have_expired() {
    for has_expired in [false, true] {
        let simulation = simulation()
            .nodes(4)
            .set("log.retention.check.interval.ms", "500");
        let simulation = simulation.configure(|settings| separate_roles(settings, 1));
        simulation.run(async move |cluster| {
            let retention = if has_expired {
                ("retention.ms", "20000")
            } else {
                ("retention.bytes", "8000")
            };
            tiering::create(&cluster, &[retention]).await;
            tiering::produce(&cluster, 3).await;
            stop(&cluster, &[2]).await;
            let volume = fault::copy_disk(cluster.machine(2));
            fault::wipe(cluster.machine(2));
            cluster.restart(2);
            while tiering::offset(&cluster, EARLIEST).await < 4 {
                tiering::produce(&cluster, 1).await;
            }
            stop(&cluster, &[2]).await;
            restore(&cluster, &[2], &[volume]);
            until(async || !files_with(&cluster, "-overruled").is_empty()).await;
            sleep(5 * SECOND).await;
            let reports = unrecovered(&cluster, 2).await;
            assert_eq!(reports.is_empty(), has_expired, "{reports}");
        });
    }
}
