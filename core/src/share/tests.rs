//! Tests of the delivery state.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use proptest::prelude::*;

use super::{AckType, Admitted, Clocks, Deliveries, Policy};
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::turn::Holder;

const POLICY: Policy = Policy {
    lock_ms: 1_000,
    max_locks: 2_000,
    delivery_limit: 5,
    backoff_ms: 0,
    max_backoff_ms: 0,
    has_dead_letters: true,
};

const ALL: Range<Offset> = 0..Offset::MAX;

fn at(ms: i64) -> Clocks {
    Clocks { mono: ms, wall: ms }
}

fn with_records(count: Offset, record: impl Fn(Offset) -> (i64, u64)) -> Deliveries {
    let mut deliveries = Deliveries::default();
    let admitted = |offset| Admitted {
        offset,
        not_before: record(offset).0,
        key: record(offset).1,
    };
    deliveries.admit((0..count).map(admitted), count, at(0));
    deliveries
}

fn acquire(deliveries: &mut Deliveries, holder: Holder, max: u32, now: i64) -> Vec<Offset> {
    let runs = deliveries.acquire(holder, ALL, max, &POLICY, at(now));
    runs.iter()
        .flat_map(|run| run.first_offset..=run.last_offset)
        .collect()
}

fn ack(
    deliveries: &mut Deliveries,
    holder: Holder,
    range: Range<Offset>,
    kind: AckType,
) -> Result<(), ErrorCode> {
    deliveries.acknowledge(holder, &[(range, kind)], &POLICY, at(0))
}

/// Writes the changed blocks to `store`, and returns what a new leader would load from it.
fn reload(deliveries: &mut Deliveries, store: &mut BTreeMap<i64, Bytes>, now: i64) -> Deliveries {
    store.extend(deliveries.take_dirty());
    let blocks = store.iter().map(|(index, bytes)| (*index, &bytes[..]));
    Deliveries::load(&deliveries.progress(), blocks, &POLICY, at(now)).unwrap()
}

#[test]
fn a_held_record_does_not_limit_those_behind_it() {
    let mut deliveries = with_records(10_001, |_| (0, 0));
    assert_eq!(acquire(&mut deliveries, 1, 1, 0), [0]);
    for first in (1..10_001).step_by(1_000) {
        assert_eq!(
            acquire(&mut deliveries, 2, 1_000, 0),
            Vec::from_iter(first..first + 1_000)
        );
        ack(&mut deliveries, 2, first..first + 1_000, AckType::Accept).unwrap();
    }
    assert_eq!(
        (deliveries.start(), deliveries.progress().unfinished),
        (0, 1)
    );
}

#[test]
fn acknowledgements_apply_together_or_not_at_all() {
    let mut deliveries = with_records(4, |_| (0, 0));
    acquire(&mut deliveries, 1, 2, 0);
    acquire(&mut deliveries, 2, 2, 0);
    let before = deliveries.clone();
    let acks = [(0..2, AckType::Accept), (2..3, AckType::Accept)];
    assert_eq!(
        deliveries.acknowledge(1, &acks, &POLICY, at(0)),
        Err(ErrorCode::InvalidRecordState)
    );
    assert_eq!(
        ack(&mut deliveries, 2, 2..Offset::MAX, AckType::Accept),
        Err(ErrorCode::InvalidRecordState)
    );
    assert_eq!(deliveries, before);
}

/// KAFKA-19953.
#[test]
fn a_closed_session_releases_its_records_behind_those_of_another() {
    let mut deliveries = with_records(3, |_| (0, 0));
    for holder in [1, 2, 1] {
        acquire(&mut deliveries, holder, 1, 0);
    }
    deliveries.release_all(1, &POLICY, at(0));
    assert_eq!(acquire(&mut deliveries, 3, 9, 0), [0, 2]);
}

#[test]
fn a_failing_batch_is_narrowed_to_single_records() {
    let mut deliveries = with_records(100, |_| (0, 0));
    let sizes = [(); 5].map(|()| {
        let size = acquire(&mut deliveries, 1, 500, 0).len();
        deliveries.release_all(1, &POLICY, at(0));
        size
    });
    assert_eq!(sizes, [100, 100, 100, 50, 1]);
    assert_eq!(
        Vec::from_iter(
            deliveries
                .dead(0)
                .map(|dead| (dead.offset, dead.delivery_count))
        ),
        [(0, 5)]
    );
}

#[test]
fn the_backoff_doubles_up_to_its_maximum() {
    let policy = Policy {
        backoff_ms: 100,
        max_backoff_ms: 300,
        ..POLICY
    };
    let (mut deliveries, mut now) = (with_records(1, |_| (0, 0)), 0);
    for expected in [100, 200, 300, 300] {
        assert_eq!(acquire(&mut deliveries, 1, 1, now), [0]);
        deliveries
            .acknowledge(1, &[(0..1, AckType::Release)], &policy, at(now))
            .unwrap();
        assert_eq!(deliveries.next_timeout(at(now)), Some(expected));
        deliveries.on_time(&policy, at(now + expected - 1));
        assert_eq!(acquire(&mut deliveries, 1, 1, now), []);
        now += expected;
        deliveries.on_time(&policy, at(now));
    }
}

#[test]
fn a_renewed_lock_outlasts_its_first_expiry() {
    let mut deliveries = with_records(2, |_| (0, 0));
    acquire(&mut deliveries, 1, 2, 0);
    deliveries
        .acknowledge(1, &[(0..1, AckType::Renew)], &POLICY, at(900))
        .unwrap();
    deliveries.on_time(&POLICY, at(1_000));
    assert_eq!(acquire(&mut deliveries, 2, 2, 1_000), [1]);
}

#[test]
fn a_key_waits_for_the_dead_letter_of_its_previous_record() {
    let mut deliveries = with_records(600, |offset| (0, 1 + offset as u64 / 300));
    assert_eq!(acquire(&mut deliveries, 1, 500, 0), [0, 300]);
    ack(&mut deliveries, 1, 0..1, AckType::Reject).unwrap();
    ack(&mut deliveries, 1, 300..301, AckType::Accept).unwrap();
    let mut deliveries = reload(&mut deliveries, &mut BTreeMap::new(), 0);
    assert_eq!(acquire(&mut deliveries, 1, 500, 0), [301]);
    deliveries.archive(&[0], true, at(0));
    assert_eq!(acquire(&mut deliveries, 1, 500, 0), [1]);
}

#[test]
fn a_new_leader_delivers_once_more_what_may_never_have_been_sent() {
    let (mut deliveries, mut store) = (with_records(1, |_| (0, 0)), BTreeMap::new());
    for _ in 0..2 * POLICY.delivery_limit {
        assert_eq!(acquire(&mut deliveries, 1, 1, 0), [0]);
        deliveries = reload(&mut deliveries, &mut store, 0);
    }
}

#[test]
fn blocks_beyond_the_stored_progress_are_dropped_and_rewritten() {
    let mut deliveries = with_records(300, |_| (0, 0));
    let (progress, blocks) = (
        with_records(10, |_| (0, 0)).progress(),
        deliveries.take_dirty(),
    );
    let mut loaded = Deliveries::load(
        &progress,
        blocks.iter().map(|(index, bytes)| (*index, &bytes[..])),
        &POLICY,
        at(0),
    )
    .unwrap();
    assert_eq!(
        Vec::from_iter(
            loaded
                .take_dirty()
                .iter()
                .map(|(index, bytes)| (*index, bytes.is_empty()))
        ),
        [(0, false), (1, true)]
    );
    assert_eq!(acquire(&mut loaded, 1, 500, 0), Vec::from_iter(0..10));
}

#[test]
fn admission_stops_at_the_limit_of_blocks() {
    let mut deliveries = Deliveries::default();
    deliveries.admit(
        (0..70_000).map(|index| Admitted {
            offset: index * 256,
            not_before: 1,
            key: 0,
        }),
        70_000 * 256,
        at(0),
    );
    assert!(deliveries.is_full());
    assert_eq!(deliveries.end(), 65_536 * 256);
}

proptest! {
    #[test]
    fn any_bytes_load_or_are_rejected(bytes: Vec<u8>, index: i64) {
        let progress = with_records(600, |_| (0, 0)).progress();
        if let Some(loaded) = Deliveries::load(&progress, [(index % 4, &bytes[..])].into_iter(), &POLICY, at(0)) {
            prop_assert!(loaded.progress().unfinished <= 256);
        }
    }

    /// Whatever has happened, the dirty blocks carry every change, so a new leader delivers what the old one would have.
    #[test]
    fn the_stored_blocks_say_what_the_leader_knows(steps in prop::collection::vec((0..6u8, 1..40u32), 1..30)) {
        let mut deliveries = with_records(520, |offset| (offset % 7 * 500, offset as u64 % 50));
        let (mut store, mut now) = (BTreeMap::new(), 0);
        let policy = Policy { backoff_ms: 300, max_backoff_ms: 900, delivery_limit: 200, ..POLICY };
        for (step, count) in steps {
            let kind = [AckType::Accept, AckType::Release, AckType::Reject, AckType::Renew].get(usize::from(step));
            for run in deliveries.acquire(1, ALL, count, &policy, at(now)) {
                let acks = Vec::from_iter(kind.map(|kind| (run.first_offset..run.last_offset + 1, *kind)));
                deliveries.acknowledge(1, &acks, &policy, at(now)).unwrap();
            }
            now += i64::from(count) * 10;
            deliveries.on_time(&policy, at(now));
            store.extend(deliveries.take_dirty());
        }
        let blocks = store.iter().map(|(index, bytes)| (*index, &bytes[..]));
        let mut loaded = Deliveries::load(&deliveries.progress(), blocks, &policy, at(now)).unwrap();
        // A change of leader is no failure of the member, so it causes no backoff.
        deliveries.release_all(1, &Policy { backoff_ms: 0, ..policy }, at(now));
        for now in (now..now + 4_000).step_by(250) {
            let [first, second] = [&mut loaded, &mut deliveries].map(|one| {
                one.on_time(&policy, at(now));
                let runs = one.acquire(1, ALL, 500, &policy, at(now));
                let acks = Vec::from_iter(runs.iter().map(|run| (run.first_offset..run.last_offset + 1, AckType::Accept)));
                one.acknowledge(1, &acks, &policy, at(now)).unwrap();
                (runs, one.progress())
            });
            prop_assert_eq!(first, second);
        }
    }
}

#[test]
fn a_compacted_record_frees_its_key() {
    let mut deliveries = with_records(2, |_| (0, 1));
    deliveries.forget_compacted(0..1, at(0));
    assert_eq!(acquire(&mut deliveries, 1, 9, 0), [1]);
}
