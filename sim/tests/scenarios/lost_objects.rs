//! What clients are told about an object that is lost for good.

use highwater_client_sim::{Config, KafkaShareConsumer, When, Whom};
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_io_sim::store;
use highwater_sim::{Cluster, now};

use crate::roles::{SECOND, client};
use crate::tiering::{create, fetch_error, keys, produce, restart_all, simulation};

const UNKNOWN_SERVER_ERROR: Option<i16> = Some(-1);

/// Loses offsets 0 and 1 of `t`, which has five records.
async fn lose_first_object(cluster: &Cluster) {
    create(cluster, &[]).await;
    produce(cluster, 5).await;
    store::replace(&keys()[0], None);
}

#[test]
fn the_error_is_delayed_but_not_for_a_long_poll_and_holds_back_no_records() {
    simulation().nodes(1).run(async |cluster| {
        lose_first_object(&cluster).await;
        cluster.create_topic("u", 1, &[]).await;
        cluster.produce("u", "key", "value").await;
        let mut client = client(&cluster);
        let mut topics = Vec::new();
        for name in ["t", "u"] {
            topics.push(FetchTopic {
                topic: name.into(),
                topic_id: client.topic(name, false).await.unwrap().topic_id,
                partitions: vec![FetchPartition {
                    partition_max_bytes: 1 << 20,
                    ..Default::default()
                }],
            });
        }
        let mut fetch = async |topics: &[FetchTopic]| {
            let request = FetchRequest {
                max_wait_ms: 20_000,
                min_bytes: 1,
                topics: topics.to_vec(),
                ..Default::default()
            };
            let start = now();
            let response = client.once(Whom::Broker(1), &request).await.unwrap();
            let code = response.responses[0].partitions[0].error_code;
            (Some(code), now() - start)
        };
        for _ in 0..3 {
            let (code, wait) = fetch(&topics[..1]).await;
            assert_eq!(code, UNKNOWN_SERVER_ERROR);
            assert!((SECOND / 2..2 * SECOND).contains(&wait), "{wait:?}");
        }
        let mut codes = Vec::new();
        for _ in 0..5 {
            let (code, wait) = fetch(&topics).await;
            assert!(wait < SECOND / 4, "{wait:?}");
            codes.push(code);
            highwater_sim::sleep(SECOND / 5).await;
        }
        assert!(codes.contains(&UNKNOWN_SERVER_ERROR), "{codes:?}");
    });
}

#[test]
fn a_search_by_time_reports_the_loss() {
    simulation().nodes(1).run(async |cluster| {
        lose_first_object(&cluster).await;
        let found = client(&cluster).offsets("t", &[0], When::At(1)).await;
        assert_eq!(found.unwrap_err().code(), UNKNOWN_SERVER_ERROR);
    });
}

#[test]
fn a_share_consumer_is_told_of_the_loss() {
    for reset in ["earliest", "by_duration:PT1H"] {
        simulation().nodes(1).run(async move |cluster| {
            lose_first_object(&cluster).await;
            let configs = [("share.auto.offset.reset", reset)];
            let mut client = client(&cluster);
            client.set_group_configs("g", &configs).await.unwrap();
            let config = Config::new(&cluster.bootstrap_servers());
            let mut consumer = KafkaShareConsumer::subscribe(&config, "g", &["t"]).unwrap();
            let polled = consumer.poll(30 * SECOND).await;
            assert_eq!(polled.unwrap_err().code(), UNKNOWN_SERVER_ERROR);
        });
    }
}

#[test]
fn a_broker_with_the_wrong_store_reports_no_loss() {
    simulation().nodes(1).run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 5).await;
        store::set_private(cluster.machine(1), true);
        restart_all(&cluster).await;
        assert_eq!(fetch_error(&cluster, 0).await, Some(56));
    });
}
