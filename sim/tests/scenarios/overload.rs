//! Clients ask for more than a node's main thread can do.

use highwater_client_sim::Whom;
use highwater_core::wire::generated::MetadataRequest;
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_io_sim::buggify;
use highwater_io_sim::entropy::Stream;
use highwater_sim::{Simulation, now, sleep};

use crate::roles::{SECOND, client, partitions, voters};

#[test]
fn a_burst_of_large_requests_fences_no_broker_and_delays_no_small_request() {
    let request = |topics| MetadataRequest {
        topics,
        ..MetadataRequest::default()
    };
    Simulation::new()
        .seeds(1)
        .topic("t", 3)
        .run(async move |cluster| {
            let (controller, before) = (voters(&cluster).await.0, partitions(&cluster, "t").await);
            for (target, is_for_all) in [
                (controller, false),
                (controller % 3 + 1, false),
                (controller, true),
            ] {
                let mut clients = Vec::new();
                for _ in 0..300 {
                    let mut one = client(&cluster);
                    one.once(Whom::Broker(target), &request(None))
                        .await
                        .unwrap();
                    clients.push(one);
                }
                let (mut small, start) = (clients.remove(0), now());
                buggify::enable("slow-main-thread", 1_000_000, Stream::new(0, 0));
                let burst = Vec::from_iter(clients.into_iter().map(|mut one| {
                    let topic = MetadataRequestTopic {
                        name: Some("t".into()),
                        ..Default::default()
                    };
                    let large = request((!is_for_all).then(|| vec![topic; 20]));
                    madsim::task::spawn(async move {
                        one.once(Whom::Broker(target), &large).await.unwrap()
                    })
                }));
                sleep(SECOND).await;
                small
                    .once(Whom::Broker(target), &request(Some(Vec::new())))
                    .await
                    .unwrap();
                assert!(now() - start < SECOND + SECOND / 10);
                for response in burst {
                    assert_eq!(response.await.unwrap().brokers.len(), 3);
                }
                match is_for_all {
                    true => assert!(now() - start < SECOND + SECOND / 10, "they share responses"),
                    false => assert!(now() - start > 5 * SECOND, "the burst outlasts a session"),
                }
                buggify::disable_all();
                sleep(SECOND).await;
                // A broker that was fenced has lost its partition's leader epoch.
                assert_eq!(partitions(&cluster, "t").await, before);
            }
        });
}

/// The journal commits these writes, and the fsync of their segment must not come all at once.
#[test]
fn small_writes_at_a_third_of_the_disks_rate_do_not_look_like_a_hang() {
    let simulation = Simulation::new().seeds(1).nodes(1).topic("t", 1);
    simulation.run(async |cluster| {
        highwater_io_sim::fault::set_disk_rate(cluster.machine(1), Some(3_000_000));
        for _ in 0..400 {
            let began = now();
            cluster.produce("t", "key", vec![0; 100_000]).await;
            let took = now() - began;
            assert!(took < SECOND * 6 / 5, "{took:?}");
            sleep(SECOND / 20).await;
        }
    });
}
