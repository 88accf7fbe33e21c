//! After a blackout: all who were in sync were killed, and are in sync still. Each may lack what was acknowledged last, for damage at the end of a
//! log looks like a write that was torn; and under `flush = os` each has lost another part. So the longest log is to lead, as in the unclean recovery of
//! KIP-966. Nobody collects their ends: a leader answers no client until all others have fetched, and makes way for one who has more. That one is in
//! sync, so it is an election like any other.

use super::lifecycle::StepDown;
use super::replicas::Replicas;
use crate::ids::{BrokerId, LogId};
use crate::log::Log;
use crate::mutant::{self, Mutant};
use crate::output::Note;
use crate::turn::{Change, Turn};
use crate::wire::generated::fetch_request::FetchPartition;

impl Replicas {
    /// This run is registered, and hosts its logs. If the one before was killed, they are unproven where they are in sync beside others.
    pub(crate) fn on_joined(&mut self, turn: &mut Turn<'_>) {
        self.begin_startup(turn);
        self.remove_past_replicas(turn);
        let (me, image) = (turn.me(), turn.image);
        let is_clean = turn.boot.stopped_epoch.is_some() && image.may_have_started_cleanly(me);
        for (topic, number) in image.eligible_for(me).filter(|_| is_clean) {
            if let Ok(id) = self.local(image, topic, number) {
                self.partition_mut(id).on_eligible_at_clean_start();
            }
        }
        if is_clean || mutant::is(Mutant::ShorterLogLeads) || mutant::is(Mutant::RestartedLeadsOn) {
            return;
        }
        for partition in self.partitions.iter_mut().flatten() {
            let image = turn.image.partition(partition.topic_id, partition.number);
            let shares_isr =
                image.is_some_and(|image| image.isr.len() > 1 && image.isr.contains(&turn.me()));
            partition.on_unclean_restart(shares_isr);
        }
    }

    /// A follower's fetch is not believed. If it is in sync and has more than a log that is unproven, that makes way.
    pub(super) fn compare(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        follower: BrokerId,
        asked: &FetchPartition,
    ) {
        let partition = self.partition(id);
        let Some((leader, log)) = partition.leading().filter(|_| partition.is_unverified()) else {
            return;
        };
        if leader.epoch == asked.current_leader_epoch
            && leader.in_sync.members.contains(&follower)
            && has_more(log, asked)
        {
            turn.note(Note::LogShorter {
                folder: partition.folder(),
                end: log.end(),
                follower,
                follower_end: asked.fetch_offset,
            });
            self.step_down(turn, id, StepDown::ToFollow);
        }
    }

    /// A leader is proven once all who are in sync have fetched, and none has more.
    pub(super) fn maybe_prove(&mut self, turn: &mut Turn<'_>, id: LogId) {
        let partition = self.partition_mut(id);
        let leading = partition.leading().filter(|_| partition.is_unverified());
        if leading.is_some_and(|(leader, _)| leader.has_heard_all(turn.me())) {
            partition.mark_verified();
            turn.tell(id, Change::Serves);
        }
    }
}

/// True if the log of who fetches ends later than this one: by epoch first, for what an earlier leader has left is worth nothing.
pub(crate) fn has_more(log: &Log, asked: &FetchPartition) -> bool {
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
            assert_eq!(has_more(&log, &asked), more, "{asked:?}");
        }
    }
}
