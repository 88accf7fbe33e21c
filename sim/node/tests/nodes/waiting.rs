//! Produces that wait for followers.

use std::sync::Arc;

use crate::world::{World, run};

/// Produces at a time.
const MANY: usize = 200;

#[test]
fn who_waits_for_followers_holds_no_room_against_others() {
    run(
        12,
        3,
        // Room for a few of them.
        |settings| settings.in_flight_bytes = 1_000,
        async |world: World| {
            world.create().await;
            assert_eq!(world.produce(0).await, Some(0));
            let leader = world.leader(0).await.expect("a leader");
            // As slow as a disk may be that does not hang.
            for follower in (0..3).filter(|node| *node != leader) {
                world.disk(follower, |disk| disk.sync_ms = 1_200..1_201);
            }
            let world = Arc::new(world);
            let produces = (0..MANY).map(|_| {
                let world = world.clone();
                madsim::task::spawn(async move { world.produce_to(leader, 0).await })
            });
            for produce in produces.collect::<Vec<_>>() {
                assert_eq!(produce.await.expect("it ends"), Some(0));
            }
        },
    );
}
