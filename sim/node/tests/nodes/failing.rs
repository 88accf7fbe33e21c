//! What fails, or goes, is heard of at once.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::wire::Uuid;
use highwater_io_sim::disk::{self, File, Open};
use highwater_node_sim::Settings;
use madsim::time::Instant;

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
fn a_controller_that_stops_hands_over_and_notes_its_stop() {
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
    });
}

#[test]
fn a_start_sets_aside_the_logs_that_no_topic_has() {
    run(18, 1, patient, async |world: World| {
        world.create().await;
        let stray = async {
            disk::create_dir_all(Path::new("/data/u-0")).await?;
            let file = File::open(Path::new("/data/u-0/partition.metadata"), Open::Create).await?;
            let text = format!("topic_id: {}\n", Uuid([1; 16]));
            file.write_at(0, &[IoSlice::new(text.as_bytes())]).await
        };
        world.on(0, stray).await.expect("written");
        world.restart(0);
        taken(&world, 0).await;
        let folders = world.folders(0).await;
        let aside: Vec<_> = folders.iter().filter(|it| it.ends_with("-stray")).collect();
        assert!(
            aside.len() == 1 && aside[0].starts_with("u-0."),
            "{aside:?}"
        );
    });
}

#[test]
fn who_fetches_from_a_file_that_cannot_be_opened_is_sent_away_at_once() {
    run(19, 1, patient, async |world: World| {
        world.create().await;
        taken(&world, 0).await;
        world.restart(0);
        until("it is there", async || world.leader(0).await == Some(0)).await;
        let in_the_way = async {
            let segment = PathBuf::from(format!("/data/{TOPIC}-0/{:020}.log", 0));
            disk::remove_file(&segment).await?;
            disk::create_dir_all(&segment).await
        };
        world.on(0, in_the_way).await.expect("a folder");
        let began = Instant::now();
        let storage = ErrorCode::KafkaStorageError.code();
        assert_eq!(world.fetch(0).await, Some((storage, 1, false)));
        assert!(began.elapsed() < Duration::from_secs(1));
        assert_eq!(world.leader(0).await, None, "its log has failed");
    });
}
