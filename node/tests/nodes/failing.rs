//! What fails, or goes, is heard of at once.

use std::time::Duration;

use highwater::Settings;
use highwater_core::wire::generated::DeleteTopicsRequest;

use crate::world::{TOPIC, World, run, until};

/// Nothing comes of timers while a test lasts.
fn patient(settings: &mut Settings) {
    settings.config.broker_session_timeout_ms = 30_000;
    settings.election_timeout_ms = 8_000;
}

async fn taken(world: &World, node: usize) -> Duration {
    until("a record is taken", async || {
        world.produce(node).await == Some(0)
    })
    .await
}

#[test]
fn a_node_whose_journal_cannot_be_synced_ends_and_says_why() {
    run(
        15,
        1,
        |_| {},
        async |world: World| {
            world.create().await;
            world.disk(0, |disk| disk.sync_fail_per_million = 1_000_000);
            assert_ne!(world.create_at(0, "u", 1).await, Some(0));
            let why = world.ended(0).expect("it has ended");
            assert!(why.is_err_and(|why| why.contains("journal.log")));
        },
    );
}

#[test]
fn nobody_waits_for_the_session_of_a_node_that_has_died() {
    run(16, 3, patient, async |world: World| {
        world.create().await;
        taken(&world, 0).await;
        let controller = world.controller(0).await.expect("there is one");
        let dies = (controller + 1) % 3;
        world.kill(dies);
        let took = taken(&world, controller).await;
        assert!(took < Duration::from_secs(3), "{took:?}");
    });
}

#[test]
fn a_controller_that_stops_hands_over_and_sets_aside_what_was_deleted_meanwhile() {
    run(17, 3, patient, async |world: World| {
        world.create().await;
        taken(&world, 0).await;
        let stops = world.controller(0).await.expect("there is one");
        let other = (stops + 1) % 3;
        world.terminate(stops);
        let took = until("another decides", async || {
            let controller = world.controller(other).await;
            controller.is_some_and(|node| node != stops) && world.ended(stops) == Some(Ok(()))
        })
        .await;
        assert!(took < Duration::from_secs(1), "{took:?}");
        assert!(world.has_file(stops, "highwater.stopped"));
        let delete = DeleteTopicsRequest {
            topic_names: vec![TOPIC.into()],
            timeout_ms: 5_000,
            ..DeleteTopicsRequest::default()
        };
        let deleted = world.call(other, &delete, 5).await.expect("an answer");
        assert_eq!(deleted.responses[0].error_code, 0);
        world.restart(stops);
        until("no log is left of it", async || {
            !world.folders(stops).await.contains(&format!("{TOPIC}-0"))
        })
        .await;
    });
}
