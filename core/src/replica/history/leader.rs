//! What the metadata shows of a replica that leads.

use crate::finding::Cause;
use crate::image::PartitionImage;
use crate::log::Log;
use crate::replica::partition::Partition;
use crate::turn::Turn;

impl Partition {
    /// Reports an only replica that has started again empty, once a reassignment adds another. The metadata forgets the loss when that
    /// one joins the ISR.
    pub(in crate::replica) fn report_if_lost(&self, turn: &mut Turn<'_>, placed: &PartitionImage) {
        if placed.has_restarted_empty() && placed.replicas.len() > 1 && placed.isr == [turn.me()] {
            self.report_rollback(turn, Cause::LostDirectory, 0, 0);
        }
    }

    /// Reports a new leader that lacks the log of the last unclean election's winner.
    ///
    /// 1. Broker 1 wins an unclean election with offsets 0 to 9, and nothing is written afterwards.
    /// 2. It restarts on a copy that ends at offset 5, and leads again.
    /// 3. Its followers' logs are all from before the election, so they would blame that for the difference.
    pub(in crate::replica) fn report_if_behind_election(
        &self,
        turn: &mut Turn<'_>,
        placed: &PartitionImage,
    ) {
        let (topic, number) = (self.topic_id, self.number);
        let elected = turn.image.elected_end((topic, number));
        // An old copy can have a tail that was discarded before the election.
        let differs = |log: &Log| {
            let epochs = log.epochs.at(elected.offset - 1).zip(elected.last_epoch);
            epochs.is_some_and(|(own, elected)| own != elected)
        };
        if let Some(log) = self.log()
            && (log.end() < elected.offset || differs(log))
            && (turn.image.remote_log(topic, number))
                .is_none_or(|remote| remote.end() < elected.offset)
            && log.epochs.latest() < Some(placed.unclean_epoch)
            && placed.leader == Some(turn.me())
            && placed.leader_epoch > placed.unclean_epoch
            && !placed.has_restarted_empty()
        {
            self.report_rollback(turn, Cause::BehindElection, log.end(), elected.offset);
        }
    }
}
