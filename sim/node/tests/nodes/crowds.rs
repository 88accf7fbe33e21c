//! Clients that ask for much, and keep their answers waiting: others get theirs.

use std::time::Duration;

use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::{FindCoordinatorRequest, JoinGroupRequest, MetadataRequest};
use highwater_node_sim::Settings;
use madsim::time::{Instant, sleep};

use crate::world::{World, run, until};

/// One answer to [`much`] takes all room, and a group waits long for more members.
fn cramped(settings: &mut Settings) {
    settings.in_flight_bytes = 100_000;
    settings.config.offsets_partitions = 1;
    settings.config.offsets_replication_factor = 1;
    settings.config.group_initial_rebalance_delay_ms = 20_000;
}

/// Its answer is more than is on its way to somebody who does not read.
fn much() -> MetadataRequest {
    let topic = |number| MetadataRequestTopic {
        name: Some(format!("{number:0240}").into()),
        ..MetadataRequestTopic::default()
    };
    MetadataRequest {
        topics: Some((0..2_000).map(topic).collect()),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    }
}

#[test]
fn large_answers_wait_for_room_and_who_takes_nothing_of_one_makes_it() {
    run(13, 1, cramped, async |world: World| {
        world.create().await;
        let mut silent = [world.connect(0).await, world.connect(0).await];
        let began = Instant::now();
        for connection in &mut silent {
            connection.ask(&much(), 9).await.expect("sent");
        }
        sleep(Duration::from_millis(100)).await;
        assert_eq!(world.produce_to(0, 0).await, Some(0));
        assert_eq!(began.elapsed().as_secs(), 0, "small ones do not wait");
        // Metadata for one topic waits for memory, but goes before the second large request.
        for seconds in [1, 2] {
            assert_eq!(world.leader(0).await, Some(0));
            assert_eq!(began.elapsed().as_secs(), seconds, "a second for each");
        }
    });
}

#[test]
fn who_asks_for_much_behind_a_request_that_waits_holds_no_room_against_others() {
    run(14, 1, cramped, async |world: World| {
        world.create().await;
        let find = FindCoordinatorRequest {
            key: "g".into(),
            ..FindCoordinatorRequest::default()
        };
        until("there is a coordinator", async || {
            let found = world.call(0, &find, 2).await;
            found.is_some_and(|found| found.error_code == 0)
        })
        .await;
        sleep(Duration::from_secs(1)).await;
        let protocol = JoinGroupRequestProtocol {
            name: "range".into(),
            ..JoinGroupRequestProtocol::default()
        };
        let join = JoinGroupRequest {
            group_id: "g".into(),
            session_timeout_ms: 20_000,
            rebalance_timeout_ms: 20_000,
            protocol_type: "consumer".into(),
            protocols: vec![protocol],
            ..JoinGroupRequest::default()
        };
        let mut greedy = world.connect(0).await;
        greedy.ask(&join, 3).await.expect("sent");
        let asks = madsim::task::spawn(async move {
            greedy.ask(&much(), 9).await.expect("sent");
            let joined = greedy.answer::<JoinGroupRequest>(3).await;
            assert_eq!(joined.expect("an answer").error_code, 0);
            greedy.answer::<MetadataRequest>(9).await.expect("its turn");
        });
        sleep(Duration::from_secs(1)).await;
        assert_eq!(world.leader(0).await, Some(0));
        assert!(!asks.is_finished());
        asks.await.expect("it is answered in the end");
    });
}
