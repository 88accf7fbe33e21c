//! Dropped responses.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;

use highwater_client::{Acks, Producer, When};
use highwater_core::wire::generated::EndTxnRequest;
use highwater_sandbox::{Api, Sandbox};

use crate::support::*;

fn dropped(sandbox: &Sandbox) -> u64 {
    sandbox.status().unwrap().dropped_responses
}

#[test]
fn a_dropped_produce_response_duplicates_a_record_unless_the_producer_is_idempotent() {
    let sandbox = start(1);
    run(async {
        let mut client = client(&sandbox);
        sandbox.drop_next_response(Api::Produce);
        produce(&mut client, &mut Producer::without_idempotence(Acks::All)).await;
        assert_eq!(
            (offset(&mut client, When::End).await, dropped(&sandbox)),
            (2, 1)
        );

        let mut idempotent = client.producer().await.unwrap();
        sandbox.drop_next_response(Api::Produce);
        produce(&mut client, &mut idempotent).await;
        assert_eq!(
            (offset(&mut client, When::End).await, dropped(&sandbox)),
            (3, 2)
        );
    });
}

#[test]
fn only_a_successful_response_of_the_chosen_api_is_dropped() {
    let sandbox = start(1);
    sandbox.drop_next_response(Api::EndTxn);
    sandbox.drop_next_response(Api::OffsetCommit);
    run(async {
        let mut client = client(&sandbox);
        let mut producer = client.transactional_producer("id", TIMEOUT).await.unwrap();
        produce(&mut client, &mut producer).await;
        let unknown = EndTxnRequest {
            transactional_id: "unknown".into(),
            ..EndTxnRequest::default()
        };
        assert_ne!(
            call(&mut connect(&sandbox, 1).await, &unknown, 3)
                .await
                .error_code,
            0
        );
        assert_eq!(dropped(&sandbox), 0);

        client.end_transaction(&mut producer, true).await.unwrap();
        assert_eq!(sandbox.status().unwrap().pending_drops, [Api::OffsetCommit]);

        let offsets = BTreeMap::from([(0, 1)]);
        client
            .commit("group", ("".into(), -1), TOPIC, &offsets)
            .await
            .unwrap();
        assert_eq!(dropped(&sandbox), 2);
    });
}

#[test]
fn the_node_sees_bad_input_and_closes_the_connection() {
    let sandbox = start(1);
    for bytes in [&b"GET / HTTP/1.1\r\n\r\n"[..], &[0xff; 64], &[0; 64]] {
        let mut stream = TcpStream::connect(sandbox.address(1).unwrap()).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.write_all(bytes).unwrap();
        stream.read_to_end(&mut Vec::new()).unwrap();
    }
    assert_eq!(run(offset(&mut client(&sandbox), When::End)), 0);
}
