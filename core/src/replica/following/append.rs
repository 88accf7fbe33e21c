//! A follower appends the batches of a Fetch response, and takes over the leader's high watermark.

use super::Follower;
use crate::ids::Offset;
use crate::log::Arrival;
use crate::log::Verdict;
use crate::mutant;
use crate::protocol::FetchedPartition;
use crate::records::build::{hole, with_header};
use crate::records::{Batch, Header};
use crate::replica::append::Appender;
use crate::replica::partition::Partition;
use crate::turn::{Change, Turn};

/// Appends the batches that continue the log. Returns false if the leader's next batch is corrupt or has an impossible epoch, and `None` if
/// the log accepts no appends.
pub(in crate::replica) fn append_fetched(
    turn: &mut Turn<'_>,
    partition: &mut Partition,
    follower: Follower,
    part: FetchedPartition,
) -> Option<bool> {
    let mut is_intact = !part.damaged;
    for batch in part.batches {
        let log = partition.log().filter(|_| !partition.is_suspended())?;
        let batch = clip_hole(batch, log.end());
        let header = batch.header();
        // A response may overlap an earlier one, or be from before a truncation.
        let is_next = header.base_offset == log.end();
        let is_valid = header.leader_epoch <= follower.epoch
            && log
                .last_epoch()
                .is_none_or(|last| last <= header.leader_epoch);
        mutant!(P03FollowerJudges => is_valid = is_valid && !matches!(log.producers.judge(header), Verdict::Refused(_)));
        if !(is_next && is_valid) {
            is_intact &= !is_next;
            break;
        }
        is_intact = true;
        if header.leader_epoch == follower.epoch {
            // The log now has everything that the leader was elected with.
            partition.mark_verified();
        }
        let base = header.base_offset;
        let arrival = part.arrivals.iter().find(|it| it.end_offset > base);
        let arrival = arrival.map_or(Arrival::NONE, |it| Arrival(it.time_ms));
        Appender::new(partition).append_as_follower(turn, batch, arrival);
        partition.log_mut()?.on_copied(base, part.compacted_to);
    }
    let hw = partition.hw();
    partition.follow_hw(part.high_watermark);
    if partition.hw() > hw {
        turn.notify_consumers(partition.id);
        if !turn.park.watching(partition.id).is_empty() {
            turn.tell(partition.id, Change::Readable);
        }
    }
    Some(is_intact)
}

/// Returns the part of a hole from `end` on. The leader's compaction may have merged the follower's last offsets into one.
fn clip_hole(batch: Batch, end: Offset) -> Batch {
    let header = batch.header();
    let spans_end = header.is_hole() && header.base_offset < end && end < header.end_offset();
    mutant!(HoleDoesNotFit => spans_end = false);
    if !spans_end {
        return batch;
    }
    let clipped = Header {
        attributes: header.attributes,
        ..*hole(end, header.last_offset(), header.leader_epoch).header()
    };
    with_header(&clipped, &[])
}
