//! Batches that are in flight while the leader changes.

use highwater_core::api::{Produce, ProducePartition, ProduceTopic};
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::Uuid;

use super::*;

const NOT_LEADER: i16 = ErrorCode::NotLeaderOrFollower as i16;
const OUT_OF_ORDER: i16 = ErrorCode::OutOfOrderSequenceNumber as i16;

/// A leader that has the producer's batch 0.
fn leader() -> Alone {
    let (mut alone, ..) = controller();
    alone.create_topic("both", 1, 2);
    alone.elect("both", ME.0);
    assert_eq!(produce(&mut alone, 0), 0);
    alone
}

fn produce(alone: &mut Alone, sequence: i32) -> i16 {
    let batch = Ok(batch(
        &[NewRecord::default()],
        Producer {
            id: 7,
            epoch: 0,
            sequence,
        },
    ));
    let topic = ProduceTopic {
        name: "both".into(),
        id: Uuid::ZERO,
        partitions: vec![ProducePartition { index: 0, batch }],
    };
    let request = Produce {
        acks: 1,
        timeout_ms: 1000,
        transactional_id: None,
        topics: vec![topic],
    };
    match alone.ask(9, Body::Produce(request)) {
        Reply::Body(Response::Produce(response)) => {
            response.responses[0].partition_responses[0].error_code
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_gap_after_a_leader_change_is_retriable_for_one_pipeline() {
    for is_rejected_here in [true, false] {
        let mut alone = leader();
        assert_eq!(produce(&mut alone, 2), OUT_OF_ORDER, "no leader change");
        alone.elect("both", OTHER.0);
        if is_rejected_here {
            assert_eq!(produce(&mut alone, 1), NOT_LEADER);
        }
        alone.elect("both", ME.0);
        assert_eq!(
            [2, 3, 4, 5].map(|sequence| produce(&mut alone, sequence)),
            [NOT_LEADER; 4]
        );
        assert_eq!(produce(&mut alone, 2), OUT_OF_ORDER, "the gap is real");
        assert_eq!([1, 2].map(|sequence| produce(&mut alone, sequence)), [0; 2]);
    }
}
