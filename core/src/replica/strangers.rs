//! Producers that a log does not know, and that are in the midst of their sequence numbers all the same. They are older than the topic:
//! most had written to a topic of this name that was deleted. Or what they wrote has gone since. Nothing of theirs is lost, so they may go on where they are. But where is that? A batch that
//! comes first need not be the next: the one before it may have been refused a moment ago, here or elsewhere, when this
//! broker did not know the topic yet or another led. So the first that comes is refused, too, with an error that is retried:
//! clients send again in order, and the least that has been refused is the next.

use super::replicas::Replicas;
use crate::ids::LogId;
use crate::lazy_map::LazyMap;
use crate::mutant::{self, Mutant};
use crate::records::Header;

/// Producers that are remembered: a bound on what clients can make a leader keep. Who is forgotten is refused once more.
const REMEMBERED: usize = 1000;

/// By id and epoch of a producer: the least sequence number that a batch of it was refused with.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Strangers {
    least: LazyMap<(i64, i16), i32>,
}

impl Strangers {
    /// A batch of a producer comes that the log does not know. True if its producer may go on with it, or begins with it.
    pub fn meet(&mut self, header: &Header) -> bool {
        let producer = (header.producer_id, header.producer_epoch);
        if self.least.len() >= REMEMBERED && !self.least.contains_key(&producer) {
            // One goes, and not all, or none of very many would ever be there when it comes again. Not the one that came first, either: they come in
            // turn.
            let before = self.least.range(..producer).next_back();
            let goes = before.or_else(|| self.least.last_key_value());
            if let Some((&goes, _)) = goes {
                self.least.remove(&goes);
            }
        }
        let sequence = header.base_sequence;
        let least = self.least.get(&producer).copied();
        let is_first = least.is_none_or(|least| comes_before(sequence, least));
        if is_first {
            self.least.insert(producer, sequence);
        }
        least == Some(sequence) || is_first && sequence == 0 || mutant::is(Mutant::StrangersGoOn)
    }

    /// The log knows the producer from now on.
    pub fn forget(&mut self, header: &Header) {
        let producer = (header.producer_id, header.producer_epoch);
        self.least.remove(&producer);
    }
}

/// True if a producer sends `one` before `other`: of two numbers that are near each other, for they wrap from 2^31 - 1 to 0.
fn comes_before(one: i32, other: i32) -> bool {
    if mutant::is(Mutant::LeastNumberFirst) {
        return one < other;
    }
    (1..1 << 30).contains(&(other.wrapping_sub(one) & i32::MAX))
}

impl Replicas {
    /// Whether a producer that the log need not know may go on here with this batch; `None` if there is no question.
    /// Whatever else becomes of the batch, that it came is noted. `bumps_epoch`: the producer gets a new epoch for each
    /// transaction (KIP-890).
    pub(crate) fn meet_producer(
        &mut self,
        id: LogId,
        header: &Header,
        bumps_epoch: bool,
    ) -> Option<bool> {
        let partition = self.partition_mut(id);
        let log = partition.log()?;
        if bumps_epoch && log.producers.epoch(header.producer_id) == Some(header.producer_epoch) {
            // The log has seen this epoch since the marker that began it, and sequences start at 0 in each epoch.
            return None;
        }
        let is_older = header.producer_id < partition.settings.next_producer_id;
        // What it wrote may have been deleted, here or where this log was copied from, or it was idle for long.
        let was_forgotten = log.start() > 0
            || log.producers.is_forgetful()
            || partition.settings.compaction.is_some();
        let strange = (is_older || was_forgotten) && log.producers.is_strange(header);
        let leader = partition.leader_mut().filter(|_| strange)?;
        Some(leader.strangers.meet(header))
    }

    /// The log takes in a batch of a producer that was met.
    pub(crate) fn know_producer(&mut self, id: LogId, header: &Header) {
        if let Some(leader) = self.partition_mut(id).leader_mut() {
            leader.strangers.forget(header);
        }
    }
}
