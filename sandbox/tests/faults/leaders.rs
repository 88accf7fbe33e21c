//! Moves of leaders and coordinators.

use std::collections::BTreeMap;

use highwater_client::When;
use highwater_core::ErrorCode;
use highwater_core::wire::generated::FindCoordinatorRequest;
use highwater_sandbox::{Fault, NodeId, Sandbox};

use crate::support::*;

/// Returns the coordinator that a client is told.
async fn find_coordinator(sandbox: &Sandbox, key_type: i8, key: &str) -> NodeId {
    let request = FindCoordinatorRequest {
        key: key.into(),
        key_type,
        ..FindCoordinatorRequest::default()
    };
    let mut client = client(sandbox);
    let found = client.ask(highwater_client::Whom::Anyone, key, &request, |found| {
        (found.error_code, None)
    });
    found.await.unwrap().node_id
}

#[test]
fn the_old_leader_keeps_its_connections_and_rejects_requests() {
    let sandbox = start(3);
    run(async {
        let mut client = client(&sandbox);
        let mut producer = client.producer().await.unwrap();
        for round in 1..=3 {
            let old = sandbox.leader(TOPIC, 0).unwrap();
            let connection = &mut connect(&sandbox, old).await;
            assert_ne!(sandbox.move_leader(TOPIC, 0).unwrap(), old);
            assert_eq!(
                list_offsets_error(connection).await,
                ErrorCode::NotLeaderOrFollower.code()
            );
            assert_eq!(isr(&sandbox), [1, 2, 3]);
            produce(&mut client, &mut producer).await;
            assert_eq!(offset(&mut client, When::End).await, round);
        }
    });
}

#[test]
fn offsets_and_open_transactions_move_with_their_coordinators() {
    let sandbox = start(3);
    run(async {
        let mut client = client(&sandbox);
        let offsets = BTreeMap::from([(0, 7)]);
        client
            .commit("group", ("".into(), -1), TOPIC, &offsets)
            .await
            .unwrap();
        let old = find_coordinator(&sandbox, 0, "group").await;
        assert_eq!(sandbox.group_coordinator("group").unwrap(), old);
        let new = sandbox.move_group_coordinator("group").unwrap();
        assert_ne!(new, old);
        assert_eq!(find_coordinator(&sandbox, 0, "group").await, new);
        assert_eq!(client.committed("group").await.unwrap()[TOPIC], offsets);

        // No client has needed the internal topic yet.
        let old = sandbox.transaction_coordinator("id").unwrap();
        let mut producer = client.transactional_producer("id", TIMEOUT).await.unwrap();
        produce(&mut client, &mut producer).await;
        let new = sandbox.move_transaction_coordinator("id").unwrap();
        assert_ne!(new, old);
        assert_eq!(find_coordinator(&sandbox, 1, "id").await, new);
        client.end_transaction(&mut producer, true).await.unwrap();
    });
}

#[test]
fn all_leaders_or_all_coordinators_move_at_once() {
    let sandbox = start(3);
    sandbox.create_topic("wide", 6).unwrap();
    sandbox.group_coordinator("group").unwrap();
    for (fault, topic) in [
        (Fault::MoveLeaders, "wide"),
        (Fault::MoveCoordinators, "__consumer_offsets"),
    ] {
        let before = sandbox.status().unwrap().topics;
        sandbox.inject(&fault).unwrap();
        let after = sandbox.status().unwrap().topics;
        for (before, after) in before[topic].iter().zip(&after[topic]) {
            assert_ne!(before.leader, after.leader, "{fault}");
        }
    }
}
