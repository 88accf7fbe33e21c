//! Nodes on slow disks.

use std::time::Duration;

use madsim::time::sleep;

use crate::world::{TOPIC, World, run, until};

#[test]
fn requests_for_a_new_partition_wait_until_its_log_is_open() {
    run(
        1,
        1,
        |_| {},
        async |world: World| {
            until("the node is ready", async || {
                world.controller(0).await.is_some()
            })
            .await;
            world.disk(0, |disk| disk.sync_ms = 300..301);
            let client = async {
                until("the metadata names a leader", async || {
                    // A Metadata request for an unknown topic would create it, and wait for its log.
                    world.folders(0).await.contains(&format!("{TOPIC}-0"))
                })
                .await;
                assert_eq!(world.produce_to(0, 0).await, Some(0));
            };
            tokio::join!(world.create(), client);
        },
    );
}

#[test]
fn many_slow_fsyncs_are_not_a_hung_disk() {
    run(
        2,
        1,
        |_| {},
        async |world: World| {
            world.create_of(3).await;
            world.disk(0, |disk| disk.sync_ms = 1_000..1_001);
            // Each first batch takes two fsyncs, and the later ones also wait for the first.
            let produce = async |partition| {
                sleep(Duration::from_millis(100 * partition as u64)).await;
                world.produce_to(0, partition).await
            };
            let codes = tokio::join!(produce(0), produce(1), produce(2));
            assert_eq!(codes, (Some(0), Some(0), Some(0)));
        },
    );
}
