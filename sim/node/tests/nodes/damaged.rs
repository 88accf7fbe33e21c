//! A replica that is damaged is fetched anew from the others.

use crate::world::{TOPIC, World, run, until};

#[test]
fn a_damaged_replica_is_fetched_anew() {
    let change = |settings: &mut highwater_node_sim::Settings| settings.config.checkpoint_bytes = 1;
    run(5, 3, change, async |world: World| {
        world.create().await;
        for _ in 0..3 {
            until("a record is taken", async || {
                world.produce(0).await == Some(0)
            })
            .await;
        }
        let in_sync = async |count: usize| {
            let partition = world.partition(0).await;
            partition.is_some_and(|partition| partition.isr_nodes.len() == count)
        };
        until("all are in sync", async || in_sync(3).await).await;
        // Two of them, so that two others may go; and one more than once, for what is kept of it is in nobody's way.
        for damaged in [1, 2, 1] {
            world.kill(damaged);
            world.rot(damaged);
            world.restart(damaged);
            until("it has left", async || in_sync(2).await).await;
            until("all are in sync again", async || in_sync(3).await).await;
            let kept = format!("{}-0-damaged", TOPIC);
            assert!(world.folders(damaged).await.contains(&kept));
        }
        world.kill(0);
        until("one that was fetched anew serves", async || {
            world.fetch(1).await == Some((0, 3, true))
        })
        .await;
    });
}

#[test]
fn a_replica_that_rots_while_it_runs_is_fetched_anew_also_if_batches_are_larger_than_fetches() {
    let change = |settings: &mut highwater_node_sim::Settings| {
        settings.config.scrub_interval_ms = 1_000;
        settings.config.replica_fetch_response_max_bytes = 1;
    };
    run(6, 3, change, async |world: World| {
        world.create().await;
        until("a record is taken", async || {
            world.produce(0).await == Some(0)
        })
        .await;
        let rots = (world.leader(0).await.expect("a leader") + 1) % 3;
        world.rot(rots);
        until("it is set aside, and there again", async || {
            let folders = world.folders(rots).await;
            folders.contains(&format!("{TOPIC}-0-damaged"))
                && world.has_file(rots, &format!("{TOPIC}-0/{:020}.log", 0))
        })
        .await;
    });
}
