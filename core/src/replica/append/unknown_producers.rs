//! Lets a producer that the log does not know continue at a sequence number other than 0.
//!
//! Such a producer may have written to a deleted topic of the same name, or retention has deleted its batches. It has lost nothing, but the
//! leader does not know its next sequence number. The first batch to arrive need not have it: an earlier one may have been rejected, here
//! or by another broker. So the leader rejects that batch too, with a retriable error. The client retries in order, and the lowest
//! sequence number that was rejected is the next one.

use super::Appender;
use crate::lazy_map::LazyMap;
use crate::mutant;
use crate::records::Header;

/// Limits what clients can make a leader keep. A producer that is forgotten is rejected once more.
const MAX_PRODUCERS: usize = 1000;

/// The unknown producers of a partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Strangers {
    /// The lowest rejected sequence number, by producer id and epoch.
    min_rejected: LazyMap<(i64, i16), i32>,
}

impl Strangers {
    /// Records a batch of an unknown producer. Returns true if the producer may continue with it.
    pub fn meet(&mut self, header: &Header) -> bool {
        let producer = (header.producer_id, header.producer_epoch);
        let known = &mut self.min_rejected;
        if known.len() >= MAX_PRODUCERS && !known.contains_key(&producer) {
            // Producers retry in turn, so evicting all of them, or the oldest, would leave none for its retry.
            let before = known.range(..producer).next_back();
            if let Some((&evicted, _)) = before.or_else(|| known.last_key_value()) {
                known.remove(&evicted);
            }
        }
        let sequence = header.base_sequence;
        let min = known.get(&producer).copied();
        let is_lowest = min.is_none_or(|min| comes_before(sequence, min));
        if is_lowest {
            known.insert(producer, sequence);
        }
        let may_continue = min == Some(sequence) || is_lowest && sequence == 0;
        mutant!(StrangersGoOn => may_continue = true);
        may_continue
    }

    /// Forgets a producer that the log knows from now on.
    pub fn forget(&mut self, header: &Header) {
        let producer = (header.producer_id, header.producer_epoch);
        self.min_rejected.remove(&producer);
    }
}

/// Returns true if a producer sends `one` before `other`. Sequence numbers wrap from 2^31 - 1 to 0.
fn comes_before(one: i32, other: i32) -> bool {
    let is_before = (1..1 << 30).contains(&(other.wrapping_sub(one) & i32::MAX));
    mutant!(LeastNumberFirst => is_before = one < other);
    is_before
}

impl Appender<'_> {
    /// Returns whether an unknown producer may continue with this batch, or `None` if the usual sequence check applies. `bumps_epoch`
    /// says that the producer gets a new epoch for each transaction (KIP-890).
    pub(super) fn check_unknown_producer(
        &mut self,
        header: &Header,
        bumps_epoch: bool,
    ) -> Option<bool> {
        let (log, settings) = (self.partition.log()?, &self.partition.settings);
        if bumps_epoch && log.producers.epoch(header.producer_id) == Some(header.producer_epoch) {
            // The log has seen this epoch since the marker that began it, and sequences start at 0 in each epoch.
            return None;
        }
        let is_older_than_topic = header.producer_id < settings.next_producer_id;
        // Its batches may have been deleted, here or on the replica that this log was copied from, or its state has expired.
        let may_be_forgotten =
            log.start() > 0 || log.producers.is_forgetful() || settings.compaction.is_some();
        let is_unknown =
            (is_older_than_topic || may_be_forgotten) && log.producers.is_strange(header);
        let leader = self.partition.leader_mut().filter(|_| is_unknown)?;
        Some(leader.strangers.meet(header))
    }

    /// Records that a batch of an unknown producer is appended.
    pub(super) fn on_producer_known(&mut self, header: &Header) {
        if let Some(leader) = self.partition.leader_mut() {
            leader.strangers.forget(header);
        }
    }
}
