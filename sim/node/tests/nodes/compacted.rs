//! A replica that is filled from two leaders, which have compacted to different degrees.

use bytes::Bytes;
use highwater_core::records::build::NewRecord;
use highwater_node_sim::Settings;

use crate::world::{World, run, until};

const KEY: &[u8] = b"deleted key";

/// Node 0 never compacts, and followers copy one batch at a time.
fn settings(settings: &mut Settings) {
    let config = &mut settings.config;
    config.compaction = config.broker.0 != 0;
    config.cleanup_policy = "compact".to_owned();
    config.min_cleanable_ratio = "0".to_owned();
    config.compaction_check_interval_ms = 100;
    config.delete_retention_ms = 0;
    config.segment_bytes = 500;
    config.replica_fetch_max_bytes = 1;
}

async fn write(world: &World, key: &[u8], value: Option<&'static [u8]>) {
    let record = NewRecord {
        key: Some(Bytes::copy_from_slice(key)),
        value: value.map(Bytes::from_static),
        ..NewRecord::default()
    };
    until("the record is acknowledged", async || {
        world.produce_record(0, 0, record.clone()).await == Some(0)
    })
    .await;
}

#[test]
fn a_deleted_key_does_not_return_when_the_leader_changes_during_a_copy() {
    run(1, 3, settings, async |world: World| {
        world.create().await;
        assert_eq!(world.leader(0).await, Some(0));
        write(&world, KEY, Some(b"old value")).await;
        for n in 0..200u8 {
            write(&world, &[n], Some(b"filler")).await;
        }
        write(&world, KEY, None).await;
        until(
            "node 1 has dropped the value and the tombstone",
            async || {
                write(&world, b"last", Some(b"filler")).await;
                !world.log_contains(1, KEY)
            },
        )
        .await;

        world.replace_disk(2);
        until("node 2 has copied the value", async || {
            world.log_contains(2, b"old value")
        })
        .await;
        world.kill(0);
        assert!(!world.log_contains(2, b"last"), "the copy is incomplete");
        until("node 2 is in the ISR of node 1", async || {
            let partition = world.partition(1).await;
            partition.is_some_and(|partition| partition.isr_nodes == [1, 2])
        })
        .await;
        assert!(world.log_contains(2, b"last"));
        assert!(!world.log_contains(2, KEY));
    });
}
