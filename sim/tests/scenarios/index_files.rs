//! The offset indexes of sealed segments, which are in files of their own.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use highwater_client_sim::Config;
use highwater_io_sim::{clock, fault};
use highwater_sim::{Cluster, sleep};

use crate::roles::{SECOND, until};
use crate::tiering::{configure, create, offset};

const FIRST: &str = "/data/t-0/00000000000000000000.hwindex";

fn index_files(cluster: &Cluster) -> Vec<PathBuf> {
    let files = fault::files(cluster.machine(1)).into_iter();
    let is_index = |path: &PathBuf| path.extension().is_some_and(|it| it == "hwindex");
    files.map(|(path, _)| path).filter(is_index).collect()
}

/// Runs a test on a log with two sealed segments of 19 batches. It gets a time before each batch.
fn with_sealed_segments(test: impl AsyncFn(&Cluster, &[i64]) + Clone + Send + Sync + 'static) {
    let simulation = crate::tiering::simulation()
        .nodes(1)
        .set("log.retention.check.interval.ms", "1000");
    let simulation = simulation.configure(|settings| settings.config.segment_bytes = 400_000);
    simulation.run(async move |cluster| {
        create(&cluster, &[("remote.storage.enable", "false")]).await;
        let mut times = Vec::new();
        for _ in 0..40 {
            sleep(SECOND / 10).await;
            times.push(clock::wall_ms() - 20);
            cluster.produce("t", "key", vec![7; 20_000]).await;
        }
        sleep(2 * SECOND).await;
        assert_eq!(index_files(&cluster).len(), 2);
        test.clone()(&cluster, &times).await;
    });
}

async fn assert_every_batch_is_found(cluster: &Cluster, times: &[i64]) {
    let mut client = Config::new(&cluster.bootstrap_servers()).client().unwrap();
    for (expected, time) in (0..).zip(times) {
        assert_eq!(offset(cluster, *time).await, expected);
        let from = BTreeMap::from([(0, expected)]);
        let fetched = client.fetch("t", &from, SECOND).await.unwrap();
        let first = highwater_core::records::Header::parse(&fetched[0].batches);
        assert_eq!(first.unwrap().base_offset, expected);
    }
}

#[test]
fn a_lost_torn_or_corrupt_index_file_is_rebuilt() {
    with_sealed_segments(async |cluster, times| {
        let (machine, path) = (cluster.machine(1), Path::new(FIRST));
        assert_every_batch_is_found(cluster, times).await;
        for damage in 0..3 {
            cluster.crash(1);
            match damage {
                0 => fault::lose(machine, path),
                1 => fault::shorten(machine, path, 62),
                _ => fault::flip_bits(machine, path, 69, 1),
            }
            .unwrap();
            let damaged = fault::content(machine, path).ok();
            cluster.restart(1);
            cluster.ready().await;
            assert_every_batch_is_found(cluster, times).await;
            assert_ne!(fault::content(machine, path).ok(), damaged, "{damage}");
        }
    });
}

#[test]
fn an_index_file_needs_format_5_and_is_deleted_with_its_segment() {
    with_sealed_segments(async |cluster, _| {
        let format = fault::content(cluster.machine(1), Path::new("/data/highwater.format"));
        assert_eq!(format.unwrap(), "format=5\n");
        configure(cluster, "retention.bytes", "1").await.unwrap();
        until(async || index_files(cluster).is_empty()).await;
    });
}
