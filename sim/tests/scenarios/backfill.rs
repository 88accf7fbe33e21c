//! Records with old timestamps are kept for the retention time from their arrival.

use std::time::Duration;

use highwater_client_sim::{Config, KafkaProducer, ProducerRecord, When};
use highwater_sim::{Cluster, now, sleep};

use crate::moves::move_to;
use crate::roles::{SECOND, client, until};
use crate::tiering::{create, keys, simulation};

const RETENTION: Duration = Duration::from_secs(60);

async fn backfill(cluster: &Cluster) {
    let config = Config::new(&cluster.bootstrap_servers());
    let producer = KafkaProducer::new(&config).unwrap();
    for _ in 0..5 {
        let record = ProducerRecord::new("t", vec![0; 1_000]).timestamp(1_000_000);
        producer.send_record(record).await.unwrap();
    }
}

async fn start(cluster: &Cluster) -> Option<i64> {
    let starts = client(cluster).offsets("t", &[0], When::Start).await;
    starts.ok().map(|it| it[&0])
}

/// Checks that the first records go one retention after `arrival`.
async fn check_expiry(cluster: &Cluster, arrival: Duration) {
    until(async || start(cluster).await > Some(0)).await;
    let kept = now() - arrival;
    assert!(
        (RETENTION..RETENTION + 15 * SECOND).contains(&kept),
        "{kept:?}"
    );
}

#[test]
fn a_copy_does_not_renew_the_arrival() {
    simulation()
        .set("log.retention.check.interval.ms", "1000")
        .run(async |cluster| {
            cluster
                .create_topic("t", 1, &[("retention.ms", "60000")])
                .await;
            move_to(&cluster, &[1]).await;
            let arrival = now();
            backfill(&cluster).await;
            sleep(RETENTION / 2).await;
            move_to(&cluster, &[2]).await;
            check_expiry(&cluster, arrival).await;
        });
}

#[test]
fn an_object_has_the_arrival_of_its_records() {
    simulation().nodes(1).run(async |cluster| {
        create(&cluster, &[("retention.ms", "60000")]).await;
        let arrival = now();
        backfill(&cluster).await;
        until(async || !keys().is_empty()).await;
        check_expiry(&cluster, arrival).await;
    });
}
