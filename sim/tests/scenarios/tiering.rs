//! Tiered storage in scripted cases, with the public bugs of other brokers. The `tiered` workload runs it under random faults.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::Duration;

use crate::roles::{SECOND, client, partitions, until};
use highwater_client_sim::{Config, KafkaProducer, Record, When, Whom};
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_core::wire::generated::describe_producers_request::TopicRequest;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::wire::generated::{
    DeleteRecordsRequest, DeleteTopicsRequest, DescribeProducersRequest, FetchRequest,
    IncrementalAlterConfigsRequest, ListOffsetsRequest,
};
use highwater_io_sim::clock;
use highwater_io_sim::store::{self, StoreKnobs};
use highwater_sim::{Cluster, Simulation, now, sleep};

pub(crate) const EARLIEST: i64 = -2;
pub(crate) const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;

/// Each segment has two records of `produce`.
pub(crate) fn simulation() -> Simulation {
    let simulation = Simulation::new()
        .seeds(1)
        .time_limit(300 * SECOND)
        .set("remote.log.storage.url", "s3://bucket");
    simulation
        .set("remote.log.manager.task.interval.ms", "200")
        .set("remote.log.delete.delay.ms", "0")
        .set("log.cleaner.backoff.ms", "100")
        .configure(|settings| {
            settings.config.segment_bytes = 2_500;
            settings.remote.chunk_bytes = 1;
            settings.metadata_snapshot_entries = 2;
        })
}

pub(crate) async fn create(cluster: &Cluster, configs: &[(&str, &str)]) {
    let mut all = BTreeMap::from([
        ("remote.storage.enable", "true"),
        ("local.retention.bytes", "0"),
    ]);
    all.extend(configs.iter().copied());
    cluster.create_topic("t", 1, &Vec::from_iter(all)).await;
}

pub(crate) async fn produce(cluster: &Cluster, count: usize) {
    for _ in 0..count {
        cluster.produce("t", "key", vec![7; 1_000]).await;
    }
    sleep(2 * SECOND).await;
}

pub(crate) async fn offsets(cluster: &Cluster) -> Vec<i64> {
    cluster
        .records("t")
        .await
        .iter()
        .map(|record| record.offset)
        .collect()
}

pub(crate) async fn offset(cluster: &Cluster, timestamp: i64) -> i64 {
    let partitions = vec![ListOffsetsPartition {
        timestamp,
        ..Default::default()
    }];
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: "t".into(),
            partitions,
        }],
        ..Default::default()
    };
    let response = client(cluster)
        .ask(Whom::Leader("t", 0), "list", &request, |response| {
            (response.topics[0].partitions[0].error_code, None)
        })
        .await;
    response.unwrap().topics[0].partitions[0].offset
}

pub(crate) async fn configure(
    cluster: &Cluster,
    name: &'static str,
    value: &'static str,
) -> Result<(), String> {
    let configs = vec![AlterableConfig {
        name: name.into(),
        config_operation: 0,
        value: Some(value.into()),
    }];
    let resources = vec![AlterConfigsResource {
        resource_type: 2,
        resource_name: "t".into(),
        configs,
    }];
    let request = IncrementalAlterConfigsRequest {
        resources,
        validate_only: false,
    };
    let response = client(cluster)
        .ask(Whom::Anyone, "set", &request, |response| {
            (
                response.responses[0].error_code,
                response.responses[0].error_message.clone(),
            )
        })
        .await;
    response.map(drop).map_err(|error| error.to_string())
}

pub(crate) async fn restart_all(cluster: &Cluster) {
    for node in cluster.node_ids() {
        cluster.power_loss(node);
    }
    cluster.recover();
    cluster.ready().await;
}

pub(crate) fn keys() -> Vec<String> {
    store::objects()
        .into_keys()
        .filter(|key| key.ends_with(".segment"))
        .collect()
}

/// Returns the error code of a fetch that keeps failing.
pub(crate) async fn fetch_error(cluster: &Cluster, offset: i64) -> Option<i16> {
    let mut config = Config::new(&cluster.bootstrap_servers());
    config.retry_timeout = SECOND;
    let (mut client, from) = (config.client().unwrap(), BTreeMap::from([(0, offset)]));
    let error = client.fetch("t", &from, SECOND).await.err()?;
    Some(error.code().expect("the broker has responded"))
}

fn fail_store(error: ErrorKind) {
    store::set_knobs(StoreKnobs {
        fail_per_million: 1_000_000,
        error: Some(error),
        ..Default::default()
    });
}

/// KAFKA-15351: a restart moved the log start to the local log's.
#[test]
fn history_is_read_from_the_store_before_and_after_a_restart() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 3).await;
        let time = clock::wall_ms();
        produce(&cluster, 6).await;
        for _ in 0..2 {
            assert_eq!(offsets(&cluster).await, Vec::from_iter(0..9));
            for (timestamp, expected) in [
                (EARLIEST, 0),
                (EARLIEST_LOCAL, 8),
                (LATEST_TIERED, 7),
                (-6, 8),
                (0, 0),
                (time, 3),
                (time + 60_000, -1),
            ] {
                assert_eq!(offset(&cluster, timestamp).await, expected, "{timestamp}");
            }
            restart_all(&cluster).await;
        }
        assert_eq!(keys().len(), 4);
    });
}

/// KAFKA-20732: a new leader counted uploaded local segments twice, and deleted retained records.
#[test]
fn retention_counts_each_byte_once_and_deletes_the_objects() {
    simulation().run(async |cluster| {
        create(
            &cluster,
            &[
                ("retention.bytes", "10000"),
                ("local.retention.bytes", "9000"),
            ],
        )
        .await;
        produce(&cluster, 9).await;
        cluster.crash(cluster.leader("t", 0).await);
        sleep(10 * SECOND).await;
        assert_eq!(offset(&cluster, EARLIEST).await, 0);
        produce(&cluster, 6).await;
        assert_eq!(offsets(&cluster).await, Vec::from_iter(4..15));
        assert_eq!(keys().len(), 5);
        configure(&cluster, "retention.ms", "1000").await.unwrap();
        until(async || offset(&cluster, EARLIEST).await == 15 && keys().is_empty()).await;
    });
}

/// redpanda#27952: DeleteRecords was undone.
#[test]
fn deleted_records_stay_deleted() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 7).await;
        let partitions = vec![DeleteRecordsPartition {
            partition_index: 0,
            offset: 3,
        }];
        let request = DeleteRecordsRequest {
            topics: vec![DeleteRecordsTopic {
                name: "t".into(),
                partitions,
            }],
            timeout_ms: 5_000,
        };
        client(&cluster)
            .ask(Whom::Leader("t", 0), "delete", &request, |response| {
                (response.topics[0].partitions[0].error_code, None)
            })
            .await
            .unwrap();
        assert_eq!(offset(&cluster, EARLIEST).await, 3);
        produce(&cluster, 10).await;
        // These changes put the last upload, whose record repeats the log start, into a snapshot.
        for name in ["a", "b", "c"] {
            cluster.create_topic(name, 1, &[]).await;
        }
        restart_all(&cluster).await;
        assert_eq!(offsets(&cluster).await, Vec::from_iter(3..17));
        assert_eq!((offset(&cluster, 0).await, keys().len()), (3, 7));
    });
}

#[test]
fn aborted_records_stay_hidden_and_an_open_transaction_stays_local() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        let mut producer =
            KafkaProducer::transactional(&Config::new(&cluster.bootstrap_servers()), "id")
                .await
                .unwrap();
        for key in ["aborted", "committed", "aborted", "committed"] {
            producer.begin_transaction().await.unwrap();
            for _ in 0..5 {
                producer.send("t", key, vec![7; 1_000]).await.unwrap();
            }
            sleep(2 * SECOND).await;
            if key == "aborted" {
                producer.abort_transaction().await.unwrap()
            } else {
                producer.commit_transaction().await.unwrap()
            }
        }
        sleep(2 * SECOND).await;
        assert!(offset(&cluster, EARLIEST_LOCAL).await > 18);
        assert_eq!(
            offsets(&cluster).await,
            Vec::from_iter((6..11).chain(18..23))
        );
    });
}

#[test]
fn a_replica_that_is_behind_copies_the_leaders_local_range_and_knows_the_producers() {
    simulation().run(async |cluster| {
        create(&cluster, &[("local.retention.bytes", "4000")]).await;
        let behind = partitions(&cluster, "t").await[0].replica_nodes[0];
        cluster.crash(behind);
        KafkaProducer::new(&Config::new(&cluster.bootstrap_servers()))
            .unwrap()
            .send("t", "early", "value")
            .await
            .unwrap();
        produce(&cluster, 21).await;
        let local_start = offset(&cluster, EARLIEST_LOCAL).await;
        assert!(local_start > 0 && local_start < offset(&cluster, LATEST_TIERED).await);
        cluster.restart(behind);
        until(async || cluster.leader("t", 0).await == behind).await;
        let request = DescribeProducersRequest {
            topics: vec![TopicRequest {
                name: "t".into(),
                partition_indexes: vec![0],
            }],
        };
        let response = client(&cluster)
            .ask(Whom::Leader("t", 0), "describe", &request, |response| {
                (response.topics[0].partitions[0].error_code, None)
            })
            .await;
        assert_eq!(
            response.unwrap().topics[0].partitions[0]
                .active_producers
                .len(),
            2
        );
        assert_eq!(offsets(&cluster).await, Vec::from_iter(0..22));
        configure(&cluster, "remote.log.delete.on.disable", "true")
            .await
            .unwrap();
        configure(&cluster, "remote.storage.enable", "false")
            .await
            .unwrap();
        until(async || keys().is_empty()).await;
        assert_eq!(offsets(&cluster).await, Vec::from_iter(local_start..22));
    });
}

/// Redpanda PR 26052: local data that was not uploaded was deleted, and the gap stopped all uploads.
#[test]
fn produces_go_on_and_local_data_is_kept_while_the_store_fails() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        for error in [
            ErrorKind::TimedOut,
            ErrorKind::StorageFull,
            ErrorKind::PermissionDenied,
        ] {
            fail_store(error);
            produce(&cluster, 3).await;
            restart_all(&cluster).await;
        }
        assert_eq!(
            (
                offset(&cluster, EARLIEST_LOCAL).await,
                offsets(&cluster).await.len()
            ),
            (0, 9)
        );
        store::set_knobs(StoreKnobs::default());
        until(async || offset(&cluster, EARLIEST_LOCAL).await == 8).await;
        assert_eq!(offsets(&cluster).await.len(), 9);
    });
}

#[test]
fn a_slow_store_does_not_delay_local_reads_and_its_download_outlives_the_fetch() {
    simulation().nodes(1).run(async |cluster| {
        cluster
            .create_topic(
                "t",
                2,
                &[
                    ("remote.storage.enable", "true"),
                    ("local.retention.bytes", "0"),
                ],
            )
            .await;
        let mut producer = KafkaProducer::new(&Config::new(&cluster.bootstrap_servers())).unwrap();
        for partition in [0, 0, 0, 1] {
            producer
                .send_batch(
                    "t",
                    partition,
                    &[Record {
                        value: Some(vec![7; 1_000].into()),
                        timestamp: clock::wall_ms(),
                        ..Record::default()
                    }],
                )
                .await
                .unwrap();
        }
        sleep(2 * SECOND).await;
        store::set_knobs(StoreKnobs {
            latency_ms: 10_000..10_000,
            ..Default::default()
        });
        let (mut client, start, from) = (client(&cluster), now(), BTreeMap::from([(0, 0), (1, 0)]));
        let mut count = async || {
            let fetched = client.fetch("t", &from, 5 * SECOND).await.unwrap();
            fetched
                .into_iter()
                .map(|one| one.records("t", 0).unwrap().0.len())
                .sum::<usize>()
        };
        assert_eq!(count().await, 1);
        assert!(now() - start < SECOND);
        while count().await == 1 {
            sleep(Duration::from_millis(50)).await;
        }
        assert!(
            now() - start >= 20 * SECOND,
            "the index and the chunk take a request each"
        );
    });
}

/// KIP-1075.
#[test]
fn a_search_by_time_in_a_slow_store_times_out() {
    simulation().nodes(1).run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 3).await;
        store::set_knobs(StoreKnobs {
            latency_ms: 10_000..10_000,
            ..Default::default()
        });
        let partitions = vec![ListOffsetsPartition {
            timestamp: 0,
            ..Default::default()
        }];
        let topics = vec![ListOffsetsTopic {
            name: "t".into(),
            partitions,
        }];
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics,
            timeout_ms: 1_000,
            ..Default::default()
        };
        let response = client(&cluster)
            .ask(Whom::Leader("t", 0), "list", &request, |_| (0, None))
            .await;
        assert_eq!(response.unwrap().topics[0].partitions[0].error_code, 7);
    });
}

/// librdkafka would reset its offset, and skip the records that are in the store.
#[test]
fn a_follower_sends_a_consumer_of_remote_records_back_to_the_leader() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 5).await;
        let (mut client, follower) = (
            client(&cluster),
            partitions(&cluster, "t").await[0].replica_nodes[1],
        );
        let topic_id = client.topic("t", false).await.unwrap().topic_id;
        let partitions = vec![FetchPartition::default()];
        let topics = vec![FetchTopic {
            topic: "t".into(),
            topic_id,
            partitions,
        }];
        let request = FetchRequest {
            rack_id: "rack".into(),
            topics,
            ..Default::default()
        };
        let response = client
            .ask(Whom::Broker(follower), "fetch", &request, |_| (0, None))
            .await
            .unwrap();
        let row = &response.responses[0].partitions[0];
        assert_eq!((row.error_code, row.high_watermark), (1, -1));
    });
}

#[test]
fn a_missing_or_corrupt_object_is_an_error_that_clients_report() {
    simulation().nodes(1).run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 5).await;
        let objects = store::objects();
        let (key, good) = (&keys()[0], &objects[&keys()[0]]);
        let flipped =
            |at: usize| Some([&good[..at], &[!good[at]], &good[at + 1..]].concat().into());
        // No CRC of the batch itself covers byte 7, which is in its base offset.
        for bad in [
            None,
            flipped(7),
            flipped(good.len() - 30),
            Some(good.slice(..100)),
            Some(objects[&keys()[1]].clone()),
        ] {
            store::replace(key, bad);
            restart_all(&cluster).await;
            assert_eq!(fetch_error(&cluster, 0).await, Some(-1));
        }
        store::replace(key, Some(good.clone()));
        assert_eq!(offsets(&cluster).await.len(), 5);
    });
}

#[test]
fn a_compacted_topic_keeps_the_tombstone_of_a_value_in_the_store() {
    simulation().run(async |cluster| {
        create(
            &cluster,
            &[
                ("cleanup.policy", "compact"),
                ("delete.retention.ms", "0"),
                ("min.cleanable.dirty.ratio", "0"),
                ("local.retention.bytes", "-1"),
                ("local.retention.ms", "20000"),
            ],
        )
        .await;
        cluster.produce("t", "deleted", "value").await;
        produce(&cluster, 5).await;
        until(async || offset(&cluster, EARLIEST_LOCAL).await > 0).await;
        let tombstone = Record {
            key: Some("deleted".into()),
            timestamp: clock::wall_ms(),
            ..Record::default()
        };
        KafkaProducer::new(&Config::new(&cluster.bootstrap_servers()))
            .unwrap()
            .send_batch("t", 0, &[tombstone])
            .await
            .unwrap();
        for _ in 0..4 {
            produce(&cluster, 3).await;
        }
        let end = client(&cluster)
            .offsets("t", &[0], When::End)
            .await
            .unwrap()[&0];
        until(async || offset(&cluster, EARLIEST_LOCAL).await == end).await;
        let records = cluster.records("t").await;
        let values = records
            .iter()
            .filter(|record| record.key.as_deref() == Some(b"deleted"))
            .map(|record| record.value.is_some());
        assert_eq!(Vec::from_iter(values), [true, false]);
        assert!(
            records.len() < 10,
            "segments are compacted before their upload"
        );
    });
}

#[test]
fn disabling_tiering_needs_consent_and_it_and_deletion_empty_the_store() {
    simulation().run(async |cluster| {
        create(&cluster, &[]).await;
        produce(&cluster, 5).await;
        for (name, value, why) in [
            ("remote.storage.enable", "false", "delete.on.disable"),
            ("remote.log.copy.disable", "true", "cannot be met"),
        ] {
            assert!(
                configure(&cluster, name, value)
                    .await
                    .unwrap_err()
                    .contains(why)
            );
        }
        configure(&cluster, "remote.log.delete.on.disable", "true")
            .await
            .unwrap();
        configure(&cluster, "remote.storage.enable", "false")
            .await
            .unwrap();
        until(async || keys().is_empty()).await;
        configure(&cluster, "remote.storage.enable", "true")
            .await
            .unwrap();
        produce(&cluster, 2).await;
        assert_eq!((offsets(&cluster).await, keys().len()), (vec![4, 5, 6], 1));
        // Metadata from a backup would not know a later topic's directory.
        let cluster_id = keys()[0][..22].to_owned();
        let unknown = format!("{cluster_id}/u.{cluster_id}.1/0/{:020}-0-1.segment", 0);
        store::replace(&unknown, Some("kept".into()));
        let request = DeleteTopicsRequest {
            topic_names: vec!["t".into()],
            timeout_ms: 5_000,
            ..Default::default()
        };
        client(&cluster)
            .ask(Whom::Anyone, "delete", &request, |response| {
                (response.responses[0].error_code, None)
            })
            .await
            .unwrap();
        until(async || keys() == [unknown.as_str()]).await;
    });
}
