//! A group that resumes after its unread records were deleted.

use highwater_core::Notice;
use highwater_core::finding::Kind;
use highwater_core::records::build::NewRecord;

use super::*;
use crate::alone::{delete_below, produce_of};

/// Returns a node on which the group has been away for a month. It has committed 7, and the log starts at `start`.
fn paused(start: i64) -> Alone {
    let mut alone = coordinator_of(|config| config.group_initial_rebalance_delay_ms = 0);
    for _ in 0..start {
        alone.ask(
            9,
            produce_of(NewRecord::default(), -1, 1000, &[("wide", 0)]),
        );
    }
    commit(&mut alone, 1, 0);
    alone.ask(2, delete_below("wide", 0, start));
    days_pass(&mut alone, 30);
    alone
}

fn reports(alone: &Alone) -> (bool, Vec<i64>) {
    let logged = alone.noted.iter().filter_map(|note| match note {
        Notice::GroupRecordsDeleted { records, .. } => Some(*records),
        _ => None,
    });
    let (counts, _) = alone.node.finding_counts();
    (
        counts.contains(&(Kind::SkippedRecords, 1)),
        logged.collect(),
    )
}

#[test]
fn it_is_reported_for_an_hour_once_it_has_members_again() {
    let alone = &mut paused(10);
    committed(alone);
    assert_eq!(reports(alone), (false, vec![]));
    join(alone, "", 0);
    committed(alone);
    committed(alone);
    for (minutes, is_reported) in [(59, true), (2, false)] {
        alone.pass(std::time::Duration::from_secs(60 * minutes));
        alone.fire(TimerId::Retention);
        assert_eq!(reports(alone), (is_reported, vec![3]));
    }
}

#[test]
fn one_offset_is_taken_for_a_transaction_marker() {
    let alone = &mut paused(8);
    join(alone, "", 0);
    committed(alone);
    assert_eq!(reports(alone), (false, vec![]));
}
