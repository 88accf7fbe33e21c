//! Partitions, isolation and delay.

use std::time::{Duration, Instant};

use highwater_client::{Connection, When};
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::{ApiVersionsRequest, CreateTopicsRequest};
use highwater_sandbox::{Fault, Sandbox};

use crate::support::*;

#[test]
fn a_partitioned_leader_is_replaced_but_still_reachable_by_clients() {
    let sandbox = start(3);
    let leader = sandbox.leader(TOPIC, 0).unwrap();
    sandbox.partition(&[leader]).unwrap();
    sandbox.wait_until_stable().unwrap();
    let successor = sandbox.leader(TOPIC, 0).unwrap();
    assert_ne!(successor, leader);
    assert!(!isr(&sandbox).contains(&leader));
    run(async {
        call(
            &mut connect(&sandbox, leader).await,
            &ApiVersionsRequest::default(),
            0,
        )
        .await;
        let mut client = client_of(&sandbox, successor);
        let mut producer = client.producer().await.unwrap();
        produce(&mut client, &mut producer).await;

        sandbox.heal();
        sandbox.wait_until_stable().unwrap();
        assert_eq!(isr(&sandbox), [1, 2, 3]);
        assert_eq!(offset(&mut client, When::End).await, 1);
    });
}

/// Checks that `fault` keeps a client's request from the only node, and that the request arrives after a heal.
async fn holds_requests_back(
    sandbox: &Sandbox,
    connection: &mut Connection,
    fault: Fault,
    topic: &str,
) {
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: topic.into(),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        }],
        ..CreateTopicsRequest::default()
    };
    sandbox.inject(&fault).unwrap();
    let pending = connection.send(&request, 7, TIMEOUT).await.unwrap();
    // This later request bypasses the proxy. Without the fault, the earlier one would have been executed by its end.
    sandbox.create_topic(&format!("after-{topic}"), 1).unwrap();
    assert!(!sandbox.status().unwrap().topics.contains_key(topic));
    sandbox.heal();
    assert_eq!(
        pending.answer(TIMEOUT).await.unwrap().topics[0].error_code,
        0
    );
    assert!(sandbox.status().unwrap().topics.contains_key(topic));
}

#[test]
fn isolation_and_delay_hold_requests_back_until_the_network_heals() {
    let sandbox = start(1);
    run(async {
        let connection = &mut connect(&sandbox, 1).await;
        call(connection, &ApiVersionsRequest::default(), 0).await;
        holds_requests_back(&sandbox, connection, Fault::Isolate(1), "isolated").await;
        let delay = Fault::Delay(1, Duration::from_secs(3600));
        holds_requests_back(&sandbox, connection, delay, "delayed").await;
    });
}

#[test]
fn a_delay_applies_in_both_directions() {
    let sandbox = start(1);
    let delay = Duration::from_millis(50);
    sandbox.delay(1, delay).unwrap();
    run(async {
        let began = Instant::now();
        call(
            &mut connect(&sandbox, 1).await,
            &ApiVersionsRequest::default(),
            0,
        )
        .await;
        // A lower bound, which holds on a machine of any speed.
        assert!(began.elapsed() >= 2 * delay);
    });
}
