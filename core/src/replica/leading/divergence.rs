//! How a leader compares a follower's log with its own. `following/truncation.rs` has the follower's side.

use super::leader::Leader;
use crate::ids::{BrokerId, Epoch, Offset};
use crate::log::Log;
use crate::mutant;
use crate::wire::generated::fetch_request::FetchPartition;

/// Returns the `DivergingEpoch` for a Fetch whose log differs from this one (KIP-595). A Fetch without a last epoch has none.
pub(crate) fn divergence(log: &Log, asked: &FetchPartition) -> Option<(Epoch, Offset)> {
    (asked.last_fetched_epoch >= 0).then(|| {
        diverging(log, asked.last_fetched_epoch, asked.fetch_offset)
            .or_else(|| older_epoch(log, asked))
    })?
}

/// Compares the leader's log with a follower's that ends at `end` with epoch `last`. If they diverge, returns the leader's largest epoch
/// that is not above `last`, and its end offset.
pub fn diverging(leaders: &Log, last: Epoch, end: Offset) -> Option<(Epoch, Offset)> {
    let is_deleted = end <= leaders.oldest();
    mutant!(PartAtOldest => is_deleted = end < leaders.oldest());
    if is_deleted {
        // The leader has no record left to compare.
        return None;
    }
    let Some((epoch, epoch_end)) = leaders.epochs.end_of(last, leaders.end()) else {
        return Some((-1, leaders.oldest()));
    };
    let has_diverged = epoch != last || epoch_end < end;
    mutant!(R03AgreeOnUnknownEpoch => has_diverged = epoch == last && epoch_end < end);
    has_diverged.then_some((epoch, epoch_end))
}

/// Returns this log's epoch of a follower's last record, and where it ends, if the follower has a later epoch there.
///
/// Replication never leads to that, but a flipped bit does, because no CRC covers a batch's leader epoch.
fn older_epoch(log: &Log, asked: &FetchPartition) -> Option<(Epoch, Offset)> {
    mutant!(EpochStartUnchecked => return None);
    // A consumer sends no log start offset, and may name the epoch of its next record.
    if asked.log_start_offset < 0 || asked.fetch_offset <= log.oldest() {
        return None;
    }
    let epoch = log.epochs.at(asked.fetch_offset - 1);
    let epoch = epoch.filter(|epoch| *epoch < asked.last_fetched_epoch)?;
    log.epochs.end_of(epoch, log.end())
}

/// Returns true if the follower's log ends exactly where the leader's begins, and may have diverged.
///
/// Example: broker 1 appends a transactional record at offset 1 and dies. Broker 2 writes the abort
/// marker at offset 1, and retention deletes everything below 2. Broker 1 returns with log end 2.
/// The leader has no record left to compare, and broker 1 would keep the transaction open for ever.
/// So the leader responds with OFFSET_OUT_OF_RANGE, and the follower drops its log and the state
/// that it derived from it.
///
/// A member of the ISR was verified before the records were deleted, and a record of the current
/// epoch came from this leader.
pub(crate) fn is_tail_unverifiable(
    leader: &Leader,
    log: &Log,
    follower: BrokerId,
    asked: &FetchPartition,
) -> bool {
    let is_unverifiable = asked.fetch_offset == log.oldest()
        && (0..leader.epoch).contains(&asked.last_fetched_epoch)
        && !leader.in_sync.all().any(|member| member == follower);
    mutant!(TailAtLogStartBelieved => is_unverifiable = false);
    is_unverifiable
}

/// Returns true if the follower's log is longer than this one. The last epoch counts first, because a later leader has replaced the tail
/// of an earlier one.
pub(crate) fn has_longer_log(log: &Log, asked: &FetchPartition) -> bool {
    match log.last_epoch().filter(|_| asked.last_fetched_epoch >= 0) {
        Some(last) => (asked.last_fetched_epoch, asked.fetch_offset) > (last, log.end()),
        None => asked.fetch_offset > log.end(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::Roll;
    use crate::records::build::{NewRecord, Producer, batch};
    use crate::recovery::{Recovery, Step};

    /// The follower's own comparison does not cover a last batch that is committed.
    #[test]
    fn a_follower_whose_last_record_has_a_later_epoch_than_the_leaders_has_diverged() {
        let Step::Done(empty) = Recovery::new(alloc::vec::Vec::new(), None).step() else {
            panic!("there is nothing to read");
        };
        let mut log = empty.into_log();
        for epoch in [0, 0, 1] {
            log.append(
                &batch(&[NewRecord::default()], Producer::NONE),
                epoch,
                Roll::at(u32::MAX),
            );
        }
        for (fetch_offset, expected) in [(2, Some((0, 2))), (3, None)] {
            let asked = FetchPartition {
                last_fetched_epoch: 1,
                fetch_offset,
                log_start_offset: 0,
                ..FetchPartition::default()
            };
            assert_eq!(divergence(&log, &asked), expected);
        }
    }

    #[test]
    fn a_later_epoch_counts_for_more_than_a_later_end() {
        let Step::Done(empty) = Recovery::new(alloc::vec::Vec::new(), None).step() else {
            panic!("there is nothing to read");
        };
        let mut log = empty.into_log();
        for _ in 0..2 {
            log.append(
                &batch(&[NewRecord::default()], Producer::NONE),
                5,
                Roll::at(u32::MAX),
            );
        }
        for (last_fetched_epoch, fetch_offset, more) in [
            (5, 2, false),
            (5, 3, true),
            (4, 3, false),
            (6, 1, true),
            (-1, 2, false),
            (-1, 3, true),
        ] {
            let asked = FetchPartition {
                last_fetched_epoch,
                fetch_offset,
                ..FetchPartition::default()
            };
            assert_eq!(has_longer_log(&log, &asked), more, "{asked:?}");
        }
    }
}
