//! A follower compares some batches with the leader's, because their leader epochs may be corrupt.

use highwater_core::{Cut, Effect};

use super::*;
use crate::waits::change;

/// A follower with one committed and two uncommitted batches, whose leader has begun a new epoch with this ISR.
fn follower(isr: &[BrokerId]) -> (Alone, i32) {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    respond(&mut alone, number, (0..3).map(|at| placed(at, 0)), 1);
    alone.diary = Some(Vec::new());
    change(&mut alone, number, isr, Some(OTHER));
    (alone, number)
}

fn respond(alone: &mut Alone, number: i32, batches: impl IntoIterator<Item = Batch>, hw: Offset) {
    let part = FetchedPartition {
        batches: batches.into_iter().collect(),
        high_watermark: hw,
        ..fetched(alone, number)
    };
    alone.answer_fetch(OTHER, part);
}

/// Returns the fetch offset and the flushed end of the latest Fetch.
fn position(alone: &Alone) -> (Offset, Offset) {
    let mut outputs = alone.diary.iter().flatten().rev();
    let row = outputs.find_map(|output| match output {
        Effect::Call(_, _, request) => match &request.body {
            Body::Fetch(fetch) => fetch.topics.first()?.partitions.first(),
            _ => None,
        },
        _ => None,
    });
    row.map(|row| (row.fetch_offset, row.flushed_end)).unwrap()
}

#[test]
fn a_last_batch_with_other_records_or_another_epoch_is_truncated() {
    let two = [NewRecord::default(), NewRecord::default()];
    let other_records = check_stored(&batch(&two, Producer::NONE).placed(2, 0)).unwrap();
    for leaders in [other_records, placed(2, 1)] {
        let (mut alone, number) = follower(&[OTHER]);
        respond(&mut alone, number, [placed(3, 1)], 4);
        assert_eq!(position(&alone), (2, 2));
        respond(&mut alone, number, [leaders], 4);
        assert!(matches!(alone.cuts[..], [(_, _, Cut::To(2))]));
    }
}

#[test]
fn a_last_batch_counts_as_flushed_once_the_leader_has_sent_the_same() {
    let (mut alone, number) = follower(&[OTHER]);
    alone.fire(TimerId::Fetch(OTHER));
    assert_eq!(position(&alone), (3, 2));
    respond(&mut alone, number, [], 3);
    // A late response to the first Fetch decides nothing.
    respond(&mut alone, number, [placed(3, 1)], 3);
    assert_eq!(position(&alone), (2, 2));
    respond(&mut alone, number, [placed(2, 0)], 3);
    assert_eq!((position(&alone), alone.cuts.len()), ((3, 3), 0));
}

#[test]
fn a_last_batch_is_kept_if_the_leader_cannot_send_its_own() {
    for code in [ErrorCode::OffsetOutOfRange, ErrorCode::KafkaStorageError] {
        let (mut alone, number) = follower(&[OTHER]);
        respond(&mut alone, number, [], 3);
        let failed = FetchedPartition {
            error_code: code.code(),
            ..fetched(&alone, number)
        };
        alone.answer_fetch(OTHER, failed);
        alone.fire(TimerId::Fetch(OTHER));
        assert_eq!((position(&alone), alone.cuts.len()), ((3, 3), 0));
    }
}

#[test]
fn an_ordinary_failover_needs_no_comparison() {
    let (mut alone, _) = follower(&[OTHER, ME]);
    alone.fire(TimerId::Fetch(OTHER));
    assert_eq!(position(&alone), (3, 3));
}
