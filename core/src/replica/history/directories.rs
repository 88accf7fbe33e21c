//! When a replica's whole directory is quarantined: after its log has failed, and when the metadata removes or adds the replica.

use alloc::string::String;

use super::report::report_quarantine;
use crate::effect::{Effect, SegmentOp};
use crate::error::Fault;
use crate::finding::Cause;
use crate::ids::LogId;
use crate::image::Image;
use crate::mutant;
use crate::notice::Notice;
use crate::replica::State;
use crate::replica::partition::Partition;
use crate::turn::Turn;
use crate::wire::Uuid;

/// Why the metadata no longer has a replica of this broker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Removal {
    /// A command in this node's own history has removed it.
    Recorded,
    /// A snapshot lacks it, and is not known to continue this node's history.
    Absent,
}

impl Removal {
    /// Classifies what a snapshot lacks of the image `before` it.
    pub(crate) fn by_snapshot(turn: &Turn<'_>, before: &Image) -> Self {
        match turn.image.descends_from(before) {
            true => Self::Recorded,
            false => Self::Absent,
        }
    }

    /// Returns why the directory must be kept, whatever it contains.
    pub(in crate::replica) fn cause(self) -> Option<Cause> {
        (self == Self::Absent).then_some(Cause::NotInSnapshot)
    }
}

/// Deletes a replica's directory, or quarantines it if it is `kept_for` a cause. The core removes a directory nowhere else.
pub(in crate::replica) fn remove_directory(
    turn: &mut Turn<'_>,
    log: LogId,
    folder: String,
    topic_id: Uuid,
    kept_for: Option<Cause>,
) {
    match kept_for {
        Some(cause) => {
            report_quarantine(turn, cause, &folder);
            turn.push(Effect::Quarantine { log, folder });
        }
        None => turn.push(Effect::Segment(log, SegmentOp::Remove { folder, topic_id })),
    }
}

/// Returns true if a replica that moved away while this broker was down can be deleted unopened. Otherwise the node quarantines it.
///
/// If the succession of leaders `is_interrupted`, or after an unclean election, that directory may be the only complete one. That of a tiered
/// partition may have the last copy of a lost object.
pub(in crate::replica) fn may_delete_past_replica(
    turn: &Turn<'_>,
    (topic_id, number): (Uuid, i32),
    is_interrupted: bool,
) -> bool {
    let is_complete = turn
        .image
        .partition(topic_id, number)
        .is_some_and(|placed| {
            placed.leader.is_some()
                && placed.unclean_epoch == 0
                && placed.isr.len() == placed.replicas.len()
        });
    is_complete
        && !is_interrupted
        && (turn.image.remote_log(topic_id, number)).is_none_or(|log| log.segments().is_empty())
}

/// Opens a replica. One that is being added continues only a directory that was created for this reassignment, unless the metadata counts
/// on it.
///
/// Another directory is left from before a removal that this broker missed while it was down. It is quarantined, because the leader could
/// still lose its disk. If the succession of leaders `is_interrupted` already, it counts as overruled, which a node never deletes.
pub(in crate::replica) fn open_replica(
    turn: &mut Turn<'_>,
    partition: &Partition,
    is_interrupted: bool,
) {
    let (me, image) = (turn.me(), turn.image);
    let (folder, topic_id, number) = (partition.folder(), partition.topic_id, partition.number);
    let is_in_isr = (image.partition(topic_id, number)).is_some_and(|it| it.isr.contains(&me));
    let is_eligible = (image.complete_outside_isr((topic_id, number))).any(|id| id == me);
    let starts_empty = image.is_adding(topic_id, number, me) && !is_in_isr && !is_eligible;
    mutant!(AddedReplicaKeepsOldLog => starts_empty = false);
    let log = partition.id;
    let Some(moving) = image
        .reassignment(topic_id, number)
        .filter(|_| starts_empty)
    else {
        return turn.push(Effect::Segment(log, SegmentOp::Open { folder, topic_id }));
    };
    report_quarantine(turn, Cause::AddedAgain, &folder);
    turn.push(Effect::OpenAdded {
        log,
        folder,
        topic_id,
        epoch: moving.leader_epoch,
        overruled: is_interrupted,
    });
}

impl Partition {
    /// Returns why a replica that has moved away must be quarantined, and not deleted.
    ///
    /// 1. Broker 2 stops with the committed offsets 0 to 9, and leaves the ISR.
    /// 2. Broker 1 restarts on a copy that ends at offset 5, and leads again. The succession of leaders `is_interrupted`.
    /// 3. A reassignment removes broker 2's replica. It sends no further Fetch, which alone would show that it has the last copy.
    pub(in crate::replica) fn cause_to_keep_moved(
        &self,
        turn: &Turn<'_>,
        is_interrupted: bool,
    ) -> Option<Cause> {
        if matches!(self.state(), State::Failed(Fault::Diverged { .. })) {
            return Some(Cause::LeaderBehind);
        }
        let is_unread = self.log().is_none() && self.unclean_epoch(turn) > 0;
        if is_unread || self.predates_unclean_election(turn) {
            return Some(self.election_cause(turn));
        }
        if self.has_last_copy(turn.image) {
            return Some(Cause::LostObject);
        }
        // A fenced broker may be catching up with old metadata, and cannot know what has become of the leader since.
        (is_interrupted || !turn.image.is_alive(turn.me())).then_some(Cause::MovedAway)
    }

    /// Quarantines a failed log and opens an empty one, once this broker has left the ISR and another leads. Returns true if it has.
    pub(in crate::replica) fn quarantine_if_dispensable(&mut self, turn: &mut Turn<'_>) -> bool {
        let Some(placed) = turn.image.partition(self.topic_id, self.number) else {
            return false;
        };
        let is_dispensable = !placed.isr.contains(&turn.me()) && placed.leader.is_some();
        mutant!(RefillInSync => is_dispensable = true);
        // A node never deletes an overruled directory.
        let (cause, overruled) = match self.state() {
            State::Failed(Fault::Overruled { .. }) => {
                let cause = self.provenance.overruled_by;
                (cause.unwrap_or(Cause::UncleanElection), true)
            }
            // The log may be intact, with the records of another recovery.
            State::Failed(Fault::Ahead { .. }) => {
                (Cause::UnknownEpoch, placed.was_recovered_since(0))
            }
            _ => (Cause::Corrupt, false),
        };
        if !is_dispensable || !self.quarantine() {
            return false;
        }
        self.provenance.overruled_by = None;
        let (log, folder, topic_id) = (self.id, self.folder(), self.topic_id);
        turn.notice(Notice::LogRefilled {
            log,
            folder: folder.clone(),
        });
        report_quarantine(turn, cause, &folder);
        turn.push(Effect::Segment(
            log,
            SegmentOp::Refill {
                folder,
                topic_id,
                overruled,
            },
        ));
        true
    }
}
