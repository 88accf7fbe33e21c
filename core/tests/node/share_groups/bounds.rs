//! Memory, bandwidth and the work of one turn.

use highwater_core::records::check_stored;
use highwater_core::records::read::Records;
use highwater_core::wire;

use super::*;
use crate::alone::delete_below;

/// Fetches until the leader has nothing more to admit, and returns what was acquired.
fn settle(alone: &mut Alone, member: &mut Member) -> Vec<(Offset, i16)> {
    let rounds = (0..60).flat_map(|_| {
        wait(alone, 1);
        member.fetch(alone)
    });
    rounds.collect()
}

#[test]
fn a_fetch_of_few_records_gets_a_batch_of_only_those() {
    let alone = &mut node_with(&[("share.queue.prefetch", "1")]);
    produce_plain(alone, 200);
    let mut a = Member::join(alone, "a");
    assert_eq!(a.fetch(alone), [(0, 1)]);
    let id = a.send_fetch(alone, |_| {});
    let Some(Reply::ShareFetch(reply)) = take_reply(alone, id) else {
        panic!("no response");
    };
    let Some(wire::Records::Inline(bytes)) = &reply.response.responses[0].partitions[0].records
    else {
        panic!("{reply:?}");
    };
    let records = Records::of(&check_stored(bytes).unwrap());
    assert_eq!(
        Vec::from_iter(records.map(|record| record.unwrap().offset)),
        [1]
    );
}

#[test]
fn the_leader_looks_only_so_far_past_a_busy_key() {
    let alone = &mut node_with(&[("share.ordering", "key")]);
    (0..25).for_each(|_| produce_plain(alone, 1_000));
    produce(alone, &[("other", &[])]);
    let mut a = Member::join(alone, "a");
    assert_eq!(settle(alone, &mut a), [(0, 1)]);
    alone.ask(2, delete_below("t", 0, 10_000));
    assert_eq!(settle(alone, &mut a), [(25_000, 1)]);
}

#[test]
fn the_memory_budget_stops_admission_until_records_finish() {
    let delay = [("share.delivery.delay.ms", "5000")];
    let alone = &mut configured_node(&delay, |config| {
        config.share_groups.max_state_bytes = 200_000
    });
    (0..20).for_each(|_| produce_plain(alone, 1_000));
    let mut a = Member::join(alone, "a");
    assert_eq!(settle(alone, &mut a), []);
    let delayed = described(alone).delayed;
    assert!((2_048..7_000).contains(&delayed), "{delayed}");
    alone.ask(2, delete_below("t", 0, 18_000));
    wait(alone, 5_000);
    assert_eq!(
        settle(alone, &mut a),
        Vec::from_iter((18_000..20_000).map(|offset| (offset, 1)))
    );
}

#[test]
fn a_large_state_is_restored_in_slices() {
    let alone = &mut node_with(&[("share.ordering", "key")]);
    (0..15).for_each(|_| produce_plain(alone, 1_000));
    let mut a = Member::join(alone, "a");
    assert_eq!(settle(alone, &mut a), [(0, 1)]);
    fail_over(alone);
    assert_eq!(a.fetch(alone), [], "one turn does not restore it all");
    assert_eq!(settle(alone, &mut a), [(0, 2)]);
}

#[test]
fn admission_that_waits_for_the_coordinator_resumes_after_its_commit() {
    let alone = &mut node_with(&[("share.delivery.delay.ms", "5000")]);
    (0..30).for_each(|_| produce_plain(alone, 1_000));
    let mut a = Member::join(alone, "a");
    alone.slow = true;
    a.send_fetch(alone, |request| request.max_wait_ms = 10_000);
    // One write takes the greatest number of dirty blocks, and the fetch waits for its commit.
    for _ in 0..6 {
        (0..30).for_each(|_| wait(alone, 1));
        alone.flush();
    }
    alone.slow = false;
    assert_eq!(described(alone).delayed, 30_000);
}
